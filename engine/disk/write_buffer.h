// SPDX-License-Identifier: Apache-2.0
//
// Changes of records (record.h) in memory, until they become a file (rocks_journal.h). They stay as
// they came, and each is linked to the one before it in its slot. So adding one compares no keys,
// and a slot's few dozen are sorted when they are needed. A second link, by the hash of the key,
// finds the changes of one key where a hash tag has put very many into a slot.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/disk/record.h"

namespace dyno {

// Not thread-safe. The views of the changes that it returns are valid as long as it exists.
class WriteBuffer {
 public:
  // False if the changes are malformed; those before the first such one are added.
  [[nodiscard]] bool add(std::string changes);

  [[nodiscard]] size_t size() const { return links_.size(); }
  [[nodiscard]] bool empty() const { return links_.empty(); }
  [[nodiscard]] size_t memory_bytes() const { return text_bytes_ + size() * sizeof(Link); }

  // Calls visit(changes of a slot) for each slot that has any, in the order of their records, until
  // it returns false. Returns whether it reached the end. `later` count as if they had been added.
  [[nodiscard]] bool for_each_slot(std::vector<Change> later,
                                   const std::function<bool(std::span<Change>)>& visit) const;
  // Append the changes of a slot, or those of one key. All are in the order of their arrival.
  void find(SlotIndex slot, std::vector<Change>* changes) const;
  void find(std::string_view key, std::vector<Change>* changes) const;

 private:
  static constexpr uint32_t kNone = UINT32_MAX;
  static constexpr size_t kBuckets = size_t{1} << 15;

  struct Link {
    [[nodiscard]] const char* change() const { return reinterpret_cast<const char*>(address); }

    uintptr_t address : 48;  // As in table.h.
    uintptr_t index : 16;    // See index_of().
    uint32_t before;
    uint32_t before_in_bucket;
  };

  [[nodiscard]] static size_t bucket_of(std::string_view key);
  [[nodiscard]] static uint16_t index_of(SlotIndex slot) {
    return std::min<uint16_t>(slot, kSlotCount);
  }
  [[nodiscard]] static uint16_t index_of_change(const Change& change) {
    return index_of(RecordKey::read(change.key).slot);
  }

  std::deque<std::string> texts_;
  size_t text_bytes_ = 0;
  std::deque<Link> links_;
  std::vector<uint32_t> last_ = std::vector<uint32_t>(kSlotCount + 1, kNone);  // By index_of().
  std::vector<uint32_t> last_in_bucket_ = std::vector<uint32_t>(kBuckets, kNone);
};

// Changes of one key keep their order.
void sort_by_key(std::span<Change> changes);

// Sorts the changes by their keys, and calls visit(changes of one key, in their former order) until
// it returns false. Returns whether it reached the end.
template <class Visit>
[[nodiscard]] bool for_each_key(std::span<Change> changes, Visit&& visit) {
  sort_by_key(changes);
  for (auto first = changes.begin(), end = first; first != changes.end(); first = end) {
    while (end != changes.end() && end->key == first->key) ++end;
    if (!visit(std::span<const Change>(first, end))) return false;
  }
  return true;
}

}  // namespace dyno
