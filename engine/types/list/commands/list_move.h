// SPDX-License-Identifier: Apache-2.0
//
// LMOVEM and BLMOVEM, which move several elements from one list to another.
#pragma once

#include <cstdint>
#include <string_view>

#include "engine/types/list/list.h"

namespace dyno {

// The arguments behind the two keys. Reading them needs no key, so that a ring and the pages of a
// list can be prepared for the command.
struct ListMove {
  static constexpr size_t kTimeoutIndex = 5;  // Of BLMOVEM.

  ListEnd from = ListEnd::kHead;
  ListEnd to = ListEnd::kHead;
  uint64_t count = 1;
  bool is_exact = false;  // It moves `count` elements or none.
  bool reverses = false;  // The destination has them in the reverse of the source's order.

  // Takes all words of either command. Returns the error, if there is one.
  [[nodiscard]] std::string_view read(Args args);
  // How many it moves from a list of this size.
  [[nodiscard]] uint64_t taken_from(uint64_t size) const;
  // One element in the source may not be enough for it.
  [[nodiscard]] bool needs_several() const { return is_exact && count > 1; }
};

void lmovem(Context& c);
void blmovem(Context& c);

}  // namespace dyno
