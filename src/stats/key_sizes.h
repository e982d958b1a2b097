// SPDX-License-Identifier: Apache-2.0
//
// The section Keysizes of INFO: how many strings have so many bytes, and how many collections so
// many elements, by powers of two.
//
//   line := "db" number "_distrib_" kind ":" bin "=" count ("," bin "=" count)*
//
// Writes keep no such counts, so they are found by a walk over all keys.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "engine/keyspace/keyspace.h"

namespace dyno {

class KeySizes {
 public:
  static constexpr std::string_view kTitle = "Keysizes";

  // Of the keys that are not foreign. It locks one slot at a time, for some hundred keys.
  [[nodiscard]] static KeySizes of(Keyspace& keyspace, int64_t now_ms);

  // Adds the lines() that are among those of `text`.
  void add_lines(std::string_view text);
  [[nodiscard]] std::string lines() const;

 private:
  using Bins = std::array<int64_t, 65>;  // By the number of bits of the size.

  void add(const Entry* entry, int client_db);

  std::map<std::pair<int64_t, size_t>, Bins> bins_;  // By database and type.
  int64_t on_disk_ = 0;                              // Values whose sizes only the disk knows.
};

}  // namespace dyno
