// SPDX-License-Identifier: Apache-2.0
//
// State by database, in groups of kFirstDatabaseCount. The first group is always there; each other
// one is made, as zeros, when it is first written, and stays. Any thread may find or make a group.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <memory>

#include "protocol/database.h"

namespace dyno {

[[nodiscard]] constexpr size_t place_in_group(int db) {
  return static_cast<size_t>(db) % kFirstDatabaseCount;
}

template <class Group>
class DatabaseGroups {
 public:
  // Null if nothing was written for the group of `db`.
  [[nodiscard]] const Group* find(int db) const {
    if (db < kFirstDatabaseCount) [[likely]]
      return &first_;
    const Further* further = further_.find();
    return further == nullptr ? nullptr : (*further)[index_of(db)].find();
  }
  [[nodiscard]] Group& of(int db) {
    if (db < kFirstDatabaseCount) [[likely]]
      return first_;
    return further_.get()[index_of(db)].get();
  }
  // One more than the last database that may have a group.
  [[nodiscard]] int end() const {
    return further_.find() == nullptr ? kFirstDatabaseCount : kDatabaseCount;
  }

 private:
  template <class T>
  class Lazy {
   public:
    ~Lazy() { delete made_.load(); }

    [[nodiscard]] T* find() const { return made_.load(std::memory_order_acquire); }
    [[nodiscard, gnu::noinline]] T& get() {
      T* known = find();
      if (known != nullptr) return *known;
      auto fresh = std::make_unique<T>();
      return made_.compare_exchange_strong(known, fresh.get()) ? *fresh.release() : *known;
    }

   private:
    std::atomic<T*> made_{nullptr};
  };
  using Further = std::array<Lazy<Group>, kDatabaseCount / kFirstDatabaseCount - 1>;

  [[nodiscard]] static size_t index_of(int db) {
    return static_cast<size_t>(db) / kFirstDatabaseCount - 1;
  }

  Group first_{};
  Lazy<Further> further_;
};

}  // namespace dyno
