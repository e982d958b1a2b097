// SPDX-License-Identifier: Apache-2.0
//
// Addresses: where a value lies in a document, in terms that mean the same on every replica.
//
//   address := step*                                none: the root
//   step    := (size * 2 + is_element):varint byte[size]       a member's name, or an element's ID
//   id      := level+
//   level   := digit:i64 version:u64                big-endian, with the digit's sign inverted
//
// Elements are in the order of their IDs' bytes, which is dense, as in Logoot (Weiss, Urso and
// Molli 2009). An ID ends with the version of the write that made the element. Those that were
// written with their array, the *originals*, have one level, whose digit follows from their index.
// Their IDs take no memory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace dyno::json {

// Orders the writes of a document. An edit has a timestamp of its own, or on a node that keeps none
// the next number. 0 is none.
using Version = uint64_t;
// That of the write of the whole document, which all its edits follow.
inline constexpr Version kRootVersion = 1;

struct Step {
  bool is_element = false;
  std::string_view key;
};

void append_step(std::string* address, Step step);
// Removes the first step. REQUIRES: a valid address that has one.
Step take_step(std::string_view* address);
// The number of steps; nothing if the bytes are no address.
[[nodiscard]] std::optional<size_t> address_depth(std::string_view address);

// The ID of an element that was written with its array.
[[nodiscard]] std::string original_id(Version array, size_t index);
// The reverse; nothing for any other ID.
[[nodiscard]] std::optional<size_t> original_index(Version array, std::string_view id);
// How many of that many original elements come before another element.
[[nodiscard]] size_t originals_before(Version array, size_t count, std::string_view id);
// The write that made the element.
[[nodiscard]] Version birth_of(std::string_view id);
// An ID between two others; an empty one stands for the array's end on that side. Nothing if it
// would be too long, which takes over a hundred insertions, each between the last two.
[[nodiscard]] std::optional<std::string> id_between(std::string_view left, std::string_view right,
                                                    Version birth);

}  // namespace dyno::json
