// SPDX-License-Identifier: Apache-2.0
//
// What a command waits for while a value of its keys is read from disk.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "engine/keyspace/name_hash.h"
#include "protocol/token.h"

namespace dyno {

// A key, as it is told apart on a node.
struct ColdName {
  SlotIndex slot = 0;
  int db = 0;
  std::string text;
  bool operator==(const ColdName&) const = default;
};
struct ColdNameHash {
  [[nodiscard]] size_t operator()(const ColdName& name) const {
    return NameHash()(name.text) ^ (size_t{name.slot} << 20) ^ (static_cast<size_t>(name.db) << 40);
  }
};

// One request for a value; the same key may be requested again when it is done.
struct AwaitedValue {
  ColdName name;
  uint64_t request = 0;  // 0: nothing is awaited.
};

}  // namespace dyno
