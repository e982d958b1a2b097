// SPDX-License-Identifier: Apache-2.0
//
// One object for each slot. Every request reaches a random one, so the array lies on a huge page,
// where the system has them, and no object shares more cache lines than it must: new[] would put
// its count in front and shift them all.
#pragma once

#include <sys/mman.h>

#include <cstddef>
#include <memory>

#include "protocol/check.h"
#include "protocol/token.h"

namespace dyno {

template <class T>
class SlotArray {
 public:
  SlotArray()
      : mapping_(::mmap(nullptr, kMappedBytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS,
                        -1, 0)) {
    DYNO_CHECK(mapping_ != MAP_FAILED);
    void* page = mapping_;
    size_t room = kMappedBytes;
    objects_ = static_cast<T*>(std::align(kPageBytes, kPageBytes, page, room));
    if (kBytes >= kPageBytes / 4) ::madvise(page, kPageBytes, MADV_HUGEPAGE);
    std::uninitialized_value_construct(begin(), end());
  }
  ~SlotArray() {
    std::destroy(begin(), end());
    ::munmap(mapping_, kMappedBytes);
  }
  SlotArray(const SlotArray&) = delete;
  SlotArray& operator=(const SlotArray&) = delete;

  [[nodiscard]] T& operator[](size_t slot) const { return objects_[slot]; }
  [[nodiscard]] T* begin() const { return objects_; }
  [[nodiscard]] T* end() const { return objects_ + kSlotCount; }

 private:
  static constexpr size_t kBytes = sizeof(T) * kSlotCount;
  static constexpr size_t kPageBytes = size_t{2} << 20;
  static constexpr size_t kMappedBytes = 2 * kPageBytes;  // Contains a whole page, wherever it is.
  static_assert(kBytes <= kPageBytes);

  void* const mapping_;
  T* objects_;
};

}  // namespace dyno
