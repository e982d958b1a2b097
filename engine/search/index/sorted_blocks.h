// SPDX-License-Identifier: Apache-2.0
//
// An ordered set of small items in blocks: posting lists, and the numbers of a field.
#pragma once

#include <algorithm>
#include <cstddef>

#include "engine/memory/containers.h"

namespace dyno::search {

template <class Item>
class SortedBlocks {
 public:
  [[nodiscard]] size_t size() const { return size_; }

  // Does nothing if an equivalent item is there.
  void insert(const Item& item) {
    if (blocks_.empty() || blocks_.back().back() < item) {
      if (blocks_.empty() || blocks_.back().size() == kBlockMax) blocks_.emplace_back();
      blocks_.back().push_back(item);
      ++size_;
      return;
    }
    size_t at = block_of(item);
    if (blocks_[at].size() == kBlockMax) {
      Block upper(blocks_[at].begin() + kBlockMax / 2, blocks_[at].end());
      blocks_[at].resize(kBlockMax / 2);
      blocks_.insert(blocks_.begin() + static_cast<ptrdiff_t>(at) + 1, std::move(upper));
      at = block_of(item);
    }
    const auto place = std::lower_bound(blocks_[at].begin(), blocks_[at].end(), item);
    if (place != blocks_[at].end() && !(item < *place)) return;
    blocks_[at].insert(place, item);
    ++size_;
  }

  void erase(const Item& item) {
    const size_t at = block_of(item);
    if (at == blocks_.size()) return;
    Block& block = blocks_[at];
    const auto place = std::lower_bound(block.begin(), block.end(), item);
    if (item < *place) return;
    block.erase(place);
    --size_;
    if (block.empty()) {
      blocks_.erase(blocks_.begin() + static_cast<ptrdiff_t>(at));
    } else if (block.size() < block.capacity() / 4) {
      block.shrink_to_fit();
    }
  }

  // Visits the items from `first` to `last`, both included.
  template <class Visit>
  void for_each(const Item& first, const Item& last, const Visit& visit) const {
    for (size_t at = block_of(first); at < blocks_.size(); ++at) {
      const Block& block = blocks_[at];
      auto item = std::lower_bound(block.begin(), block.end(), first);
      for (; item != block.end(); ++item) {
        if (last < *item) return;
        visit(*item);
      }
    }
  }

  // About how many those are; 0 only if there are none.
  [[nodiscard]] size_t estimate(const Item& first, const Item& last) const {
    const size_t low = block_of(first);
    const size_t high = block_of(last);
    if (high > low + 1) return (high - low) * size_ / blocks_.size();
    size_t count = 0;
    for_each(first, last, [&](const Item&) { ++count; });
    return count;
  }

 private:
  using Block = memory::Vector<Item>;
  static constexpr size_t kBlockMax = 256;

  // The first whose last item is not less.
  [[nodiscard]] size_t block_of(const Item& item) const {
    const auto is_before = [&](const Block& block) { return block.back() < item; };
    return static_cast<size_t>(std::ranges::partition_point(blocks_, is_before) - blocks_.begin());
  }

  memory::Vector<Block> blocks_;  // None is empty.
  size_t size_ = 0;
};

}  // namespace dyno::search
