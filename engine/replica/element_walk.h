// SPDX-License-Identifier: Apache-2.0
//
// A walk over the names of a key's elements, whatever its type.
#pragma once

#include <string_view>

#include "engine/execution/context.h"
#include "engine/types/hash/hash.h"
#include "engine/types/set/set.h"
#include "engine/types/zset/zset.h"

namespace dyno {

// Calls visit(element, whether it has a deadline) for the key's elements; for a string, with the
// empty element. Skips lists and types with parts, which know theirs by identities.
template <class Visit>
void for_each_element(Key& key, Visit&& visit) {
  switch (key.type()) {
    case Type::kString:
      return visit(std::string_view(), false);
    case Type::kHash:
      Hash(key).fields().for_each(HashFields::kBeforeAll, [&](const FieldView& view) {
        packed::Item::Buffer buffer;
        visit(view.field.view(&buffer), view.deadline_ms != kNoDeadline);
        return true;
      });
      return;
    case Type::kSet: {
      const SetMembers members = Set(key).stored();
      members.for_each([&](const packed::Item& item) {
        packed::Item::Buffer buffer;
        visit(item.view(&buffer), members.is_timed() && members.deadline(item.text) != kNoDeadline);
        return true;
      });
      return;
    }
    case Type::kZSet:
      ZSetView(key).for_all([&](std::string_view member, double) {
        visit(member, false);
        return true;
      });
      return;
    default:
      return;
  }
}

}  // namespace dyno
