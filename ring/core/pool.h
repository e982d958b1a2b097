// SPDX-License-Identifier: Apache-2.0
//
// Objects by id, for what comes and goes a hundred thousand times a second. An id is reused only
// after 2^36 others. An object stays in its place until it is erased. Erasing resets the object
// and keeps it as a spare, so that its buffers are reused: T::reset() restores the initial state
// except for the buffers' capacity, which it limits. Only the latest kSparesMax are kept, so that a
// burst does not hold its memory for good. Ids are stored apart from the objects, so that looking
// up an erased one touches no object.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <utility>
#include <vector>

#include "protocol/check.h"

namespace dyno {

// For T::reset(): empties vectors, and keeps the memory of the small ones.
template <class... Vectors>
void clear_for_reuse(Vectors&... vectors) {
  constexpr size_t kKept = 64;
  (vectors.clear(), ...);
  ((vectors.capacity() > kKept ? vectors.shrink_to_fit() : void()), ...);
}

template <class T>
class Pool {
 public:
  static constexpr size_t kSparesMax = 1024;

  // Adds an object and returns its id, which is never 0 and leaves the four highest bits free.
  uint64_t add() {
    if (free_.empty()) {
      DYNO_CHECK(ids_.size() < kPlaces);
      free_.push_back(ids_.size());
      ids_.push_back(0);
      objects_.emplace_back();
    }
    size_t place = free_.back();
    free_.pop_back();
    if (spares_.empty()) spares_.push_back(std::make_unique<T>());
    objects_[place] = std::move(spares_.back());
    spares_.pop_back();
    ++size_;
    count_ = count_ % kCountMax + 1;
    return ids_[place] = count_ * kPlaces + place;
  }

  // Null if it was erased.
  [[nodiscard]] T* find(uint64_t id) {
    return contains(id) ? objects_[id % kPlaces].get() : nullptr;
  }
  [[nodiscard]] const T* find(uint64_t id) const {
    return contains(id) ? objects_[id % kPlaces].get() : nullptr;
  }
  [[nodiscard]] bool contains(uint64_t id) const {
    size_t place = id % kPlaces;
    return id != 0 && place < ids_.size() && ids_[place] == id;
  }

  void erase(uint64_t id) {
    size_t place = id % kPlaces;
    DYNO_CHECK(contains(id));
    ids_[place] = 0;
    objects_[place]->reset();
    spares_.push_back(std::move(objects_[place]));
    if (spares_.size() > kSparesMax) spares_.pop_front();
    free_.push_back(place);
    if (--size_ == 0 && ids_.size() > kSparesMax) forget_places();
  }

  [[nodiscard]] size_t size() const { return size_; }
  // Calls visit(id, object). The order depends only on what was added and erased.
  void each(auto visit) const {
    for (size_t place = 0; place < ids_.size(); ++place) {
      if (ids_[place] != 0) visit(ids_[place], std::as_const(*objects_[place]));
    }
  }

 private:
  static constexpr uint64_t kPlaces = uint64_t{1} << 24;
  static constexpr uint64_t kCountMax = (uint64_t{1} << 36) - 1;

  void forget_places() {
    (void)std::exchange(ids_, {});
    (void)std::exchange(objects_, {});
    (void)std::exchange(free_, {});
  }

  std::vector<uint64_t> ids_;                // By place; 0: free.
  std::vector<std::unique_ptr<T>> objects_;  // Likewise.
  std::deque<std::unique_ptr<T>> spares_;
  std::vector<size_t> free_;
  size_t size_ = 0;
  uint64_t count_ = 0;
};

}  // namespace dyno
