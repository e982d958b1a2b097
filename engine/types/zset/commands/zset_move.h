// SPDX-License-Identifier: Apache-2.0
//
// ZMOVE, BZMOVE and ZMOVEMEMBER, which move members with their scores to another sorted set.
#pragma once

#include <optional>
#include <string_view>

#include "engine/types/zset/commands/zset_query.h"

namespace dyno {

// The arguments behind the two keys. Reading them needs no key, so that a ring and the pages of a
// set can be prepared for the command.
struct ZSetMove {
  static constexpr size_t kTimeoutIndex = 4;  // Of BZMOVE.

  Args members;     // Of ZMOVEMEMBER. If there are none, it moves:
  ZSetQuery range;  // ranks from one end, or scores,
  Args bounds;      // whose two words are these.
  std::optional<bool> must_be_in_destination;

  // Takes all words of one of the commands. Returns the error, if there is one.
  [[nodiscard]] std::string_view read(Args args);

 private:
  [[nodiscard]] std::string_view read_range(Args rest, bool blocks);
  [[nodiscard]] std::string_view read_members(Args rest);
};

// The body of ZMOVE and ZMOVEMEMBER.
void zmove(Context& c);
void bzmove(Context& c);

}  // namespace dyno
