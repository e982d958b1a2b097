// SPDX-License-Identifier: Apache-2.0
//
// An array that takes memory only for the pages in which an element has been made.
#pragma once

#include <array>
#include <cstddef>
#include <memory>

#include "engine/memory/containers.h"

namespace dyno::sketches {

template <class T>
class SparseArray {
 public:
  // Null if its page is missing.
  [[nodiscard]] const T* find(size_t index) const {
    if (index / kGroupSize >= groups_.size()) return nullptr;
    const Group& group = groups_[index / kGroupSize];
    const size_t page = index % kGroupSize / kPageSize;
    if (page >= group.size() || group[page] == nullptr) return nullptr;
    return &group[page]->elements[index % kPageSize];
  }

  // Elements never move.
  T& make(size_t index) {
    std::unique_ptr<Page>& page =
        reach(reach(groups_, index / kGroupSize), index % kGroupSize / kPageSize);
    if (page == nullptr) {
      page = std::make_unique<Page>();
      ++pages_;
    }
    return page->elements[index % kPageSize];
  }

  // Calls visit(index, element) for those of all pages, from `first` on, until it returns false.
  // Returns whether it never did.
  template <class Visit>
  bool for_each(size_t first, Visit&& visit) const {
    for (size_t index = first; index / kGroupSize < groups_.size();) {
      if (const T* element = find(index)) {
        if (!visit(index++, *element)) return false;
        continue;
      }
      const bool is_past = index % kGroupSize / kPageSize >= groups_[index / kGroupSize].size();
      const size_t step = is_past ? kGroupSize : kPageSize;
      index += step - index % step;
    }
    return true;
  }

  [[nodiscard]] size_t pages() const { return pages_; }
  [[nodiscard]] size_t memory_bytes() const {
    return pages_ * (sizeof(Page) + sizeof(void*)) + groups_.capacity() * sizeof(Group);
  }
  // Frees about that many pages, and at least one. Returns whether none is left.
  bool drop_some(size_t pages) {
    for (size_t dropped = 0; dropped <= pages && !groups_.empty(); groups_.pop_back()) {
      dropped += groups_.back().size();
    }
    return groups_.empty();
  }

 private:
  static constexpr size_t kPageSize = 16;
  static constexpr size_t kGroupSize = 512 * kPageSize;

  struct Page : memory::Counted {
    std::array<T, kPageSize> elements{};
  };
  using Group = memory::Vector<std::unique_ptr<Page>>;

  static auto& reach(auto& vector, size_t index) {
    if (index >= vector.size()) vector.resize(index + 1);
    return vector[index];
  }

  memory::Vector<Group> groups_;
  size_t pages_ = 0;
};

}  // namespace dyno::sketches
