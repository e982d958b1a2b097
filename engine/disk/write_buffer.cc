// SPDX-License-Identifier: Apache-2.0
#include "engine/disk/write_buffer.h"

#include <numeric>
#include <optional>
#include <utility>

#include "engine/base/prefetch.h"
#include "engine/keyspace/name_hash.h"

namespace dyno {
namespace {

[[gnu::always_inline]] inline void prefetch_change(const char* change) {
  prefetch_lines(change, 3);
}

}  // namespace

size_t WriteBuffer::bucket_of(std::string_view key) {
  return NameHash()(key) % kBuckets;
}

bool WriteBuffer::add(std::string changes) {
  changes.shrink_to_fit();
  text_bytes_ += sizeof(std::string) + changes.size();
  std::string_view rest = texts_.emplace_back(std::move(changes));
  while (!rest.empty()) {
    const char* const first = rest.data();
    const std::optional<Change> change = Change::take(&rest);
    if (!change) return false;
    const uint16_t index = index_of_change(*change);
    uint32_t& in_bucket = last_in_bucket_[bucket_of(change->key)];
    links_.push_back({reinterpret_cast<uintptr_t>(first), index, last_[index], in_bucket});
    last_[index] = in_bucket = static_cast<uint32_t>(links_.size() - 1);
  }
  return true;
}

// Following the links would wait for memory at every step. This is a counting sort.
bool WriteBuffer::for_each_slot(std::vector<Change> later,
                                const std::function<bool(std::span<Change>)>& visit) const {
  constexpr size_t kAhead = 16;
  std::vector<uint32_t> ends(kSlotCount + 1);
  for (const Link& link : links_) ++ends[link.index];
  std::exclusive_scan(ends.begin(), ends.end(), ends.begin(), 0U);
  std::vector<const char*> sorted(size() + kAhead);
  for (const Link& link : links_) sorted[ends[link.index]++] = link.change();
  std::vector<Change> changes;
  std::ranges::stable_sort(later, {}, index_of_change);
  auto next = later.begin();
  size_t at = 0;
  for (size_t index = 0; index < ends.size(); ++index) {
    for (changes.clear(); at < ends[index]; ++at) {
      prefetch_change(sorted[at + kAhead]);
      changes.push_back(Change::at(sorted[at]));
    }
    while (next != later.end() && index_of_change(*next) == index) changes.push_back(*next++);
    if (!changes.empty() && !visit(changes)) return false;
  }
  return true;
}

void WriteBuffer::find(SlotIndex slot, std::vector<Change>* changes) const {
  // They lie far apart, so all are fetched before the first is read.
  size_t count = 0;
  for (uint32_t at = last_[index_of(slot)]; at != kNone; at = links_[at].before, ++count) {
    prefetch_change(links_[at].change());
  }
  changes->resize(changes->size() + count);
  auto place = changes->end();
  for (uint32_t at = last_[index_of(slot)]; at != kNone; at = links_[at].before) {
    *--place = Change::at(links_[at].change());
  }
}

void WriteBuffer::find(std::string_view key, std::vector<Change>* changes) const {
  const auto others = static_cast<ptrdiff_t>(changes->size());
  const uint32_t last = last_in_bucket_[bucket_of(key)];
  for (uint32_t at = last; at != kNone; at = links_[at].before_in_bucket) {
    const Change change = Change::at(links_[at].change());
    if (change.key == key) changes->push_back(change);
  }
  std::reverse(changes->begin() + others, changes->end());
}

void sort_by_key(std::span<Change> changes) {
  // stable_sort() allocates, which takes longer than sorting the usual few.
  constexpr size_t kFew = 32;
  if (changes.size() > kFew) {
    std::ranges::stable_sort(changes, {}, &Change::key);
    return;
  }
  for (auto next = changes.begin(); next != changes.end(); ++next) {
    const Change change = *next;
    const auto place =
        std::ranges::upper_bound(changes.begin(), next, change.key, {}, &Change::key);
    std::move_backward(place, next, next + 1);
    *place = change;
  }
}

}  // namespace dyno
