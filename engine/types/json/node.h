// SPDX-License-Identifier: Apache-2.0
//
// The tree of a document's edits. It has a node for each address that was written, and for those on
// the way to one. All else is read from the packed value of the nearest write above it.
#pragma once

#include <cstdint>
#include <memory>

#include "engine/json/packed_value.h"
#include "engine/memory/containers.h"
#include "engine/types/json/address.h"
#include "engine/types/json/counter.h"
#include "engine/types/json/gap_vector.h"

namespace dyno::json {

struct Edits;

struct ReleaseBytes {
  void operator()(uint8_t* bytes) const { memory::release(bytes); }
};

struct Node {
  // --- The facts at this address.

  Version written = 0;                           // Of the last write or removal; 0: none.
  Version place = 0;                             // See Fact::place.
  Version opened = 0;                            // Of the last opening, if that is later.
  std::unique_ptr<uint8_t, ReleaseBytes> bytes;  // What was written; null after a removal.
  std::unique_ptr<Counter> counter;
  std::unique_ptr<Edits> edits;

  // --- What follows from them, and from those above.

  Packed shown;         // Without counter and edits. None if the document has no value here.
  Version version = 0;  // Of the write that `shown` is part of.
  uint64_t address_hash = 0;
  // Its own shares of the document's.
  uint64_t fingerprint = 0;
  uint32_t memory_bytes = 0;
  // For an original element its index, for another the number of originals before it.
  uint32_t position = 0;
  bool fits = false;         // The parent is shown, and can have this child.
  bool is_original = false;  // The parent's packed value has this child.
  bool is_open = false;      // It shows an empty object only because of its opening.

  [[nodiscard]] bool is_written() const { return written != 0; }
  // Orders the members that are not in their original place; 0 for those that are.
  [[nodiscard]] Version later_place() const {
    if (is_open) return opened;
    return place != 0 || is_original ? place : written;
  }
};

struct Edits : memory::Counted {
  using Children = memory::NameMap<Node>;

  Children members;
  Children elements;  // By ID.

  // If a container is shown: its items, and how an array's differ from the original ones.
  size_t size = 0;
  GapVector<const Children::value_type*> added;  // By ID.
  GapVector<uint32_t> removed;                   // Ascending indexes.

  // Of the node's own packed value: the bytes that later writes have replaced.
  size_t replaced_bytes = 0;

  [[nodiscard]] Children& children(bool of_array) { return of_array ? elements : members; }
  [[nodiscard]] const Children& children(bool of_array) const {
    return of_array ? elements : members;
  }
  [[nodiscard]] const Node* find(Step step) const {
    const Children& all = children(step.is_element);
    const auto found = all.find(step.key);
    return found == all.end() ? nullptr : &found->second;
  }
};

}  // namespace dyno::json
