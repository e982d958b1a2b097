// SPDX-License-Identifier: Apache-2.0
//
// A pointer that may be set while other threads read it, such as that to the ring of a single node
// which founds one. Whoever sees it also sees what was done before it was set.
#pragma once

#include <atomic>

namespace dyno {

template <class T>
class LatePointer {
 public:
  LatePointer(T* pointer = nullptr) : pointer_(pointer) {}  // NOLINT: it stands for a pointer.
  LatePointer(const LatePointer& other) : pointer_(other.pointer_.load()) {}
  LatePointer& operator=(const LatePointer&) = delete;

  void set(T* pointer) { pointer_.store(pointer, std::memory_order_release); }
  operator T*() const { return pointer_.load(std::memory_order_acquire); }  // NOLINT: likewise.
  T* operator->() const { return *this; }

 private:
  std::atomic<T*> pointer_;
};

}  // namespace dyno
