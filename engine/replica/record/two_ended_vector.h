// SPDX-License-Identifier: Apache-2.0
//
// A vector with spare room at the front, too: inserting or erasing moves the elements of the nearer
// end. Unlike a std::deque, an empty one allocates nothing, and a short one little.
#pragma once

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

namespace dyno {

// Not thread-safe. Every change invalidates pointers to elements.
template <class T>
class TwoEndedVector {
 public:
  TwoEndedVector() = default;
  TwoEndedVector(TwoEndedVector&& other) noexcept { *this = std::move(other); }
  TwoEndedVector& operator=(TwoEndedVector&& other) noexcept {
    all_ = std::exchange(other.all_, {});
    spare_ = std::exchange(other.spare_, 0);
    return *this;
  }

  [[nodiscard]] size_t size() const { return all_.size() - spare_; }
  [[nodiscard]] size_t capacity() const { return all_.capacity(); }
  [[nodiscard]] T& operator[](size_t i) { return all_[spare_ + i]; }
  [[nodiscard]] const T& operator[](size_t i) const { return all_[spare_ + i]; }
  [[nodiscard]] const T* begin() const { return all_.data() + spare_; }
  [[nodiscard]] const T* end() const { return all_.data() + all_.size(); }
  [[nodiscard]] const T& back() const { return all_.back(); }

  void insert(size_t i, T element) {
    if (i * 2 >= size()) {
      all_.insert(at(i), std::move(element));
      return;
    }
    if (spare_ == 0) reallocate(size() / 2 + 1);
    --spare_;
    *std::move(at(1), at(i + 1), at(0)) = std::move(element);
  }
  void erase(size_t i) {
    if (i * 2 + 1 >= size()) {
      all_.erase(at(i));
      return;
    }
    std::move_backward(at(0), at(i), at(i + 1));
    all_[spare_++] = T();
    if (spare_ > size()) reallocate(0);
  }

 private:
  [[nodiscard]] auto at(size_t i) { return all_.begin() + static_cast<ptrdiff_t>(spare_ + i); }
  void reallocate(size_t spare) {
    std::vector<T> all(spare + size());
    std::move_backward(at(0), all_.end(), all.end());
    all_ = std::move(all);
    spare_ = spare;
  }

  std::vector<T> all_;
  size_t spare_ = 0;  // Unused elements at the front.
};

}  // namespace dyno
