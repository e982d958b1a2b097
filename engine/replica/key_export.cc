// SPDX-License-Identifier: Apache-2.0
#include "engine/replica/key_export.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "engine/keyspace/value.h"
#include "engine/replica/key_facts.h"
#include "engine/replica/key_state.h"
#include "engine/replica/part_ops.h"
#include "engine/replica/plain_string.h"
#include "engine/replica/tombstone_digest.h"
#include "engine/types/string/sketch.h"
#include "engine/types/string/string.h"
#include "protocol/peer_message.h"

namespace dyno {
namespace {

// Of a value that a history can tell about. A paged one counts as huge.
struct ValueSize {
  size_t elements = 0;
  size_t collection_bytes = 0;
  size_t string_bytes = 0;

  // Whether sending only the difference pays off.
  [[nodiscard]] bool is_large(const HistoryLimits& limits) const {
    return elements >= limits.elements_least || string_bytes >= limits.string_bytes_least ||
           collection_bytes >= limits.collection_bytes_least;
  }
  [[nodiscard]] HistoryNeed need(const HistoryLimits& limits, size_t litter) const {
    const bool is_huge = elements + litter > limits.elements_copied ||
                         collection_bytes + string_bytes > limits.bytes_copied;
    const bool is_long = elements + litter > limits.elements_at_once ||
                         string_bytes > limits.string_bytes_at_once ||
                         collection_bytes > limits.bytes_max;
    return is_huge ? HistoryNeed::kHuge : is_long ? HistoryNeed::kLong : HistoryNeed::kShort;
  }
};

ValueSize size_of(Replica& replica, int db, std::string_view name, KeyHash hash) {
  const uint64_t* word = replica.keyspace().find_word(hash, db, name);
  const Entry* entry = word == nullptr ? nullptr : EntryTable::node(*word);
  if (entry == nullptr || entry->encoding() == Encoding::kCold) return {};
  if ((EntryTable::flags(*word) & kWordCold) != 0) return {.elements = UINT32_MAX};
  const size_t length = value_ops(entry).length(entry);
  if (entry->type() != Type::kString) {
    constexpr size_t kSamples = 16;
    return {.elements = length, .collection_bytes = value_ops(entry).memory_bytes(entry, kSamples)};
  }
  // A history cannot tell which registers are news.
  const bool is_sketch = !entry->is_number() && sketch::is_sketch(entry->text());
  return {.string_bytes = is_sketch ? 0 : length};
}

bool is_large(Replica& replica, int db, std::string_view name, KeyHash hash) {
  return size_of(replica, db, name, hash).is_large(replica.history_limits);
}

// The room for the history of a small key; 0: it needs none. With many tombstones, or counters of
// removed elements, its whole state is large too, and would bring back again and again what the
// other node has collected.
size_t room_for_litter(const KeyRecord& record, const HistoryLimits& limits) {
  const size_t count = record.litter_count();
  if (!record.is_collection() || count < limits.elements_least) return 0;
  return std::min(count * KeyHistory::kElementBytes, limits.bytes_max);
}

// One removal of a key may touch more counters than the usual room holds. If many earlier ones wait
// for collection, its history may take about as much as they do.
size_t room_for_removals(const KeyState& state, const HistoryLimits& limits) {
  constexpr size_t kCounterBytes = 64;
  const size_t count = state.record().counters == nullptr ? 0 : state.record().counters->size();
  if (count * kCounterBytes <= limits.bytes_max) return 0;
  const size_t spent = count - std::min(count, state.length().value_or(count));
  return std::min(spent * kCounterBytes, limits.total_bytes_max / 8);
}

void use_history(Replica& replica, const KeyState& state, KeyHash hash) {
  const KeyRecord& record = state.record();
  if (has_parts(record.type) && part_ops(record.type).tell_one == nullptr) return;
  const HistoryLimits& limits = replica.history_limits;
  const ValueSize size =
      record.is_live ? size_of(replica, record.db, state.name(), hash) : ValueSize{};
  const size_t bytes = size.is_large(limits) ? limits.bytes_max : room_for_litter(record, limits);
  if (bytes == 0) return;
  replica.use_history(hash.slot(), replica.key_hash(record.db, state.name()),
                      std::max(bytes, room_for_removals(state, limits)),
                      size.need(limits, record.litter_count()));
}

// Bytes that are not a place mean the beginning, so everything is sent again. The place points into
// them.
StatePlace read_place(std::string_view bytes) {
  StatePlace place;
  return !bytes.empty() && read_body(bytes, &place) ? place : StatePlace{};
}

// A plain string is written as the SET that made it, for which merging has a shortcut. False, with
// nothing written, for any other key.
bool export_plain(Replica& replica, int db, std::string_view name, int64_t now_ms,
                  FrameWriter* frame) {
  const KeyHash hash = replica.keyspace().hash(name);
  const PlainString plain(replica, hash.slot(), db, name);
  const Stamp stamp = plain.is_plain() ? plain.stamp() : 0;
  if (stamp == 0) return false;
  LiveKey live(replica.executor(), db, name, hash, INT64_MIN);
  Key& key = live.key();
  if (!key.exists() || key.is_cold() || (plain.is_timed() && key.deadline() <= now_ms))
    return false;
  String::Buffer buffer;
  frame->add(db, name, {.kind = FactKind::kClear, .stamp = stamp});
  frame->add(db, name,
             {.kind = FactKind::kValue, .stamp = stamp, .value = String(key).view(&buffer)});
  if (plain.is_timed()) {
    frame->add(db, name, {.kind = FactKind::kDeadline, .stamp = stamp, .number = key.deadline()});
  }
  return true;
}

}  // namespace

void export_key(Replica& replica, int db, std::string_view name, int64_t unix_ms,
                FrameWriter* frame) {
  KeyFacts(replica, db, name, frame).write_all(replica.clock().now_ms(unix_ms));
}

bool export_rest(Replica& replica, int db, std::string_view name, int64_t unix_ms,
                 HistoryPlace* place, FrameWriter* frame, Stamp since) {
  const SlotIndex slot = replica.keyspace().hash(name).slot();
  const int64_t now_ms = replica.clock().now_ms(unix_ms);
  const HistoryPlace from = std::exchange(*place, {});
  KeyFacts state(replica, db, name, frame);
  KeyHistory* history = replica.slot(slot).history(replica.key_hash(db, name));
  const HistoryLimits& limits = replica.history_limits;
  const bool is_expired = state.is_expired(now_ms);
  if (history != nullptr && !is_expired) {
    *place = history->end();
    if (history->reaches_back_to(from) && state.write_latest(*history, from.next)) return true;
    const bool may_ask_again = from != HistoryPlace{};
    if (may_ask_again && (state.is_long(limits) || !history->may_tell_all(now_ms))) {
      history->want_versions();
      *place = history->advance().postponed(state.has_tombstones());
      return true;
    }
  }
  if (!is_expired && state.is_too_large(limits)) return false;
  if (history != nullptr && state.is_slow_to_copy(limits)) {
    // Otherwise the writes that wait meanwhile push the place out before it can be used.
    constexpr size_t kRooms = 8;
    history->allow(kRooms * limits.bytes_max, HistoryNeed::kHuge);
  }
  state.write_all(now_ms, since);
  return true;
}

bool is_worth_awaiting(Replica& replica, int db, std::string_view name) {
  if (replica.slot(replica.keyspace().hash(name).slot()).has_lost_writes) return false;
  return KeyFacts(replica, db, name, nullptr).is_slow_to_copy(replica.history_limits);
}

void export_part(Replica& replica, int db, std::string_view name, int64_t unix_ms, size_t bytes_max,
                 std::string* place, FrameWriter* frame) {
  const int64_t now_ms = replica.clock().now_ms(unix_ms);
  if (place->empty() && export_plain(replica, db, name, now_ms, frame)) return;
  const std::string bytes = std::exchange(*place, {});
  StatePlace from = read_place(bytes);
  std::string gone;
  KeyFacts state(replica, db, name, frame);
  state.write_part(now_ms, bytes_max, &from, &gone);
  if (from.step == StatePlace::kEnd) return;
  BodyWriter writer(place);
  from.visit(writer);
}

void add_rest(Replica& replica, int64_t unix_ms, HistoryPlace place, Reach* reach) {
  const int db = reach->entry()->db();
  const std::string_view name = reach->entry()->key();
  const SlotIndex slot = replica.keyspace().hash(name).slot();
  KeyFacts state(replica, db, name, nullptr);
  const KeyHistory* history = replica.slot(slot).history(replica.key_hash(db, name));
  const HistoryLimits& limits = replica.history_limits;
  if (state.is_expired(replica.clock().now_ms(unix_ms))) return reach->add_all();
  if (history != nullptr) {
    if (history->reaches_back_to(place)) return state.add_latest(*history, place.next, reach);
    if (place != HistoryPlace{} && state.is_long(limits)) return;
  }
  if (!state.is_too_large(limits)) reach->add_all();
}

void add_part(Replica& replica, std::string_view place, Reach* reach) {
  KeyFacts(replica, reach->entry()->db(), reach->entry()->key(), nullptr)
      .add_part(read_place(place), reach);
}

void export_flushes(const Replica& replica, int db, FrameWriter* frame) {
  std::map<Stamp, std::vector<TokenRange>> by_stamp;
  for (const TokenRange& own : replica.ranges()) {
    for (const FlushMap::Piece& piece : replica.flushes().pieces(db, own)) {
      by_stamp[piece.stamp].push_back(piece.range);
    }
  }
  for (auto& [stamp, ranges] : by_stamp) write_flush({db, stamp, std::move(ranges)}, frame);
}

Digest key_version(Replica& replica, int db, std::string_view name) {
  const SlotIndex slot = replica.keyspace().hash(name).slot();
  const PlainString plain(replica, slot, db, name);
  return plain.is_plain() ? plain.digest() : KeyState(replica, slot, db, name).version();
}

void keep_version(Replica& replica, int db, std::string_view name) {
  KeyState(replica, replica.keyspace().hash(name).slot(), db, name).keep_version();
}

Digest compared_version(Replica& replica, int db, std::string_view name, bool tombstones) {
  const KeyHash hash = replica.keyspace().hash(name);
  const PlainString plain(replica, hash.slot(), db, name);
  if (plain.is_plain() && !is_large(replica, db, name, hash)) return plain.digest();
  KeyState state(replica, hash.slot(), db, name);
  use_history(replica, state, hash);
  const Digest live = state.version();
  return tombstones ? live + tombstones_of(replica.hash(), state.record(), name, state.floor())
                    : live;
}

std::optional<Digest> tombstones_version(Replica& replica, int db, std::string_view name) {
  const KeyHash hash = replica.keyspace().hash(name);
  const KeyState state(replica, hash.slot(), db, name);
  const KeyRecord& record = state.record();
  // Any collection may be paged on one replica and not on another.
  const bool is_summed = record.is_collection() || is_large(replica, db, name, hash);
  if (record.sketch != nullptr || (record.is_live && !is_summed)) return std::nullopt;
  const Digest sum = tombstones_of(replica.hash(), record, name, state.floor()) +
                     totals_of(replica.hash(), record, name);
  return record.is_live ? sum : sum + header_of(replica.hash(), record, name);
}

size_t tombstones_to_visit(const KeyRecord& record) {
  constexpr size_t kPerCounter = 4;  // It is unpacked, and has several totals.
  return static_cast<size_t>(record.gone_item_count()) +
         (record.counters == nullptr ? 0 : kPerCounter * record.counters->size()) +
         (record.shelved_deadlines == nullptr ? 0 : record.shelved_deadlines->size());
}

std::vector<NamedKey> replicated_keys(Replica& replica, SlotIndex index, int db) {
  std::vector<NamedKey> keys;
  for_each_replicated_key(replica, index, [&](int key_db, std::string_view name) {
    if (db < 0 || key_db == db) keys.push_back({key_db, std::string(name)});
  });
  return keys;
}

std::vector<NamedKey> counting_keys(Replica& replica, SlotIndex index, int db) {
  ReplicaSlot& slot = replica.slot(index);
  slot.may_have_counters = slot.may_have_counters && slot.has_counters();
  if (!slot.may_have_counters) return {};
  std::vector<NamedKey> keys;
  for_each_replicated_key(replica, index, [&](int key_db, std::string_view name) {
    if ((db < 0 || key_db == db) && replica.has_counters(index, key_db, name)) {
      keys.push_back({key_db, std::string(name)});
    }
  });
  return keys;
}

}  // namespace dyno
