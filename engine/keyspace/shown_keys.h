// SPDX-License-Identifier: Apache-2.0
//
// The keys that commands over all keys report: not those in hidden slots, nor foreign ones
// (keyspace.h). A command goes by the tokens that were foreign when it began.
#pragma once

#include <cstdint>
#include <map>

#include "engine/keyspace/keyspace.h"

namespace dyno {

class ShownKeys {
 public:
  explicit ShownKeys(const Keyspace& keyspace)
      : keyspace_(keyspace), foreign_(keyspace.foreign_tokens()) {}

  [[nodiscard]] bool are_all() const { return foreign_ == nullptr && !keyspace_.hides_some(); }
  [[nodiscard]] bool skip(SlotIndex slot) const {
    return keyspace_.is_hidden(slot) || (foreign_ != nullptr && are_foreign(tokens_of(slot)));
  }
  // The next two are for slots that are not skipped.
  [[nodiscard]] bool have_all_of(SlotIndex slot) const {
    return foreign_ == nullptr || first_foreign(tokens_of(slot)) == nullptr;
  }
  [[nodiscard]] bool have(const Entry* entry) const;

  [[nodiscard]] bool are_foreign(TokenRange tokens) const;

 private:
  // The first foreign range that has some of them, or null.
  [[nodiscard]] const TokenRange* first_foreign(TokenRange tokens) const;

  const Keyspace& keyspace_;
  const Keyspace::Tokens foreign_;
};

struct KeyCounts {
  int64_t keys = 0;
  int64_t expires = 0;
};
// For statistics: the keys that are not foreign, by client's database, and in all databases. Any
// thread. Foreign keys count too if the caller may not lock slots, or a long script has some.
[[nodiscard]] std::map<int, KeyCounts> count_own_keys_by_db(Keyspace& keyspace, bool may_lock);
[[nodiscard]] int64_t count_own_keys(Keyspace& keyspace);

}  // namespace dyno
