// SPDX-License-Identifier: Apache-2.0
//
// The elements of a key that this node has lately received news of, in that order. A replica that
// has all of the key's state up to some place in the history is sent only the present state of the
// elements after it, not the whole key.
//
// It also remembers the key's past versions. Replicas of a key that is constantly written never
// have the same version at the same moment, but one has now what the other had a moment ago.
//
// Only present state is ever sent, never a fact as it arrived: the tombstone of its removal may
// have been dropped. For a large string, that is the patches that led to its present value.
//
// Kept for large keys that replicas compare with each other, as quorum reads do. Guarded by the
// slot's lock. Two things always hold: all news of an element that is not in the history came
// before the place forgotten_; and the node has all the state that had() says, since the history
// ends when the node loses part of the key.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "engine/base/limits.h"
#include "engine/keyspace/name_hash.h"
#include "engine/replica/delta/delta.h"
#include "engine/replica/record/slot_digest.h"
#include "protocol/history_place.h"

namespace dyno {

// The limits of one node. Only tests change them.
struct HistoryLimits {
  // Keys below these are always sent whole. Tombstones count like elements.
  size_t elements_least = 128;
  size_t collection_bytes_least = size_t{64} << 10;
  size_t string_bytes_least = 4096;
  // Larger keys are never sent whole to a node that can wait for the difference.
  size_t elements_at_once = 4096;
  size_t string_bytes_at_once = size_t{64} << 10;
  // Of larger collections, a node that lags rather waits for the writes than fetches everything.
  size_t elements_copied = 16'384;
  size_t bytes_copied = size_t{4} << 20;
  // Larger collections are left to repair, which sends them in parts. Writing one at once would
  // stop its thread for seconds, and the other node would have given up by then.
  size_t whole_bytes_max = size_t{512} << 20;
  // The room to which a large key's history may grow. Tombstones decide that of others: see
  // key_export.cc.
  size_t bytes_max = size_t{512} << 10;
  // Or a sixteenth of the node's memory, if that is less.
  size_t total_bytes_max = size_t{64} << 20;

  [[nodiscard]] size_t first_bytes() const { return std::max<size_t>(bytes_max / 128, 1); }
};

// What a key would cost without a history, as the eighths of total_bytes_max up to which it may
// grow; one eighth more is for those that begin. So many keys of one kind leave room for costlier
// ones. kLong and kHuge are beyond the limits "at once" and "copied".
enum class HistoryNeed : uint8_t { kShort = 4, kLong = 6, kHuge = 7 };

// What all histories of a node have taken. Thread-safe; threads may exceed the limit by one step
// each.
struct HistoryRoom {
  const HistoryLimits& limits;
  const Limits& node_limits;
  std::atomic<int> count{0};
  std::atomic<size_t> bytes{0};

  [[nodiscard]] bool may_begin(HistoryNeed need) const {
    return has(limits.first_bytes(), static_cast<size_t>(need) + 1);
  }
  [[nodiscard]] bool has(size_t more_bytes, size_t eighths) const;
};

class KeyHistory {
 public:
  // A field, a member, a list item's identity, or a patch of a string.
  struct Element {
    enum class Kind : uint8_t { kNamed, kItem, kPatch };
    Kind kind = Kind::kNamed;
    ItemId item;
    uint32_t count = 1;  // Number of items that were removed together, from `item` on.
    std::string name;    // For a patch, the frame that holds it and nothing else.
  };

  // About what an element with a short name takes.
  static constexpr size_t kElementBytes = 256;

  // It takes HistoryLimits::first_bytes() of the room, and more only as it fills.
  KeyHistory(uint64_t id, HistoryRoom& room);
  ~KeyHistory();
  KeyHistory(const KeyHistory&) = delete;
  KeyHistory& operator=(const KeyHistory&) = delete;

  // The history may grow to so many bytes, or to what was allowed before.
  void allow(size_t bytes, HistoryNeed need) {
    allowed_bytes_ = std::max(allowed_bytes_, bytes);
    need_ = need;
  }

  void add(const Fact& fact);
  void add_all(const std::vector<Fact>& facts);
  [[nodiscard]] HistoryPlace end() const { return {id_, next_}; }
  // A new end, which no earlier answer has reached. Deletions and deadlines of the whole key have
  // no place, so such an answer may lack them although the end has not moved.
  [[nodiscard]] HistoryPlace advance() { return {id_, ++next_}; }
  // Whether the key has a deadline. Removing one restores an earlier version without a tombstone,
  // so from then on a node with such a version may be ahead.
  void set_timed(bool is_timed) {
    if (!std::exchange(is_timed_, is_timed) && is_timed) versions_.clear();
  }
  // The key has this version, which covers its tombstones.
  void add_version(Digest version);
  // Summing tombstones may take long, so versions that have some are added only for a while after
  // a node has found no place. take_wanted() counts one such version off.
  void want_versions() { wanted_ = versions_max(); }
  [[nodiscard]] bool take_wanted() { return wanted_ != 0 && wanted_-- != 0; }
  // The place where the key lately had this version; an empty place if it did not. A node with this
  // version has everything from before that place.
  [[nodiscard]] HistoryPlace place_of(Digest version) const;
  // Whether the history has all news that came after `place`.
  [[nodiscard]] bool reaches_back_to(HistoryPlace place) const {
    return place.history == id_ && place.next > forgotten_ && place.next <= next_;
  }
  template <class Visit>
  void for_each(uint64_t begin, Visit&& visit) const {
    for (auto at = touched_.lower_bound(begin); at != touched_.end(); ++at) visit(at->second);
  }

  // The place in another node's history up to which this node has received its state of the key.
  [[nodiscard]] HistoryPlace had(uint16_t node) const {
    auto found = had_.find(node);
    return found == had_.end() ? HistoryPlace{} : found->second;
  }
  void set_had(uint16_t node, HistoryPlace place) { had_[node] = place; }

  // Whether the whole key may be sent now to a node that could ask again and get only the
  // difference. Limits the rate: otherwise thousands of simultaneous requests would all be answered
  // with the whole key.
  [[nodiscard]] bool may_tell_all(int64_t now_ms);

  // Whether the history was used since the last call. If the key has not changed since then, the
  // history forgets all but its end, and gives its room back.
  [[nodiscard]] bool take_used();
  void set_used() { is_used_ = true; }

 private:
  // Identifies an element, even if the key's type changes.
  [[nodiscard]] static std::string key_of(const Element& element);
  struct Touched : Element {
    std::vector<uint64_t> facts;  // identity_of() its latest facts, the last one at the end.

    [[nodiscard]] size_t bytes() const;
  };
  [[nodiscard]] size_t versions_max() const;
  [[nodiscard]] bool grow();
  void forget_oldest();
  void forget_all();
  // The string was set at the stamp, so patches of the former one are useless.
  void begin_anew(Stamp stamp);

  struct PastVersion {
    Digest version;
    uint64_t next;
  };

  const uint64_t id_;
  HistoryRoom& room_;
  size_t bytes_max_;  // What it has taken of the room.
  size_t allowed_bytes_ = 0;
  HistoryNeed need_ = HistoryNeed::kShort;
  std::map<uint64_t, Touched> touched_;                         // By place.
  std::unordered_map<std::string, uint64_t, NameHash> places_;  // By key_of().
  uint64_t next_ = 1;
  uint64_t forgotten_ = 0;
  uint64_t looked_next_ = 0;  // next_ at the last take_used().
  size_t bytes_ = 0;
  Stamp whole_ = 0;                   // When the string was last set.
  std::deque<PastVersion> versions_;  // In order, the latest at the end.
  size_t wanted_ = 0;
  std::map<uint16_t, HistoryPlace> had_;
  int64_t told_all_ms_ = 0;
  bool is_timed_ = false;
  bool is_used_ = true;
};

}  // namespace dyno
