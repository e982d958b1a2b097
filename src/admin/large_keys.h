// SPDX-License-Identifier: Apache-2.0
//
// Finds the keys that take most memory, by walking over all keys a few at a time. Values that are
// wholly on disk take none. Not thread-safe.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "engine/keyspace/keyspace.h"

namespace dyno {

class LargeKeys {
 public:
  static constexpr size_t kKeysMax = 20;
  static constexpr size_t kNameBytesMax = 256;
  // Between the end of one search and the next.
  static constexpr int64_t kRestUs = 30'000'000;

  struct Key {
    int db = 0;
    std::string name;  // Its first kNameBytesMax bytes.
    Type type = Type::kString;
    uint64_t bytes = 0;  // An estimate, as of MEMORY USAGE.
    uint64_t length = 0;
  };

  explicit LargeKeys(Keyspace& keyspace) : keyspace_(keyspace) {}

  // Goes on for about so long. It never waits for a lock.
  void search(int64_t budget_us);
  // Forgets everything.
  void stop();

  // Of the last complete search; before there is one, what was found so far. The largest first.
  [[nodiscard]] const std::vector<Key>& largest() const { return has_ended_ ? complete_ : found_; }
  // Of the slots, how many those keys stand for.
  [[nodiscard]] double searched_share() const;

 private:
  void look_at(const Entry* entry, int64_t now_ms);

  Keyspace& keyspace_;
  uint32_t slot_ = 0;
  uint64_t position_ = 0;
  std::vector<Key> found_;
  std::vector<Key> complete_;
  bool has_ended_ = false;
  int64_t rests_until_us_ = 0;
};

}  // namespace dyno
