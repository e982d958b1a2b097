// SPDX-License-Identifier: Apache-2.0
//
// The order in which a fold (delta_fold.h) takes the facts of a key: those that compete for the
// same thing follow each other, the winner first.
#pragma once

#include <cstdint>
#include <span>
#include <tuple>

#include "engine/replica/delta/delta.h"

namespace dyno {

// Kinds of facts that compete: only the latest of an element's facts in a group stays.
enum class FactGroup : uint8_t {
  kClear,
  kOtherType,
  kType,
  kString,
  kRegisters,
  kTotal,
  kObserved,
  kField,
  kMember,
  kScore,
  kItem,
  kItemGone,
  kPart,
  kFieldDeadline,
  kDeadline,
};

[[nodiscard]] FactGroup group_of(const Fact& fact);

// Keeps the items that one command pushed together, by ascending index.
[[nodiscard]] inline auto place_of(const ItemId& id) {
  return std::tuple(id.head, id.stamp, id.inserted, id.offset, id.index);
}

// Equal for facts that compete.
[[nodiscard]] inline auto identity_of(const Fact& fact) {
  return std::tuple(group_of(fact), fact.type, fact.element, fact.total.actor, place_of(fact.item));
}

// Whether `a` wins over `b`, which has the same identity.
[[nodiscard]] bool beats(const Fact& a, const Fact& b);

// By identity_of(), then by beats(). Takes 24 bytes for each fact meanwhile.
void sort_facts(std::span<Fact> facts);

}  // namespace dyno
