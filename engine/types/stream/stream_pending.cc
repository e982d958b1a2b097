// SPDX-License-Identifier: Apache-2.0
//
// Commands for the entries that a group has delivered and that are not acknowledged yet.
#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "engine/types/stream/stream.h"
#include "engine/types/stream/stream_arguments.h"
#include "engine/types/stream/stream_commands.h"
#include "engine/types/stream/stream_reply.h"
#include "protocol/words.h"

namespace dyno {
namespace {

// Null after an error has been answered.
StreamGroup* named_group(Context& c, Key& key) {
  if (!key.allows(Type::kStream)) return nullptr;
  StreamGroup* group = key.exists() ? Stream(key).data().find_group(c.args[2]) : nullptr;
  if (group == nullptr) c.error(no_key_or_group(c.args[1], c.args[2]));
  return group;
}

// --- XPENDING -----------------------------------------------------------------------------------

struct PendingQuery {
  int64_t min_idle_ms = 0;
  IdRange ids;
  int64_t count = 0;
  std::optional<std::string_view> consumer;
};

std::string parse_query(Args options, PendingQuery* query) {
  constexpr size_t kLeast = 3;
  if (options.size() < kLeast || options.size() > 2 * kLeast) return std::string(errors::kSyntax);
  if (is_word(options[0], "IDLE")) {
    const std::optional<int64_t> min_idle_ms = parse_int64(options[1]);
    if (!min_idle_ms) return std::string(errors::kNotInteger);
    query->min_idle_ms = *min_idle_ms;
    options = options.subspan(2);
    if (options.size() < kLeast) return std::string(errors::kSyntax);
  }
  const std::optional<int64_t> count = parse_int64(options[2]);
  if (!count) return std::string(errors::kNotInteger);
  query->count = *count;
  if (options.size() > kLeast) query->consumer = options[kLeast];
  return parse_id_range(options[0], options[1], &query->ids);
}

void reply_summary(Reply& reply, const StreamGroup& group) {
  reply.array(4);
  reply_count(reply, group.pending().size());
  if (group.pending().empty()) {
    reply.null();
    reply.null();
    return reply.null_array();
  }
  reply_id(reply, group.pending().begin()->first);
  reply_id(reply, group.pending().rbegin()->first);
  const size_t begun = reply.begin();
  size_t count = 0;
  for (const auto& [name, consumer] : group.consumers()) {
    if (consumer.pending.empty()) continue;
    reply.array(2);
    reply.bulk(name);
    reply.bulk_int(std::ssize(consumer.pending));
    ++count;
  }
  reply.finish_array(begun, count);
}

void reply_listed(Context& c, StreamGroup& group, const PendingQuery& query) {
  const size_t begun = c.reply.begin();
  int64_t count = 0;
  // Returns whether more are wanted.
  const auto list = [&](StreamId id, const PendingEntry& entry) {
    if (id > query.ids.last || count >= query.count) return false;
    if (!is_idle_for(c, entry, query.min_idle_ms)) return true;
    c.reply.array(4);
    reply_id(c.reply, id);
    c.reply.bulk(entry.consumer->name);
    c.reply.integer(entry.is_released() ? -1 : idle_ms(c, entry));
    reply_count(c.reply, entry.deliveries);
    ++count;
    return true;
  };
  if (!query.consumer) {
    auto at = group.pending().lower_bound(query.ids.first);
    while (at != group.pending().end() && list(at->first, at->second)) ++at;
  } else if (const StreamConsumer* consumer = group.find_consumer(*query.consumer)) {
    auto at = consumer->pending.lower_bound(query.ids.first);
    while (at != consumer->pending.end() && list(*at, *group.find_pending(*at))) ++at;
  }
  c.reply.finish_array(begun, static_cast<size_t>(count));
}

// --- Claiming -----------------------------------------------------------------------------------

struct ClaimOptions {
  int64_t min_idle_ms = 0;
  int64_t delivered_ms = 0;
  int64_t deliveries = -1;  // Negative: one more than before, unless only_ids.
  bool forces = false;      // Entries that are not pending are claimed, too.
  bool only_ids = false;
  StreamId last_id;
  // READID, which only imports use: a LASTID that counts as read by the group.
  bool has_read = false;
};

std::string parse_claim_options(Args options, int64_t now_ms, ClaimOptions* claim) {
  claim->delivered_ms = now_ms;
  for (size_t at = 0; at < options.size(); ++at) {
    const std::string word = to_upper(options[at]);
    const bool has_value = at + 1 < options.size();
    if (word == "FORCE" || word == "JUSTID") {
      (word == "FORCE" ? claim->forces : claim->only_ids) = true;
    } else if (has_value && (word == "IDLE" || word == "TIME" || word == "RETRYCOUNT")) {
      const std::optional<int64_t> number = parse_int64(options[++at]);
      if (!number) return "ERR Invalid " + word + " option argument for XCLAIM";
      (word == "RETRYCOUNT" ? claim->deliveries : claim->delivered_ms) =
          word == "IDLE" ? now_ms - std::max<int64_t>(*number, 0) : *number;
    } else if (has_value && (word == "LASTID" || word == "READID")) {
      claim->has_read = word == "READID";
      const std::optional<StreamId> id = parse_stream_id(options[++at]);
      if (!id) return std::string(kInvalidStreamId);
      claim->last_id = *id;
    } else {
      return "ERR Unrecognized XCLAIM option " + quoted_word(options[at]);
    }
  }
  if (claim->delivered_ms < 0 || claim->delivered_ms > now_ms) claim->delivered_ms = now_ms;
  return {};
}

// Gives entries to the command's consumer, and writes them to the reply.
class Claiming {
 public:
  enum class Outcome : uint8_t { kClaimed, kPassedOver, kDeleted };

  Claiming(Key& key, StreamGroup& group, const ClaimOptions& options)
      : c_(key.context()),
        stream_(key),
        group_(group),
        consumer_(stream_.see_consumer(group, c_.args[3])),
        options_(options),
        begun_(c_.reply.begin()) {}

  // An entry that the stream no longer has ceases to be pending.
  Outcome claim(StreamId id) {
    const std::optional<IdLog::Item> entry = stream_.data().find(id);
    if (!entry) return stream_.erase_pending(group_, id) ? Outcome::kDeleted : Outcome::kPassedOver;
    const PendingEntry* pending = group_.find_pending(id);
    if (pending == nullptr ? !options_.forces : !is_idle_for(c_, *pending, options_.min_idle_ms)) {
      return Outcome::kPassedOver;
    }
    uint64_t deliveries = pending == nullptr ? 1 : pending->deliveries;
    if (!options_.only_ids) deliveries = one_more(deliveries);
    if (options_.deliveries >= 0) deliveries = static_cast<uint64_t>(options_.deliveries);
    stream_.put_pending(group_, id, {&consumer_, options_.delivered_ms, deliveries});
    options_.only_ids ? reply_id(c_.reply, id) : reply_entry(c_.reply, *entry);
    ++count_;
    return Outcome::kClaimed;
  }

  // Makes an array of what was written.
  void finish() {
    c_.reply.finish_array(begun_, count_);
    if (count_ != 0) stream_.note_active(group_, consumer_);
    stream_.changed_groups();
  }

 private:
  Context& c_;
  Stream stream_;
  StreamGroup& group_;
  StreamConsumer& consumer_;
  const ClaimOptions& options_;
  const size_t begun_;
  size_t count_ = 0;
};

// --- XNACK --------------------------------------------------------------------------------------

struct ReleaseOptions {
  bool is_silent = false;  // The delivery does not count.
  std::optional<uint64_t> deliveries;
  bool forces = false;  // Entries that are not pending are released, too.
  Args ids;
};

std::string parse_release(Args options, ReleaseOptions* release) {
  release->is_silent = is_word(options[0], "SILENT");
  if (is_word(options[0], "FATAL")) {
    release->deliveries = INT64_MAX;
  } else if (!release->is_silent && !is_word(options[0], "FAIL")) {
    return "ERR mode must be SILENT, FAIL, or FATAL";
  }
  for (size_t at = 1; at < options.size(); ++at) {
    const bool has_value = at + 1 < options.size();
    if (is_word(options[at], "IDS") && has_value) {
      const int64_t count = parse_int64(options[++at]).value_or(0);
      if (count < 1) return "ERR numids must be a positive integer";
      if (static_cast<size_t>(count) >= options.size() - at) {
        return "ERR number of IDs doesn't match numids";
      }
      release->ids = options.subspan(at + 1, static_cast<size_t>(count));
      at += release->ids.size();
    } else if (is_word(options[at], "RETRYCOUNT") && has_value) {
      const std::optional<int64_t> count = parse_int64(options[++at]);
      if (!count) return std::string(errors::kNotInteger);
      if (*count < 0) return "ERR Invalid RETRYCOUNT value, must be >= 0";
      release->deliveries = *count;
    } else if (is_word(options[at], "FORCE")) {
      release->forces = true;
    } else {
      return "ERR Unrecognized XNACK option " + quoted_word(options[at]);
    }
  }
  if (release->ids.empty()) return "ERR syntax error, expected IDS keyword";
  return std::string(are_stream_ids(release->ids) ? "" : kInvalidStreamId);
}

}  // namespace

void xnack(Context& c) {
  Key key(c, c.args[1], Key::Use::kRead);
  StreamGroup* group = named_group(c, key);
  ReleaseOptions options;
  if (group == nullptr || refuses(c, parse_release(c.args.subspan(3), &options))) return;
  Stream stream(key);
  int64_t count = 0;
  for (const std::string_view text : options.ids) {
    const StreamId id = *parse_stream_id(text);
    const PendingEntry* pending = group->find_pending(id);
    if (pending == nullptr && !(options.forces && stream.data().find(id))) continue;
    uint64_t deliveries = pending == nullptr ? 0 : pending->deliveries;
    if (options.is_silent && deliveries > 0) --deliveries;
    stream.put_pending(*group, id, group->next_release(options.deliveries.value_or(deliveries)));
    ++count;
  }
  if (count != 0) stream.changed_groups(/*wakes=*/true);
  c.reply.integer(count);
}

void xack(Context& c) {
  Key key(c, c.args[1], Key::Use::kRead);
  if (!key.allows(Type::kStream)) return;
  Stream stream(key);
  StreamGroup* group = key.exists() ? stream.data().find_group(c.args[2]) : nullptr;
  if (group == nullptr) return c.reply.integer(0);
  const Args ids = c.args.subspan(3);
  if (!are_stream_ids(ids)) return c.error(kInvalidStreamId);
  int64_t count = 0;
  for (const std::string_view id : ids) count += stream.erase_pending(*group, *parse_stream_id(id));
  if (count != 0) stream.changed_groups();
  c.reply.integer(count);
}

void xpending(Context& c) {
  const Args options = c.args.subspan(3);
  PendingQuery query;
  if (!options.empty() && refuses(c, parse_query(options, &query))) return;
  Key key(c, c.args[1], Key::Use::kRead);
  StreamGroup* group = named_group(c, key);
  if (group == nullptr) return;
  options.empty() ? reply_summary(c.reply, *group) : reply_listed(c, *group, query);
}

void xclaim(Context& c) {
  constexpr size_t kIdsAt = 5;
  Key key(c, c.args[1], Key::Use::kRead);
  StreamGroup* group = named_group(c, key);
  if (group == nullptr) return;
  const std::optional<int64_t> min_idle_ms = parse_int64(c.args[4]);
  if (!min_idle_ms) return c.error("ERR Invalid min-idle-time argument for XCLAIM");
  size_t ids_end = kIdsAt;
  while (ids_end < c.args.size() && parse_stream_id(c.args[ids_end])) ++ids_end;
  ClaimOptions options{.min_idle_ms = *min_idle_ms};
  if (refuses(c, parse_claim_options(c.args.subspan(ids_end), c.now_ms, &options))) return;

  if (options.last_id > group->position.last_id) {
    const GroupPosition position =
        options.has_read ? stream_of(key.entry()).position_after(group->position, options.last_id)
                         : GroupPosition{options.last_id, group->position.entries_read};
    Stream(key).advance(*group, options.last_id, position);
  }
  Claiming claiming(key, *group, options);
  for (size_t at = kIdsAt; at < ids_end; ++at) claiming.claim(*parse_stream_id(c.args[at]));
  claiming.finish();
}

void xautoclaim(Context& c) {
  AutoClaimArguments wanted;
  if (refuses(c, parse_auto_claim(c.args, &wanted))) return;
  Key key(c, c.args[1], Key::Use::kRead);
  StreamGroup* group = named_group(c, key);
  if (group == nullptr) return;
  const ClaimOptions options{
      .min_idle_ms = wanted.min_idle_ms, .delivered_ms = c.now_ms, .only_ids = wanted.only_ids};

  c.reply.array(3);
  const size_t cursor_at = c.reply.begin();
  Claiming claiming(key, *group, options);
  std::vector<StreamId> deleted;
  auto at = group->pending().lower_bound(wanted.first);
  uint64_t looks = wanted.count * AutoClaimArguments::kLooksPerEntry;
  for (uint64_t left = wanted.count; left > 0 && looks > 0 && at != group->pending().end();
       --looks) {
    const StreamId id = (at++)->first;
    const Claiming::Outcome outcome = claiming.claim(id);
    if (outcome == Claiming::Outcome::kDeleted) deleted.push_back(id);
    if (outcome != Claiming::Outcome::kPassedOver) --left;
  }
  claiming.finish();

  ByteBuffer cursor;
  Reply cursor_reply(&cursor);
  reply_id(cursor_reply, at == group->pending().end() ? StreamId{} : at->first);
  c.reply.buffer().insert(cursor_at, cursor.view());
  c.reply.array(deleted.size());
  for (const StreamId id : deleted) reply_id(c.reply, id);
}

}  // namespace dyno
