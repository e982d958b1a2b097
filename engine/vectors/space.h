// SPDX-License-Identifier: Apache-2.0
//
// What a graph needs of the vectors that it links. They go by the numbers of their documents.
#pragma once

#include <algorithm>
#include <cstdint>
#include <span>

namespace dyno::vectors {

// The number of a document in an index, or of an element in a vector set. Those of removed ones are
// used again.
using DocId = uint32_t;

struct Neighbour {
  double distance = 0;
  DocId doc = 0;

  bool operator<(const Neighbour& other) const { return distance < other.distance; }
};

// Always inlined, because gcc drops calls of a function that only prefetches.
[[gnu::always_inline]] inline void prefetch_bytes(const char* bytes, size_t size) {
  constexpr size_t kBytesAhead = 1024;
  for (size_t i = 0; i < std::min(size, kBytesAhead); i += 64) __builtin_prefetch(bytes + i);
}

// A *row* is a vector in the form that the space computes with. All calls REQUIRE that their
// documents have vectors.
class Space {
 public:
  virtual ~Space() = default;

  // Valid until the space changes.
  [[nodiscard]] virtual const char* at(DocId doc) const = 0;
  // A distance that is good enough to find the way.
  [[nodiscard]] virtual double rough_distance(const char* row, DocId doc) const = 0;
  // Fills in that of each, with their reads of memory under way together.
  virtual void measure(const char* row, std::span<Neighbour> some) const = 0;

  // Equal for equal vectors.
  [[nodiscard]] virtual uint64_t hash_of(DocId doc) const = 0;
  // The rough distance from this vector below which another differs only by rounding.
  [[nodiscard]] virtual double tolerance_of(const char* row) const = 0;
};

}  // namespace dyno::vectors
