// SPDX-License-Identifier: Apache-2.0
//
// The values of rdb.save and import.source, in the syntax of Redis.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace dyno {

inline constexpr std::string_view kRdbFilenameDefault = "dump.rdb";
// In the directory of every durable single node: see src/transfer/formats/known_rdb.h.
inline constexpr std::string_view kKnownRdbFile = "known-rdb";

struct SaveRule {
  int64_t seconds = 0;
  int64_t changes = 0;
};

// "3600 1 300 100". An empty text has no rules.
[[nodiscard]] std::optional<std::vector<SaveRule>> parse_save_rules(std::string_view text);

struct SourceAddress {
  std::string host;
  uint16_t port = 0;
  bool operator==(const SourceAddress&) const = default;
};

// "host port", or an address as in client.listen.
[[nodiscard]] std::optional<SourceAddress> parse_source_address(std::string_view text);
// Empty, or "no one".
[[nodiscard]] bool names_no_source(std::string_view text);

}  // namespace dyno
