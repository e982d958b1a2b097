// SPDX-License-Identifier: Apache-2.0
//
// Divides the facts of a large record into slices, which are folded one after the other
// (delta_fold.h): all facts at once would take up to 25 times the record's size.
//
// Facts that compete share a slice. Elements go by their hash. Items go by their stamp and, since
// one command may have pushed millions, by bands of their indexes. The parts of a stream go by
// bands of their names, so that its entries are read back in their order.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "engine/replica/delta/delta.h"

namespace dyno {

// Whether the fact is a part that its type folds (part.h). All of those are in one slice.
[[nodiscard]] bool has_own_fold(const Fact& fact);

class FoldSlices {
 public:
  // To be called for every fact before divide(); without that there is one slice.
  void note(const Fact& fact);
  // `bytes` is the size of the frames. Up to `facts_at_once` facts are not divided.
  void divide(size_t bytes, size_t facts_at_once);

  [[nodiscard]] size_t size() const { return slices_; }
  // About how many facts a slice has, or a few more.
  [[nodiscard]] size_t facts_each() const;
  // What the slice has of a fact: all, nothing, or a part of a range of removed items.
  [[nodiscard]] std::optional<Fact> part_of(const Fact& fact, size_t slice) const;

 private:
  size_t facts_ = 0;
  uint64_t last_index_ = 0;  // Of an item.
  size_t slices_ = 1;
  uint64_t band_ = 0;  // Indexes in a band. There are as many bands as slices; the last has no end.
  // Some names of a stream's parts; after divide(), the first of each band but the first.
  std::vector<std::string_view> names_;
};

}  // namespace dyno
