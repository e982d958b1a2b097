// SPDX-License-Identifier: Apache-2.0
//
// Asks for the cache lines of an object at once, which its reader would wait for one by one.
#pragma once

#include <cstddef>
#include <cstdint>

namespace dyno {

inline constexpr size_t kCacheLineBytes = 64;

// `first` may be null. Always inlined: see table.h.
[[gnu::always_inline]] inline void prefetch_bytes(const void* first, size_t size) {
  if (first == nullptr) return;
  const auto begin = reinterpret_cast<uintptr_t>(first);
  for (uintptr_t at = begin & ~(kCacheLineBytes - 1); at < begin + size; at += kCacheLineBytes) {
    __builtin_prefetch(reinterpret_cast<const void*>(at));
  }
}

// So many lines, from that of `first` on, for an object whose size is not known before it is read.
[[gnu::always_inline]] inline void prefetch_lines(const void* first, size_t count) {
  const auto begin = reinterpret_cast<uintptr_t>(first);
  for (size_t line = 0; line < count; ++line) {
    __builtin_prefetch(reinterpret_cast<const void*>(begin + line * kCacheLineBytes));
  }
}

}  // namespace dyno
