// SPDX-License-Identifier: Apache-2.0
//
// Changes of records (record.h) in memory, until they become a checkpoint (checkpointer.h). Those
// of one record lie together. One that overrides the last takes its place, so a key that is set
// again and again takes no further memory. Records are linked by their slots, and sorted when they
// are needed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/disk/checkpoint/record.h"
#include "protocol/shared_bytes.h"

namespace dyno {

// Not thread-safe.
class WriteBuffer {
 public:
  struct Addition {
    RecordKey key;
    std::string_view bytes;
    bool replaces = false;
    Stamp set_stamp = 0;  // Not 0: it is a plain SET (plain_set.h) of that stamp.
    std::shared_ptr<const void> owner = {};  // Of `bytes`, which are then not copied if large.
  };
  // The views are of `owners`, so they outlast the buffer.
  struct Found {
    std::vector<Change> changes;
    std::vector<SharedBytes> owners;
  };

  void add(const Addition& addition) { add(addition, hash_of(addition.key)); }
  // Waits for memory once for many.
  void add_all(std::span<const Addition> additions);

  // The number of records.
  [[nodiscard]] size_t size() const { return records_.size(); }
  [[nodiscard]] size_t memory_bytes() const { return memory_bytes_; }

  // Calls visit(changes of one record), in the order of their keys, until it returns false. Returns
  // whether it reached the end.
  [[nodiscard]] bool for_each_record(
      const std::function<bool(std::span<const Change>)>& visit) const;
  // Append the changes of a slot, or those of one key. Those of a key are in their order.
  void find(SlotIndex slot, Found* found) const;
  void find(const RecordKey& key, Found* found) const;

 private:
  static constexpr uint32_t kNone = UINT32_MAX;
  static constexpr size_t kBucketsMin = size_t{1} << 12;

  struct Record {
    [[nodiscard]] std::string_view key() const { return {text.data(), key_bytes}; }

    // The key, and then each change: size:u32 and its bytes, or kNone and its place in large_.
    std::string text;
    Stamp set_stamp = 0;      // Of the last change,
    uint32_t last_bytes = 0;  // which takes so many of `text`.
    uint32_t key_bytes = 0;
    uint32_t hash = 0;
    uint32_t before_in_bucket = kNone;
    uint32_t before_in_slot = kNone;
    uint16_t index = 0;     // See index_of().
    bool replaces = false;  // The first change does.
  };

  [[nodiscard]] static uint32_t hash_of(const RecordKey& key);
  [[nodiscard]] static uint16_t index_of(SlotIndex slot);
  [[nodiscard]] size_t bucket_of(uint32_t hash) const { return hash & (buckets_.size() - 1); }
  [[nodiscard]] uint32_t place_of(const RecordKey& key, uint32_t hash) const;
  [[nodiscard]] Record& insert(const RecordKey& key, uint32_t hash, size_t room_bytes);
  void link_to_bucket(uint32_t place);
  void add(const Addition& addition, uint32_t hash);
  // `text` is the record's, or a copy of it.
  void read(const Record& record, std::string_view text, std::vector<Change>* changes,
            std::vector<SharedBytes>* owners) const;
  void copy(const Record& record, Found* found) const;

  std::deque<Record> records_;
  std::vector<SharedBytes> large_;
  size_t memory_bytes_ = 0;
  std::vector<uint32_t> last_in_slot_ = std::vector<uint32_t>(kSlotCount + 1, kNone);
  std::vector<uint32_t> buckets_ = std::vector<uint32_t>(kBucketsMin, kNone);
};

// Sorts the changes by their keys, and calls visit(changes of one key, in their former order) until
// it returns false. Returns whether it reached the end.
[[nodiscard]] bool for_each_key(std::span<Change> changes,
                                const std::function<bool(std::span<const Change>)>& visit);

}  // namespace dyno
