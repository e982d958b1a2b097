// SPDX-License-Identifier: Apache-2.0
//
// One source of an intersection, union or difference: a set, a sorted set or a missing key. The
// members of a set have a score of 1.
//
// A command walks through one source, and looks its members up in the others. Of these, only the
// pages of such members need to be in memory. So the gate (command_reach.cc) and the bodies have to
// choose the same one: the first of a difference, and of an intersection the first by is_smaller().
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "engine/paging/reach.h"
#include "engine/types/set/set_members.h"
#include "engine/types/zset/zset.h"

namespace dyno {

struct SetSource {
  Entry* entry = nullptr;
  int64_t now_ms = INT64_MIN;  // Members that are due then count only for the size.

  [[nodiscard]] static bool is_smaller(const Entry* one, const Entry* other) {
    return other != nullptr && (one == nullptr || element_count(one) < element_count(other));
  }

  [[nodiscard]] uint64_t size() const { return entry == nullptr ? 0 : element_count(entry); }
  // Then it cannot be walked through.
  [[nodiscard]] bool is_partly_away() const {
    return entry != nullptr && elements_away(entry) != 0;
  }
  [[nodiscard]] std::optional<double> score(std::string_view member) const {
    if (entry == nullptr) return std::nullopt;
    if (entry->type() == Type::kZSet) return ZSetView(entry).score(member);
    return SetMembers(entry, now_ms).contains(member) ? std::optional(1.0) : std::nullopt;
  }
  // Calls visit(std::string_view member, double score) until it returns false.
  template <class Visit>
  void for_all(Visit&& visit) const {
    if (entry == nullptr) return;
    if (entry->type() == Type::kZSet) return ZSetView(entry).for_all(visit);
    SetMembers(entry, now_ms).for_each([&](const packed::Item& item) {
      packed::Item::Buffer buffer;
      return visit(item.view(&buffer), 1.0);
    });
  }
  // Whether member texts stay valid as long as the entry.
  [[nodiscard]] bool members_live() const { return entry->encoding() == Encoding::kLarge; }
};

}  // namespace dyno
