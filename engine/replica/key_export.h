// SPDX-License-Identifier: Apache-2.0
//
// The whole state of a key as a delta: repair sends it to a replica that requests the key, and
// records of the log hold it. Merging it elsewhere gives what merging every write of the key would
// have given.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/replica/delta/delta.h"
#include "engine/replica/replica.h"

namespace dyno {

class Reach;

// Adds the key's facts, tombstones included; nothing if the key is unknown. The slot is locked.
void export_key(Replica& replica, int db, std::string_view name, int64_t unix_ms,
                FrameWriter* frame);

// Adds a part of about `bytes_max` bytes, beginning at `*place`, and moves `*place` on. It is empty
// before the first part and after the last one. Parts may be merged one by one. Changes made
// between the calls may be in none of the parts.
void export_part(Replica& replica, int db, std::string_view name, int64_t unix_ms, size_t bytes_max,
                 std::string* place, FrameWriter* frame);

// Adds the state for a replica that already has everything up to `*place` (key_history.h), leaving
// that out if the history allows. Then sets `*place` to where the replica will be once it has
// merged the frame; to nothing for small keys. With an empty place everything is sent. With another
// place that the history does not reach, everything is sent only now and then, and never if that
// takes long; otherwise nothing is sent, and the place is postponed. False, with nothing sent:
// everything was due, but exceeds HistoryLimits::whole_bytes_max. If the replica has every write up
// to `since`, everything of a collection means only what came later.
[[nodiscard]] bool export_rest(Replica& replica, int db, std::string_view name, int64_t unix_ms,
                               HistoryPlace* place, FrameWriter* frame, Stamp since = 0);

// Whether the key is a collection that takes longer to copy than its writes take to arrive, and of
// which this node has all that has arrived. The slot is locked.
[[nodiscard]] bool is_worth_awaiting(Replica& replica, int db, std::string_view name);

// What export_part() and export_rest() need in memory of a paged value (types/shared/pages.h), for
// these places. All other exports need the whole value.
void add_part(Replica& replica, std::string_view place, Reach* reach);
void add_rest(Replica& replica, int64_t unix_ms, HistoryPlace place, Reach* reach);

// Adds the last flushes of this node's tokens in the database, if any. The state of a key does not
// include flushes, so a replica that missed one learns of it with the slot. A slot is locked.
void export_flushes(const Replica& replica, int db, FrameWriter* frame);

// The digest by which replicas compare a key: equal if the live state is equal, zero if there is
// none. The slot is locked.
[[nodiscard]] Digest key_version(Replica& replica, int db, std::string_view name);

// Called before the key's value leaves memory, so that key_version() does not need it.
void keep_version(Replica& replica, int db, std::string_view name);

// The version for a comparison with another replica. From then on a large key has a history, so
// that only the difference needs to be sent. With `tombstones`, the digest also covers the
// tombstones of removals, except those that a replica may already have dropped; that takes time in
// proportion to their number.
[[nodiscard]] Digest compared_version(Replica& replica, int db, std::string_view name,
                                      bool tombstones);

// A digest of the tombstones and counters of a collection, a long string or a key that is gone. It
// does not look at the value. Nothing for other keys: comparing all of their facts costs no more.
[[nodiscard]] std::optional<Digest> tombstones_version(Replica& replica, int db,
                                                       std::string_view name);

// What tombstones_version() has to visit; a counter counts as several. The slot is locked.
[[nodiscard]] size_t tombstones_to_visit(const KeyRecord& record);

// Calls visit(db, name) for each key with replicated state, live or not. The slot is locked.
template <class Visit>
void for_each_replicated_key(Replica& replica, SlotIndex index, Visit&& visit) {
  // Entries lie all over memory. So many fit into the processor's cache.
  constexpr uint32_t kPrefetchedMax = 4096;
  const EntryTable& table = replica.keyspace().slot(index).table;
  table.for_each([count = uint32_t{0}](uint64_t* word) mutable {
    __builtin_prefetch(EntryTable::node(*word));
    return ++count < kPrefetchedMax;
  });
  table.for_each([&](uint64_t* word) {
    const Entry* entry = EntryTable::node(*word);
    visit(entry->db(), entry->key());
    return true;
  });
  replica.slot(index).keys().for_each([&](uint64_t, uint64_t word) {
    if (!ReplicaSlot::is_gone(word)) return;
    const auto [db, name] = *ReplicaSlot::key_name(word);
    // The name lies in the key's record, which may move during the visit.
    visit(db, std::string(name));
  });
}

// The same keys as a list, for callers that change them; of one database, or with -1 of all. The
// slot is locked.
struct NamedKey {
  int db;
  std::string name;
};
[[nodiscard]] std::vector<NamedKey> replicated_keys(Replica& replica, SlotIndex index, int db);
// Those of them that have counters.
[[nodiscard]] std::vector<NamedKey> counting_keys(Replica& replica, SlotIndex index, int db);

}  // namespace dyno
