// SPDX-License-Identifier: Apache-2.0
//
// The kind of delta that streams and all later types share. To replicas and the disk, such a value
// is made of *parts*, each with a name, a timestamp, and bytes that only its type reads. Generic
// code sends, stores and folds them; replica/part_ops.h has what the type does with them.
#pragma once

#include <deque>
#include <string>
#include <string_view>
#include <vector>

#include "engine/replica/delta/stamp.h"

namespace dyno {

struct KeyPart {
  std::string_view name;
  std::string_view value = {};
  // Of the latest write that the part reflects.
  Stamp stamp = 0;
  // For a part that only changes what an earlier write has created, such as a document: the
  // timestamp of that write, at most `stamp`. 0: the part stands for itself, as a field does.
  Stamp born = 0;
  // For the type's own use: 0, or any timestamp.
  Stamp prev = 0;
  // A tombstone, which has only a name and a timestamp.
  bool is_gone = false;

  // The part gives the key its type as of this timestamp, and is gone with any later deletion,
  // flush, expiry or write of another type.
  [[nodiscard]] Stamp birth() const { return born != 0 ? born : stamp; }
};

// The parts of one key that the disk is about to store together (delta_fold.h).
struct PartFold {
  // In no order, perhaps repeated, and with tombstones.
  std::vector<KeyPart> parts;
  // The disk has nothing of the key besides these, except what it gets later.
  bool is_first = false;
  // Holds the names and values of parts that the fold makes.
  std::deque<std::string>& bytes;
};

// Both are thread-safe, and look at nothing but their argument.
struct PartFormat {
  // Whether a writer may have made the part. No other reaches the type's code.
  bool (*is_valid)(const KeyPart& part);
  // Leaves fewer parts, such that merging them into any replica gives what merging all would have.
  // It must drop whatever a tombstone removes, since old tombstones are dropped afterwards.
  // Null, for a type that never sets `born`: of each name, the latest part stays.
  void (*fold)(PartFold& fold) = nullptr;
};

}  // namespace dyno
