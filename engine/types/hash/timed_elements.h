// SPDX-License-Identifier: Apache-2.0
//
// The fields of a hash or the members of a set, for code that handles the deadlines of both.
//
// The key is missing, a hash or a set. Guarded by the lock of the key's slot.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/types/hash/hash.h"
#include "engine/types/set/set.h"

namespace dyno {

class TimedElements {
 public:
  explicit TimedElements(Key& key) : key_(key) {}

  // Perhaps kNoDeadline. Nothing if the element is missing, or due at `now_ms`.
  [[nodiscard]] std::optional<int64_t> deadline(std::string_view element,
                                                int64_t now_ms = HashFields::kBeforeAll) const;
  // All that have one, due ones too.
  [[nodiscard]] std::vector<std::pair<std::string, int64_t>> deadlines() const;

  // As the functions of Hash.
  void set_deadline(std::string_view element, int64_t deadline_ms) {
    is_set() ? Set(key_).set_deadline(element, deadline_ms)
             : Hash(key_).set_deadline(element, deadline_ms);
  }
  bool erase(std::string_view element) {
    return is_set() ? Set(key_).erase(element) : Hash(key_).erase(element);
  }
  void drop_due() { is_set() ? Set(key_).drop_due() : Hash(key_).drop_due(); }
  // As expire_fields().
  int64_t expire(int64_t now_ms) {
    return is_set() ? expire_members(key_, now_ms) : expire_fields(key_, now_ms);
  }

 private:
  [[nodiscard]] bool is_set() const { return key_.is(Type::kSet); }

  Key& key_;
};

}  // namespace dyno
