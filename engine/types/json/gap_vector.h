// SPDX-License-Identifier: Apache-2.0
//
// A vector whose free room stays where it was last changed. An insertion or removal costs its
// distance from the one before, so a run of them costs no more than one pass.
#pragma once

#include <algorithm>
#include <cstddef>

#include "engine/memory/containers.h"

namespace dyno::json {

template <class T>
class GapVector {
 public:
  [[nodiscard]] size_t size() const { return items_.size() - gap_size_; }
  [[nodiscard]] T operator[](size_t index) const {
    return items_[index < gap_ ? index : index + gap_size_];
  }
  // The number of items for which holds(item, index). REQUIRES: they come first.
  template <class Holds>
  [[nodiscard]] size_t count_while(const Holds& holds) const {
    size_t low = 0;
    for (size_t high = size(); low < high;) {
      const size_t middle = (low + high) / 2;
      holds((*this)[middle], middle) ? low = middle + 1 : high = middle;
    }
    return low;
  }

  void insert(size_t index, T item) {
    move_gap(index);
    if (gap_size_ == 0) {
      gap_size_ = items_.size() / 2 + 1;
      items_.reserve(items_.size() + gap_size_);
      items_.insert(items_.begin() + static_cast<ptrdiff_t>(gap_), gap_size_, T());
    }
    items_[gap_++] = item;
    --gap_size_;
  }
  void erase(size_t index) {
    move_gap(index);
    ++gap_size_;
  }
  void clear() {
    gap_ = 0;
    gap_size_ = items_.size();
  }

 private:
  void move_gap(size_t index) {
    T* const all = items_.data();
    if (gap_size_ != 0 && index < gap_)
      std::copy_backward(all + index, all + gap_, all + gap_ + gap_size_);
    if (gap_size_ != 0 && index > gap_)
      std::copy(all + gap_ + gap_size_, all + index + gap_size_, all + gap_);
    gap_ = index;
  }

  memory::Vector<T> items_;
  size_t gap_ = 0;
  size_t gap_size_ = 0;
};

}  // namespace dyno::json
