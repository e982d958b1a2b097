// SPDX-License-Identifier: Apache-2.0
//
// Standard containers whose memory is that of the data set (memory.h), and so counts towards
// maxmemory.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/memory/memory.h"

namespace dyno::memory {

template <class T>
struct Allocator {
  using value_type = T;

  Allocator() = default;
  template <class Other>
  Allocator(const Allocator<Other>&) {}  // NOLINT: containers convert it.

  [[nodiscard]] T* allocate(size_t count) {
    static_assert(alignof(T) <= 8);
    return static_cast<T*>(memory::allocate(count * sizeof(T)));  // NOLINT: T may be a pointer.
  }
  void deallocate(T* objects, size_t) { release(static_cast<void*>(objects)); }

  friend bool operator==(const Allocator&, const Allocator&) { return true; }
};

template <class T>
using Vector = std::vector<T, Allocator<T>>;
template <class T>
using Set = std::set<T, std::less<>, Allocator<T>>;
template <class Key, class Value, class Less = std::less<>>
using Map = std::map<Key, Value, Less, Allocator<std::pair<const Key, Value>>>;
using Text = std::basic_string<char, std::char_traits<char>, Allocator<char>>;

struct ByBytes {
  using is_transparent = void;
  bool operator()(std::string_view a, std::string_view b) const { return a < b; }
};

// In the order of bytes, and searched with a std::string_view.
template <class Value>
using NameMap = Map<Text, Value, ByBytes>;

// What a node of a Set or a Map takes besides its element.
inline constexpr size_t kTreeNodeBytes = 32;

// A base for classes whose objects `new` should make in this memory.
struct Counted {
  static void* operator new(size_t bytes) { return allocate(bytes); }
  static void operator delete(void* object) { release(object); }
};

}  // namespace dyno::memory
