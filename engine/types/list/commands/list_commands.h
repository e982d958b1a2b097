// SPDX-License-Identifier: Apache-2.0
//
// Declarations that the list commands share, including the blocking ones. All bodies run with the
// slots of their keys locked.
#pragma once

#include <optional>
#include <string_view>

#include "engine/execution/context.h"
#include "engine/types/list/list.h"

namespace dyno {

// Arguments of LMPOP and BLMPOP.
struct MultiPop {
  Args keys;
  ListEnd end = ListEnd::kHead;
  int64_t count = 1;
};

// "LEFT" or "RIGHT".
[[nodiscard]] std::optional<ListEnd> parse_list_end(std::string_view word);
[[nodiscard]] inline const KeyEvent& event_of_push(ListEnd end) {
  return end == ListEnd::kHead ? events::kLeftPush : events::kRightPush;
}
[[nodiscard]] inline const KeyEvent& event_of_pop(ListEnd end) {
  return end == ListEnd::kHead ? events::kLeftPop : events::kRightPop;
}
// Reads a multi-pop whose numkeys is at `at`; replies with the error and returns false if it is
// invalid.
[[nodiscard]] bool read_multi_pop(Context& context, size_t at, MultiPop* pop);

// Replies with the element. This and the functions below also report the change. REQUIRES: the keys
// exist and are lists.
void pop_one(Context& context, Key& key, ListEnd end);
// Replies with [key, element], as BLPOP does.
void pop_with_key(Context& context, Key& key, ListEnd end);
// Replies with [key, [element, ...]], as LMPOP does.
void pop_many_with_key(Context& context, Key& key, ListEnd end, int64_t count);
// Moves one element. Replies with WRONGTYPE and changes nothing if the destination is not a list.
void move_one(Context& context, Key& source, std::string_view destination, ListEnd from,
              ListEnd to);

// Command bodies in list_blocking.cc.
void blpop(Context& context);
void brpop(Context& context);
void blmove(Context& context);
void brpoplpush(Context& context);
void blmpop(Context& context);

}  // namespace dyno
