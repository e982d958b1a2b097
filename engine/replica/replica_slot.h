// SPDX-License-Identifier: Apache-2.0
//
// The replicated state of one slot: the records of its keys and its digest. Guarded by the slot's
// lock.
//
//   word of a key := that of an InlineRecord                its low byte, the rack, is not 0
//                  | address of a KeyRecord << 8            addresses are even
//                  | (offset of a BriefRecord | 1) << 8     see memory::offset_of()
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdint>
#include <iterator>
#include <map>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/memory/memory.h"
#include "engine/memory/span.h"
#include "engine/replica/delta/flush_map.h"
#include "engine/replica/key_history.h"
#include "engine/replica/record/brief_record.h"
#include "engine/replica/record/inline_record.h"
#include "engine/replica/record/key_record.h"
#include "engine/replica/record/slot_digest.h"
#include "engine/replica/record/stamp_map.h"
#include "protocol/token.h"

namespace dyno {

class ReplicaSlot {
 public:
  static constexpr uint64_t kBriefMark = 1U << 8;

  ReplicaSlot() = default;
  ~ReplicaSlot() { clear(); }
  ReplicaSlot(const ReplicaSlot&) = delete;
  ReplicaSlot& operator=(const ReplicaSlot&) = delete;

  [[nodiscard]] static bool is_inline(uint64_t word) { return (word & 0xff) != 0; }
  [[nodiscard]] static bool is_brief(uint64_t word) { return (word & 0x1ff) == kBriefMark; }
  [[nodiscard]] static bool is_record(uint64_t word) { return word != 0 && (word & 0x1ff) == 0; }
  [[nodiscard]] static KeyRecord* record(uint64_t word) {
    return reinterpret_cast<KeyRecord*>(word >> 8);
  }
  [[nodiscard]] static BriefRecord* brief(uint64_t word) {
    return static_cast<BriefRecord*>(memory::object_at((word ^ kBriefMark) >> 8));
  }
  [[nodiscard]] static uint64_t word(const KeyRecord* record) {
    return static_cast<uint64_t>(reinterpret_cast<uintptr_t>(record)) << 8;
  }
  [[nodiscard]] static uint64_t word(const BriefRecord* brief) {
    return memory::offset_of(brief) << 8 | kBriefMark;
  }

  // The latest stamp that the word holds.
  [[nodiscard]] static Stamp latest(uint64_t word) {
    if (is_inline(word)) return InlineRecord{word}.latest();
    return is_brief(word) ? brief(word)->latest() : record(word)->latest;
  }
  [[nodiscard]] static bool has_counters(const InlineRecord& row) {
    const uint64_t word = row.word;
    if (is_inline(word)) return row.is_counter();
    if (is_brief(word)) return brief(word)->has_counters();
    return is_record(word) && record(word)->counters != nullptr;
  }

  // The key does not exist: the word is a tombstone of it.
  [[nodiscard]] static bool is_gone(uint64_t word) {
    return is_record(word) ? !record(word)->is_live : is_brief(word) && brief(word)->is_gone();
  }
  [[nodiscard]] static bool awaits_collection(uint64_t word) {
    if (is_record(word)) return record(word)->awaits_collection;
    return is_brief(word) && brief(word)->awaits_collection();
  }
  // The key's name, which only words that may keep tombstones have. Valid as long as the word.
  struct KeyName {
    int db;
    std::string_view name;
  };
  [[nodiscard]] static std::optional<KeyName> key_name(uint64_t word) {
    if (is_record(word)) return KeyName{record(word)->db, record(word)->name};
    if (!is_brief(word) || !brief(word)->awaits_collection()) return std::nullopt;
    return KeyName{brief(word)->db(), brief(word)->name()};
  }

  // What a record keeps of a key that is gone, and of elements that are.
  struct Tombstone {
    int64_t bytes = 0;       // If the key is gone, including its place in the map.
    int64_t heap_bytes = 0;  // At least so many of them are outside of memory.h.
    bool is_gone = false;    // The key itself.
    bool is_evicted = false;
    bool is_bare = false;  // The key has no other state.
  };
  [[nodiscard]] static Tombstone tombstone(uint64_t word) {
    // Its row, its hash in `awaiting`, and the spare room of both. Rather too much: what is missing
    // here is made up for by evicting further keys.
    constexpr int64_t kPlaceBytes = 32;
    if (is_record(word)) {
      const KeyRecord& full = *record(word);
      if (full.is_live) return {.bytes = full.tombstone_bytes()};
      return {.bytes = full.estimated_bytes() + kPlaceBytes + full.tombstone_bytes(),
              .heap_bytes = static_cast<int64_t>(sizeof(KeyRecord) + full.name.size()),
              .is_gone = true};
    }
    if (!is_brief(word)) return {};
    if (!brief(word)->is_gone()) return {.bytes = brief(word)->shelved_bytes()};
    return {.bytes = static_cast<int64_t>(memory::usable_bytes(brief(word))) + kPlaceBytes,
            .is_gone = true,
            .is_evicted = brief(word)->has_evictions(),
            .is_bare = !brief(word)->has_counters()};
  }

  [[nodiscard]] uint64_t find(uint64_t key_hash) const { return keys_.find(key_hash); }
  // Null unless the key has a brief record.
  [[nodiscard]] BriefRecord* find_brief(uint64_t key_hash) const {
    const uint64_t word = find(key_hash);
    return is_brief(word) ? brief(word) : nullptr;
  }
  // The notes are 0 unless the word is inline.
  [[nodiscard]] InlineRecord find_with_notes(uint64_t key_hash) const {
    InlineRecord found;
    found.word = keys_.find(key_hash, &found.notes);
    return found;
  }
  void set(uint64_t key_hash, uint64_t word, const KeyMap::Notes& notes = {}) {
    keys_.set(key_hash, word, notes);
  }
  void erase(uint64_t key_hash) { keys_.erase(key_hash); }
  [[nodiscard]] const KeyMap& keys() const { return keys_; }
  // Looks at every key.
  [[nodiscard]] bool has_counters() const {
    return keys_.has_any([](uint64_t word, const KeyMap::Notes& notes) {
      return has_counters({word, notes});
    });
  }
  [[nodiscard]] bool is_all_before(Stamp stamp) const {
    return !keys_.has_any([&](uint64_t word, const auto&) { return latest(word) >= stamp; });
  }
  // Whether it concerns all records. Inline ones don't count: only keys that exist have them.
  [[nodiscard]] bool is_only_of(const Flush& flush) const {
    return !keys_.has_any([&](uint64_t word, const auto&) {
      if (is_brief(word)) return !flush.concerns(brief(word)->db());
      return is_record(word) && !flush.concerns(record(word)->db);
    });
  }
  // The key has begun to await collection. One that is written and removed by turns does so each
  // time, and nothing is collected while a node is away.
  void await(uint64_t key_hash) {
    constexpr size_t kRepeatsMin = 8;
    if (awaiting.size() >= 2 * keys_.size() + kRepeatsMin) {
      std::erase_if(awaiting, [this](uint64_t each) { return !key_name(find(each)); });
      drop_repeats(&awaiting);
      begin_round();
    }
    awaiting.push_back(key_hash);
  }
  // All of `awaiting` is to be visited; each key once, unless they are too many to sort.
  void begin_round() {
    constexpr size_t kSortedMax = 65'536;
    if (awaiting.size() <= kSortedMax) drop_repeats(&awaiting);
    unvisited = awaiting.size();
  }
  static void drop_repeats(std::vector<uint64_t>* hashes) {
    std::ranges::sort(*hashes);
    hashes->erase(std::unique(hashes->begin(), hashes->end()), hashes->end());
  }
  // Takes all words out. Some may be set again before forget_taken().
  [[nodiscard]] KeyMap take_keys() { return std::exchange(keys_, KeyMap()); }
  // Drops what else the slot has of keys without a word.
  void forget_taken() {
    std::erase_if(awaiting, [this](uint64_t key_hash) { return find(key_hash) == 0; });
    if (histories_ == nullptr) return;
    std::erase_if(*histories_, [this](const auto& each) { return find(each.first) == 0; });
  }

  // Null if there is none.
  [[nodiscard]] KeyHistory* history(uint64_t key_hash) const {
    if (histories_ == nullptr) return nullptr;
    auto found = histories_->find(key_hash);
    return found == histories_->end() ? nullptr : &found->second;
  }
  KeyHistory& begin_history(uint64_t key_hash, uint64_t id, HistoryRoom& room) {
    if (histories_ == nullptr) histories_ = std::make_unique<Histories>();
    return histories_->try_emplace(key_hash, id, room).first->second;
  }
  void end_history(uint64_t key_hash) {
    if (histories_ != nullptr) histories_->erase(key_hash);
  }
  // Ends the histories that were not used since the last call.
  void end_idle_histories() {
    if (histories_ == nullptr) return;
    for (auto at = histories_->begin(); at != histories_->end();) {
      at = at->second.take_used() ? std::next(at) : histories_->erase(at);
    }
    if (histories_->empty()) histories_.reset();
  }

  // Moves the records of about 60 keys out of thin spans (memory.h), from a cursor that begins and
  // ends as 0. Adds the hashes of those that have large parts to `large`: these are left to the
  // caller.
  [[nodiscard]] uint32_t leave_thin_spans(uint32_t cursor, std::vector<uint64_t>* large) {
    return keys_.leave_thin_spans(cursor, [&](uint64_t key_hash, uint64_t word) {
      if (is_brief(word)) word = ReplicaSlot::word(BriefRecord::leave_thin_spans(brief(word)));
      if (large_parts(word) != RecordParts{}) large->push_back(key_hash);
      return word;
    });
  }
  [[nodiscard]] static RecordParts large_parts(uint64_t word) {
    if (is_record(word)) return RecordParts::of(*record(word));
    return is_brief(word) ? brief(word)->large_parts() : RecordParts{};
  }

  // Forgets everything.
  void clear() {
    keys_.for_each([](uint64_t, uint64_t word) {
      if (is_record(word)) delete record(word);
      if (is_brief(word)) BriefRecord::release(brief(word));
    });
    keys_ = KeyMap();
    histories_.reset();
    digest = {};
    awaiting.clear();
  }

  // Prefetches what every write reads: the cache line from `digest` on. Needs no lock.
  [[gnu::always_inline]] void prefetch() const { __builtin_prefetch(&digest); }
  // The next step, for a key: what the map points to.
  [[gnu::always_inline]] void prefetch(uint64_t key_hash) const { keys_.prefetch(key_hash); }

  // Hashes of the keys whose records hold tombstones; also of some that did, and some repeatedly.
  std::vector<uint64_t> awaiting;
  size_t unvisited = 0;     // So many of the first ones are left of a round of Replica::collect().
  Stamp round_horizon = 0;  // When the last round ended.
  alignas(64) Digest digest;
  // Whether the slot's data has stamps. False on a node that was standalone, until adopt().
  bool is_adopted = true;
  // Data was dropped that others have: it was unreadable, or the extension of its deadline came
  // late. That the slot's writes have arrived then no longer shows that they are here. Never reset,
  // since nothing tells when all of it is back.
  bool has_lost_writes = false;
  bool may_have_counters = false;  // It spares a flush has_counters().

 private:
  using Histories = std::map<uint64_t, KeyHistory>;

  KeyMap keys_;
  std::unique_ptr<Histories> histories_;  // By the hash of the key.
};

}  // namespace dyno
