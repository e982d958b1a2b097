// SPDX-License-Identifier: Apache-2.0
//
// The syntax of dynomite.yml: one pool, whose keys have a value or a list of values.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace dyno {

struct YamlPool {
  struct Entry {
    std::string place;  // "dynomite.yml:3"
    std::string key;
    std::vector<std::string> values;  // None if the key has nothing behind it.
  };

  [[nodiscard]] const Entry* find(std::string_view key) const;

  std::string name;
  std::vector<Entry> entries;
  std::string error;  // The first, with its place. The entries are then incomplete.
};

// Never fails otherwise than through `error`, whatever the bytes are. `path` is for the places.
[[nodiscard]] YamlPool parse_yaml_pool(const std::string& path, std::string_view source);

}  // namespace dyno
