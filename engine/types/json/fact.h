// SPDX-License-Identifier: Apache-2.0
//
// Facts: what an edit made true of a document, and their form as parts (replica/delta/part.h).
//
//   root     name := nothing                                      value := packed
//   write    name := 0:u8 born:u64 address                        value := place:varint packed
//   removal  name as for a write                                  value := nothing, or a tombstone
//   total    name := 1:u8 born:u64 base:u64 actor:u32 address     value := sum sum packed number
//   opening  name := 2:u8 born:u64 address                        value := nothing
//   emptying name := 3:u8 born:u64                                value := 0:u8 | 1:u8
//   sum      := whole:varint part:f64                             the actor's own, then the seen
//
// `born` is the timestamp of the root that was edited. The edits of one root never touch another.
// While the last emptying is 1, the key is missing if its root has no items. That is no fact of a
// Document: see parts.cc.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "engine/json/packed_value.h"
#include "engine/replica/delta/part.h"
#include "engine/types/json/address.h"
#include "engine/types/json/counter.h"

namespace dyno::json {

struct Fact {
  enum class Form : uint8_t { kWrite, kRemoval, kTotal, kOpening, kEmptying };

  Form form = Form::kWrite;
  std::string_view address;
  Version version = 0;
  // For a write. `place` orders a member among its siblings: the version with which it was added.
  // 0: where the packed value around it has this name, or if it has not, by `version`.
  Packed value = {};
  Version place = 0;
  Total total = {};
  bool empties = false;
};

// Holds the bytes of one part at a time.
class PartBuffer {
 public:
  // REQUIRES: the fact is no write of the root.
  [[nodiscard]] KeyPart part_of(const Fact& fact, Stamp born);
  // That of the write, the removal and the tombstone at an address.
  [[nodiscard]] std::string_view name_of(std::string_view address, Stamp born);
  // Frees its memory if that is large.
  void shrink() {
    if (name_.capacity() + value_.capacity() <= kKeptBytes) return;
    std::string().swap(name_);
    std::string().swap(value_);
  }

 private:
  static constexpr size_t kKeptBytes = 64 << 10;

  std::string name_;
  std::string value_;
};

[[nodiscard]] inline bool is_root(const KeyPart& part) {
  return part.name.empty();
}
[[nodiscard]] bool is_valid_part(const KeyPart& part);
// These require a valid part. The root that it is or edits:
[[nodiscard]] Stamp root_of(const KeyPart& part);
// The fact of an edit, with views of the part.
[[nodiscard]] Fact fact_of(const KeyPart& part);

}  // namespace dyno::json
