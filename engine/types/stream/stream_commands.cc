// SPDX-License-Identifier: Apache-2.0
//
// Commands that add, remove and list the entries of streams, and the rows of all stream commands.
#include "engine/types/stream/stream_commands.h"

#include <xxhash.h>

#include <algorithm>
#include <optional>

#include "engine/execution/command.h"
#include "engine/types/data_type.h"
#include "engine/types/stream/stream.h"
#include "engine/types/stream/stream_arguments.h"
#include "engine/types/stream/stream_reply.h"
#include "protocol/words.h"

namespace dyno {
namespace {

constexpr KeyEvent kAdded{"xadd", kStreamEvent};
constexpr KeyEvent kTrimmed{"xtrim", kStreamEvent};
constexpr KeyEvent kDeleted{"xdel", kStreamEvent};
constexpr KeyEvent kIdSet{"xsetid", kStreamEvent};

// Racks that cannot reach each other must not make the same ID, so on a ring the sequence number is
// that of the rack, modulo 256.
StreamId of_rack(StreamId least, uint8_t rack) {
  const uint64_t seq = least.seq + static_cast<uint8_t>(rack - least.seq);
  if (seq >= least.seq) return {least.ms, seq};
  return least.ms == UINT64_MAX ? least : StreamId{least.ms + 1, rack};
}

// Nothing if it would not be above the last. REQUIRES: there is an ID above that.
std::optional<StreamId> new_id(const Context& c, const AddArguments& add, StreamId last) {
  if (!add.ms) {
    const StreamId id = std::max(*last.next(), StreamId{static_cast<uint64_t>(c.now_ms), 0});
    const uint8_t rack = c.records() ? c.effects->ring_rack() : 0;
    return rack == 0 ? id : of_rack(id, rack);
  }
  const StreamId id{*add.ms, add.seq.value_or(*add.ms == last.ms ? last.seq + 1 : 0)};
  return id > last ? std::optional(id) : std::nullopt;
}

// The message's name for IDMPAUTO. The order of the fields does not matter.
std::string digest_of_fields(Args fields) {
  uint64_t sum[2] = {};
  for (size_t i = 0; i < fields.size(); i += 2) {
    const XXH128_hash_t name = XXH3_128bits(fields[i].data(), fields[i].size());
    const XXH128_hash_t both[] = {name, XXH3_128bits(fields[i + 1].data(), fields[i + 1].size())};
    const XXH128_hash_t pair = XXH3_128bits(both, sizeof(both));
    sum[0] += pair.low64;
    sum[1] += pair.high64;
  }
  return {reinterpret_cast<const char*>(sum), sizeof(sum)};
}

// True if the message has been added before, and its ID has been answered.
bool answers_duplicate(Context& c, Stream& stream, MessageName name) {
  const std::optional<StreamId> id = stream.find_message(name);
  if (!id) return false;
  ProducerHead head = stream.data().producer_head();
  head.duplicates = one_more(head.duplicates);
  stream.set_producer_head(head);
  stream.changed_groups();
  reply_id(c.reply, *id);
  return true;
}

void xadd(Context& c) {
  AddArguments add;
  if (refuses(c, parse_add(c.args, &add))) return;
  Key key(c, c.args[1], Key::Use::kWrite);
  if (!key.allows(Type::kStream)) return;
  Stream stream(key);
  std::string digest;
  const bool has_producer = !add.name.producer.empty();
  if (has_producer) {
    if (add.name.message.empty()) add.name.message = digest = digest_of_fields(add.fields);
    if (!add.is_replayed && key.exists() && answers_duplicate(c, stream, add.name)) return;
  }
  if (!key.exists()) {
    if (!add.creates) return c.reply.null();
    stream.create();
  }
  const StreamId last = stream.data().head.last_id;
  if (last == StreamId::max()) {
    return c.error("ERR The stream has exhausted the last possible ID, unable to add more items");
  }
  const std::optional<StreamId> id = new_id(c, add, last);
  if (!id) {
    return c.error(
        "ERR The ID specified in XADD is equal or smaller than the target stream top item");
  }
  stream.add(*id, add.fields);
  if (has_producer) stream.remember_message(add.name, *id);
  const bool has_trimmed = add.trim.by != TrimRule::By::kNothing && stream.trim(add.trim) != 0;
  key.changed(kAdded);
  if (has_trimmed) key.tell(kTrimmed);
  reply_id(c.reply, *id);
}

void xtrim(Context& c) {
  TrimRule rule;
  if (refuses(c, parse_trim(c.args, &rule))) return;
  Key key(c, c.args[1], Key::Use::kWrite);
  if (!key.allows(Type::kStream)) return;
  const uint64_t count = key.exists() ? Stream(key).trim(rule) : 0;
  if (count != 0) key.changed(kTrimmed);
  reply_count(c.reply, count);
}

void xlen(Context& c) {
  Key key(c, c.args[1], Key::Use::kRead);
  if (!key.allows(Type::kStream)) return;
  reply_count(c.reply, key.exists() ? Stream(key).data().length() : 0);
}

template <bool kIsReverse>
void xrange(Context& c) {
  RangeArguments range;
  if (refuses(c, parse_range(c.args, kIsReverse, &range))) return;
  Key key(c, c.args[1], Key::Use::kRead);
  if (!key.allows(Type::kStream)) return;
  if (!key.exists()) return c.reply.array(0);
  if (range.count == 0) return c.reply.null_array();
  reply_entries(c.reply, Stream(key).data().entries(), range.ids, range.count, kIsReverse);
}

// --- Deleting -----------------------------------------------------------------------------------

void xdel(Context& c) {
  Key key(c, c.args[1], Key::Use::kWrite);
  if (!key.allows(Type::kStream)) return;
  if (!key.exists()) return c.reply.integer(0);
  const Args ids = c.args.subspan(2);
  if (!are_stream_ids(ids)) return c.error(kInvalidStreamId);
  int64_t count = 0;
  for (const std::string_view id : ids) count += Stream(key).erase(*parse_stream_id(id));
  if (count != 0) key.changed(kDeleted);
  c.reply.integer(count);
}

// What XDELEX and XACKDEL answer for an ID.
enum Deletion : int64_t { kNotFound = -1, kDone = 1, kStillReferenced = 2 };

Deletion delete_entry(Stream& stream, StreamId id, References references) {
  if (references == References::kRespect && stream.data().is_referenced(id)) {
    return kStillReferenced;
  }
  if (references == References::kDelete) {
    for (auto& [_, group] : stream.data().groups()) stream.erase_pending(group, id);
  }
  return stream.erase(id) ? kDone : kNotFound;
}

// XACKDEL deletes only what is pending in its group, and acknowledges that first.
template <bool kAcknowledges>
void delete_entries(Context& c) {
  Key key(c, c.args[1], Key::Use::kWrite);
  if (!key.allows(Type::kStream)) return;
  DeleteArguments deletion;
  if (refuses(c, parse_delete(c.args.subspan(kAcknowledges ? 3 : 2), &deletion))) return;
  Stream stream(key);
  StreamGroup* group =
      kAcknowledges && key.exists() ? stream.data().find_group(c.args[2]) : nullptr;
  const bool finds_any = kAcknowledges ? group != nullptr : key.exists();
  if (finds_any && !are_stream_ids(deletion.ids)) return c.error(kInvalidStreamId);
  const uint64_t length = finds_any ? stream.data().length() : 0;
  c.reply.array(deletion.ids.size());
  for (const std::string_view text : deletion.ids) {
    const std::optional<StreamId> id = parse_stream_id(text);
    if (!finds_any || (kAcknowledges && !stream.erase_pending(*group, *id))) {
      c.reply.integer(kNotFound);
      continue;
    }
    const Deletion done = delete_entry(stream, *id, deletion.references);
    c.reply.integer(kAcknowledges && done == kNotFound ? kDone : done);
  }
  if (finds_any) stream.data().length() != length ? key.changed(kDeleted) : stream.changed_groups();
}

// --- XSETID -------------------------------------------------------------------------------------

struct NewHead {
  StreamId last_id;
  std::optional<uint64_t> entries_added;
  StreamId max_deleted_id;  // 0-0: it stays.
};

std::string_view parse_new_head(Args args, NewHead* head) {
  const std::optional<StreamId> last_id = parse_stream_id(args[2]);
  if (!last_id) return kInvalidStreamId;
  head->last_id = *last_id;
  for (size_t at = 3; at < args.size(); at += 2) {
    const bool has_value = at + 1 < args.size();
    if (is_word(args[at], "ENTRIESADDED") && has_value) {
      const std::optional<int64_t> added = parse_int64(args[at + 1]);
      if (!added) return errors::kNotInteger;
      if (*added < 0) return "ERR entries_added must be positive";
      head->entries_added = *added;
    } else if (is_word(args[at], "MAXDELETEDID") && has_value) {
      const std::optional<StreamId> deleted = parse_stream_id(args[at + 1]);
      if (!deleted) return kInvalidStreamId;
      if (*last_id < *deleted) {
        return "ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id";
      }
      head->max_deleted_id = *deleted;
    } else {
      return errors::kSyntax;
    }
  }
  return {};
}

void xsetid(Context& c) {
  NewHead wanted;
  if (refuses(c, std::string(parse_new_head(c.args, &wanted)))) return;
  Key key(c, c.args[1], Key::Use::kWrite);
  if (!key.exists()) return c.error(errors::kNoSuchKey);
  if (!key.allows(Type::kStream)) return;
  Stream stream(key);
  const StreamData& data = stream.data();
  if (wanted.last_id < data.head.max_deleted_id) {
    return c.error("ERR The ID specified in XSETID is smaller than current max_deleted_entry_id");
  }
  if (wanted.last_id < data.last_entry_id()) {
    return c.error("ERR The ID specified in XSETID is smaller than the target stream top item");
  }
  const uint64_t added = wanted.entries_added.value_or(data.head.entries_added);
  if (added < data.length()) {
    return c.error(
        "ERR The entries_added specified in XSETID is smaller than the target stream length");
  }
  const bool keeps_deleted = wanted.max_deleted_id == StreamId{};
  stream.set_head(
      {wanted.last_id, added, keeps_deleted ? data.head.max_deleted_id : wanted.max_deleted_id});
  key.changed(kIdSet);
  c.reply.ok();
}

constexpr KeyRange kFirstKey{1, 1, 1};
constexpr KeyRange kSecondArgument{2, 2, 1};
constexpr auto kGroup = CommandGroup::kStream;

// clang-format off
const CommandSpec kRows[] = {
    {"XADD", -5, kWrite | kDenyOom | kFast, kFirstKey, kGroup, "5.0.0",
     "O(1), and O(N) with N the entries that are trimmed",
     "Appends an entry to a stream, which is created if need be, and answers its ID.",
     "key [NOMKSTREAM] [KEEPREF | DELREF | ACKED] [IDMPAUTO pid | IDMP pid iid] "
     "[(MAXLEN | MINID) [= | ~] threshold [LIMIT count]] id field value [field value ...]", xadd},
    {"XTRIM", -4, kWrite, kFirstKey, kGroup, "5.0.0", "O(N) with N the entries that are removed",
     "Removes the oldest entries of a stream; with ~, only whole blocks of up to 100.",
     "key (MAXLEN | MINID) [= | ~] threshold [LIMIT count] [KEEPREF | DELREF | ACKED]", xtrim},
    {"XLEN", 2, kReadonly | kFast, kFirstKey, kGroup, "5.0.0", "O(1)",
     "Counts the entries of a stream.", "key", xlen},
    {"XRANGE", -4, kReadonly, kFirstKey, kGroup, "5.0.0",
     "O(log(N) + M) with N the entries of the stream and M those returned",
     "Returns the entries with IDs in a range.", "key start end [COUNT count]", xrange<false>},
    {"XREVRANGE", -4, kReadonly, kFirstKey, kGroup, "5.0.0",
     "O(log(N) + M) with N the entries of the stream and M those returned",
     "Returns the entries with IDs in a range, the latest first.", "key end start [COUNT count]",
     xrange<true>},
    {"XDEL", -3, kWrite | kFast, kFirstKey, kGroup, "5.0.0", "O(log(N)) for each ID",
     "Removes entries from a stream, and counts them.", "key id [id ...]", xdel},
    {"XDELEX", -5, kWrite | kFast, kFirstKey, kGroup, "8.2.0",
     "O(log(N) + G) for each ID, with G the number of groups",
     "Removes entries, also from the pending entries of groups, or only if no group needs them.",
     "key [KEEPREF | DELREF | ACKED] IDS numids id [id ...]", delete_entries<false>},
    {"XACKDEL", -6, kWrite | kFast, kFirstKey, kGroup, "8.2.0",
     "O(log(N) + G) for each ID, with G the number of groups",
     "Acknowledges entries for a group, and removes them as XDELEX does.",
     "key group [KEEPREF | DELREF | ACKED] IDS numids id [id ...]", delete_entries<true>},
    {"XSETID", -3, kWrite | kDenyOom | kFast, kFirstKey, kGroup, "5.0.0", "O(1)",
     "Sets the last ID of a stream, and what it remembers of entries that are gone.",
     "key last-id [ENTRIESADDED entries-added] [MAXDELETEDID max-deleted-id]", xsetid},
    {"XCFGSET", -2, kWrite | kFast, kFirstKey, kGroup, "8.6.0",
     "O(N) with N the messages that are forgotten",
     "Sets how long a stream remembers the messages of idempotent producers, and how many.",
     "key [IDMP-DURATION duration] [IDMP-MAXSIZE maxsize]", xcfgset},
    {"XIDMPRECORD", 5, kWrite | kDenyOom | kFast, kFirstKey, kGroup, "8.6.2", "O(log(N))",
     "Remembers an entry as the message of an idempotent producer.", "key pid iid stream-id",
     xidmprecord},

    {"XREAD", -4, kReadonly | kBlocking | kMovableKeys, {}, kGroup, "5.0.0",
     "O(log(N) + M) for each stream, with M the entries returned",
     "Returns the entries of streams behind the given IDs, and may wait for some.",
     "[COUNT count] [MAXCOUNT maxcount] [MAXSIZE maxsize] [BLOCK milliseconds] "
     "STREAMS key [key ...] id [id ...]", xread, keys_of_stream_read},
    {"XREADGROUP", -7, kWrite | kBlocking | kMovableKeys, {}, kGroup, "5.0.0",
     "O(log(N) + M) for each stream, with M the entries returned, or with CLAIM all pending ones",
     "Gives a consumer entries that its group has not read, or its own pending ones; may wait.",
     "GROUP group consumer [COUNT count] [MAXCOUNT maxcount] [MAXSIZE maxsize] "
     "[BLOCK milliseconds] [CLAIM min-idle-time] [NOACK] STREAMS key [key ...] id [id ...]", xread,
     keys_of_stream_read},

    {"XACK", -4, kWrite | kFast, kFirstKey, kGroup, "5.0.0", "O(log(N)) for each ID",
     "Acknowledges entries, so that they are no longer pending in a group.",
     "key group id [id ...]", xack},
    {"XNACK", -7, kWrite | kFast, kFirstKey, kGroup, "8.8.0", "O(log(N)) for each ID",
     "Releases pending entries, so that any consumer can claim them at once.",
     "key group (SILENT | FAIL | FATAL) IDS numids id [id ...] [RETRYCOUNT count] [FORCE]", xnack},
    {"XPENDING", -3, kReadonly, kFirstKey, kGroup, "5.0.0",
     "O(N) with N the consumers, or the pending entries that are looked at",
     "Sums up or lists the entries that a group has delivered and that are not acknowledged.",
     "key group [[IDLE min-idle-time] start end count [consumer]]", xpending},
    {"XCLAIM", -6, kWrite | kFast, kFirstKey, kGroup, "5.0.0", "O(log(N)) for each ID",
     "Gives pending entries that have been idle long enough to another consumer.",
     "key group consumer min-idle-time id [id ...] [IDLE ms] [TIME unix-time-milliseconds] "
     "[RETRYCOUNT count] [FORCE] [JUSTID] [LASTID lastid]", xclaim},
    {"XAUTOCLAIM", -6, kWrite | kFast, kFirstKey, kGroup, "6.2.0", "O(log(N)) for each entry",
     "Looks through a group's pending entries from an ID on, and claims the idle ones.",
     "key group consumer min-idle-time start [COUNT count] [JUSTID]", xautoclaim},

    {"XGROUP", -2, 0, {}, kGroup, "5.0.0", "Depends on the subcommand",
     "Manages the consumer groups of a stream.", "", nullptr},
    {"XGROUP|CREATE", -5, kWrite | kDenyOom, kSecondArgument, kGroup, "5.0.0", "O(1)",
     "Creates a group that reads the entries behind an ID, or with $ only new ones.",
     "key group id [MKSTREAM] [ENTRIESREAD entries-read]", xgroup_create},
    {"XGROUP|SETID", -5, kWrite, kSecondArgument, kGroup, "5.0.0", "O(1)",
     "Makes a group go on behind another ID.", "key group id [ENTRIESREAD entries-read]",
     xgroup_setid},
    {"XGROUP|DESTROY", 4, kWrite, kSecondArgument, kGroup, "5.0.0",
     "O(N) with N the pending entries of the group",
     "Removes a group with its consumers and pending entries.", "key group", xgroup_destroy},
    {"XGROUP|CREATECONSUMER", 5, kWrite | kDenyOom, kSecondArgument, kGroup, "6.2.0", "O(1)",
     "Adds a consumer to a group.", "key group consumer", xgroup_createconsumer},
    {"XGROUP|DELCONSUMER", 5, kWrite, kSecondArgument, kGroup, "5.0.0",
     "O(N) with N the pending entries of the consumer",
     "Removes a consumer with its pending entries, and counts those.", "key group consumer",
     xgroup_delconsumer},

    {"XINFO", -2, 0, {}, kGroup, "5.0.0", "Depends on the subcommand",
     "Describes streams, their groups and their consumers.", "", nullptr},
    {"XINFO|STREAM", -3, kReadonly, kSecondArgument, kGroup, "5.0.0",
     "O(1), and with FULL O(N) with N all that is listed",
     "Describes a stream; with FULL, also its entries, groups and consumers.",
     "key [FULL [COUNT count]]", xinfo_stream},
    {"XINFO|GROUPS", 3, kReadonly, kSecondArgument, kGroup, "5.0.0",
     "O(N) with N the number of groups", "Describes the groups of a stream.", "key", xinfo_groups},
    {"XINFO|CONSUMERS", 4, kReadonly, kSecondArgument, kGroup, "5.0.0",
     "O(N) with N the number of consumers", "Describes the consumers of a group.", "key group",
     xinfo_consumers},
};
// clang-format on

}  // namespace

const std::span<const CommandSpec> kStreamCommands{kRows};

}  // namespace dyno
