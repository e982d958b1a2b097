// SPDX-License-Identifier: Apache-2.0
//
// XREAD and XREADGROUP. A client that waits is queued with the IDs that "$" stood for when it came.
// It is answered from the one stream that has become ready (blocking.h).
#include <algorithm>
#include <string>
#include <tuple>
#include <vector>

#include "engine/execution/blocking.h"
#include "engine/types/stream/stream.h"
#include "engine/types/stream/stream_arguments.h"
#include "engine/types/stream/stream_commands.h"
#include "engine/types/stream/stream_reply.h"
#include "protocol/check.h"

namespace dyno {
namespace {

// In place of an ID.
constexpr std::string_view kUndelivered = ">";
constexpr std::string_view kFromNowOn = "$";
constexpr std::string_view kLastEntry = "+";

std::string id_error(const ReadArguments& read, std::string_view id) {
  if (id == kUndelivered) {
    if (read.has_group) return {};
    return "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> "
           "<consumer> option.";
  }
  if (id != kFromNowOn && id != kLastEntry) {
    return std::string(parse_stream_id(id) ? "" : kInvalidStreamId);
  }
  if (!read.has_group) return {};
  const std::string sign(id);
  return "ERR The " + sign +
         " ID is meaningless in the context of XREADGROUP: you want to read the history of this "
         "consumer by specifying a proper ID, or use the > ID to get new messages. The " +
         sign + " ID would just return an empty result set.";
}

// Redis takes the greatest ID for ">".
bool wants_undelivered(std::string_view id) {
  return id == kUndelivered || parse_stream_id(id) == StreamId::max();
}

// The ID behind which XREAD reads. `data` is null for a missing key.
StreamId start_of(std::string_view id, const StreamData* data) {
  if (id != kFromNowOn && id != kLastEntry) return *parse_stream_id(id);
  if (data == nullptr) return {};
  const bool wants_last = id == kLastEntry && data->length() != 0;
  return wants_last ? *data->last_entry_id().previous() : data->head.last_id;
}

// Reads the streams of one command, and answers with those that have something.
class Reading {
 public:
  Reading(Context& c, const ReadArguments& read) : c_(c), read_(read), begun_(c.reply.begin()) {}

  // False after an error has been answered.
  [[nodiscard]] bool check(Key& key, std::string_view id) {
    if (!key.allows(Type::kStream)) return false;
    const bool lacks_group =
        read_.has_group && (!key.exists() || Stream(key).data().find_group(read_.group) == nullptr);
    if (!lacks_group) return !refuses(c_, id_error(read_, id));
    c_.error(no_key_or_group(key.name(), read_.group) + " in XREADGROUP with GROUP option");
    return false;
  }

  // REQUIRES: check() has passed.
  void read(Key& key, std::string_view id) {
    if (!key.exists() || is_spent()) return;
    Stream stream(key);
    if (read_.has_group) return read_for_group(key, id);
    const StreamId start = start_of(id, &stream.data());
    if (stream.data().last_entry_id() <= start) return;
    const size_t begun = begin_stream(key);
    stream.data().entries().for_each(IdRange::after(start), [this](const IdLog::Item& entry) {
      reply_entry(c_.reply, entry);
      return count_entry();
    });
    c_.reply.finish_array(begun, of_stream_);
  }

  // False, without a reply, if no stream had anything.
  [[nodiscard]] bool finish() {
    if (streams_ == 0) return false;
    c_.reply.version() == 3 ? c_.reply.finish_map(begun_, streams_)
                            : c_.reply.finish_array(begun_, streams_);
    return true;
  }

 private:
  // Returns where the array of its entries begins.
  size_t begin_stream(const Key& key) {
    ++streams_;
    of_stream_ = 0;
    if (c_.reply.version() != 3) c_.reply.array(2);
    c_.reply.bulk(key.name());
    return c_.reply.begin();
  }

  [[nodiscard]] bool is_spent() const {
    return entries_ >= read_.total_count ||
           (entries_ != 0 && c_.reply.begin() - begun_ >= read_.total_bytes);
  }
  // For a further entry of the current stream.
  [[nodiscard]] bool has_room() const {
    return of_stream_ == 0 || (of_stream_ < read_.count && !is_spent());
  }
  // An entry has been answered. Returns has_room().
  bool count_entry() {
    ++entries_;
    ++of_stream_;
    return has_room();
  }

  void read_for_group(Key& key, std::string_view id) {
    Stream stream(key);
    StreamGroup& group = *stream.data().find_group(read_.group);
    StreamConsumer& consumer = stream.see_consumer(group, read_.consumer);
    const bool is_history = !wants_undelivered(id);
    const std::vector<StreamId> idle =
        is_history ? std::vector<StreamId>() : idle_ids(stream, group);
    if (is_history || !idle.empty() || stream.data().has_undelivered(group)) {
      const size_t begun = begin_stream(key);
      is_history ? repeat(stream, group, consumer, *parse_stream_id(id))
                 : claim(stream, group, consumer, idle);
      if (!is_history && has_room() && stream.data().has_undelivered(group)) {
        deliver(stream, group, consumer);
      }
      c_.reply.finish_array(begun, of_stream_);
    }
    stream.changed_groups();
  }

  // The pending entries that CLAIM takes: the released ones, then the longest idle first.
  [[nodiscard]] std::vector<StreamId> idle_ids(Stream& stream, const StreamGroup& group) const {
    if (!read_.claim_idle_ms) return {};
    std::vector<std::tuple<bool, int64_t, StreamId>> idle;
    for (const auto& [id, pending] : group.pending()) {
      if (is_idle_for(c_, pending, *read_.claim_idle_ms) && stream.data().find(id)) {
        idle.emplace_back(!pending.is_released(), pending.delivered_ms, id);
      }
    }
    std::ranges::sort(idle);
    std::vector<StreamId> ids;
    for (size_t i = 0; i < idle.size() && i < read_.count; ++i)
      ids.push_back(std::get<StreamId>(idle[i]));
    return ids;
  }

  // With CLAIM, each entry has its idle time and its deliveries so far.
  void reply_given(const IdLog::Item& entry, int64_t idle_for_ms, uint64_t deliveries) {
    reply_entry(c_.reply, entry, read_.claim_idle_ms ? 2 : 0);
    if (!read_.claim_idle_ms) return;
    c_.reply.integer(idle_for_ms);
    reply_count(c_.reply, deliveries);
  }

  void claim(Stream& stream, StreamGroup& group, StreamConsumer& consumer,
             std::span<const StreamId> ids) {
    for (const StreamId id : ids) {
      const PendingEntry before = *group.find_pending(id);
      reply_given(*stream.data().find(id), idle_ms(c_, before), before.deliveries);
      stream.put_pending(group, id, {&consumer, c_.now_ms, one_more(before.deliveries)});
      if (!count_entry()) break;
    }
    if (!ids.empty()) stream.note_active(group, consumer);
  }

  void repeat(Stream& stream, StreamGroup& group, StreamConsumer& consumer, StreamId start) {
    for (auto at = consumer.pending.upper_bound(start); at != consumer.pending.end(); ++at) {
      if (const std::optional<IdLog::Item> entry = stream.data().find(*at)) {
        reply_entry(c_.reply, *entry);
        const uint64_t deliveries = group.find_pending(*at)->deliveries;
        stream.put_pending(group, *at, {&consumer, c_.now_ms, one_more(deliveries)});
      } else {
        c_.reply.array(2);
        reply_id(c_.reply, *at);
        c_.reply.null_array();
      }
      if (!count_entry()) break;
    }
  }

  // The position is recorded last: a replica that gets only some of the facts must not take an
  // entry for delivered that is not pending.
  void deliver(Stream& stream, StreamGroup& group, StreamConsumer& consumer) {
    const StreamData& data = stream.data();
    GroupPosition position = group.position;
    StreamId through;
    uint64_t count = 0;
    const auto give = [&](const IdLog::Item& entry) {
      reply_given(entry, 0, 0);
      if (read_.acknowledges) stream.put_pending(group, entry.id, {&consumer, c_.now_ms, 1});
      through = entry.id;
      ++count;
      return count_entry();
    };
    for (auto at = group.late.begin(); at != group.late.end() && give(*data.find(*at));) ++at;
    if (has_room()) {
      data.entries().for_each(IdRange::after(position.last_id), [&](const IdLog::Item& entry) {
        position = data.position_after(position, entry.id);
        return give(entry);
      });
    }
    // Counts of entries drift apart when racks write at the same time.
    const bool is_at_end = position.last_id == data.head.last_id && count >= group.late.size();
    if (is_at_end && c_.records() && c_.effects->ring_rack() != 0) {
      position.entries_read = static_cast<int64_t>(data.head.entries_added);
    }
    if (read_.acknowledges) stream.note_active(group, consumer);
    stream.advance(group, through, position);
  }

  Context& c_;
  const ReadArguments& read_;
  const size_t begun_;
  size_t streams_ = 0;
  uint64_t entries_ = 0;    // Of all streams,
  uint64_t of_stream_ = 0;  // and of the current one.
};

// --- Waiting ------------------------------------------------------------------------------------

// They were checked before the client was queued.
ReadArguments arguments_of_waiter(Args args) {
  ReadArguments read;
  DYNO_CHECK(parse_read(args, &read).empty());
  return read;
}

// A consumer is also served when its group is gone, with the error.
bool is_ready(const Waiter& waiter, std::string_view name, const Entry* entry) {
  const ReadArguments read = arguments_of_waiter(waiter.args);
  if (entry == nullptr || entry->type() != Type::kStream) return read.has_group;
  if (entry->encoding() == Encoding::kCold) return false;
  StreamData& data = stream_of(entry);
  if (read.has_group) {
    const StreamGroup* group = data.find_group(read.group);
    if (group == nullptr || data.has_undelivered(*group)) return true;
    // One that is on disk is found when the command runs again.
    return read.claim_idle_ms && std::ranges::any_of(group->released(), [&](StreamId id) {
             return !data.in_memory_from(id).empty() && data.find(id);
           });
  }
  for (size_t i = 0; i < read.keys.size(); ++i) {
    if (read.keys[i] == name && data.last_entry_id() > start_of(read.ids[i], &data)) return true;
  }
  return false;
}

void serve(Context& c, Args names) {
  const ReadArguments read = arguments_of_waiter(c.args);
  Reading reading(c, read);
  for (const std::string_view name : names) {
    Key key(c, name, Key::Use::kPeek);
    if (!reading.check(key, "0")) return;
  }
  for (size_t i = 0; i < read.keys.size(); ++i) {
    if (std::ranges::find(names, read.keys[i]) == names.end()) continue;
    Key key(c, read.keys[i], Key::Use::kRead);
    reading.read(key, read.ids[i]);
  }
  DYNO_CHECK(reading.finish());
}

// When an entry may next have been idle long enough for CLAIM, also one that is yet to be
// delivered.
int64_t next_claim_ms(Context& c, const ReadArguments& read) {
  constexpr int64_t kLeastMs = 100;
  constexpr int64_t kMostMs = 60'000;
  int64_t next_ms = std::clamp(*read.claim_idle_ms, kLeastMs, kMostMs);
  for (const std::string_view name : read.keys) {
    Key key(c, name, Key::Use::kPeek);
    for (const auto& [_, pending] : Stream(key).data().find_group(read.group)->pending()) {
      const int64_t left_ms = *read.claim_idle_ms - idle_ms(c, pending);
      if (left_ms > 0) next_ms = std::min(next_ms, left_ms);
    }
  }
  return next_ms;
}

void wait(Context& c, const ReadArguments& read) {
  std::vector<std::string> starts(read.has_group ? 0 : read.keys.size());
  std::vector<std::string_view> args(c.args.begin(), c.args.end());
  for (size_t i = 0; i < starts.size(); ++i) {
    Key key(c, read.keys[i], Key::Use::kPeek);
    starts[i] = start_of(read.ids[i], key.exists() ? &Stream(key).data() : nullptr).text();
    args[read.keys_at + read.keys.size() + i] = starts[i];
  }
  const double timeout_s =
      std::min(static_cast<double>(read.timeout_ms) / 1000, kTimeoutSecondsMax);
  block(c, {.keys = read.keys,
            .type = Type::kStream,
            .timeout_s = timeout_s,
            .serve = serve,
            .is_ready = is_ready,
            .args = args,
            .retry_after_ms = read.claim_idle_ms ? next_claim_ms(c, read) : 0});
}

}  // namespace

void xread(Context& c) {
  ReadArguments read;
  if (refuses(c, parse_read(c.args, &read))) return;
  if (read.timeout_ms > INT64_MAX - c.now_ms) return c.error("ERR timeout is out of range");
  Reading reading(c, read);
  for (size_t i = 0; i < read.keys.size(); ++i) {
    Key key(c, read.keys[i], Key::Use::kRead);
    if (!reading.check(key, read.ids[i])) return;
  }
  for (size_t i = 0; i < read.keys.size(); ++i) {
    Key key(c, read.keys[i], Key::Use::kPeek);
    reading.read(key, read.ids[i]);
  }
  if (reading.finish()) return;
  read.timeout_at != 0 ? wait(c, read) : c.reply.null_array();
}

}  // namespace dyno
