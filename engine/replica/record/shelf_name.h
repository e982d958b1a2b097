// SPDX-License-Identifier: Apache-2.0
//
// The name under which a key's record shelves the deadline of a field or a member. Fields have
// their own names, as in the digests of earlier releases, unless those could be mistaken.
//
//   name := field | mark type:u8 element
#pragma once

#include <string>
#include <string_view>

#include "engine/keyspace/entry.h"

namespace dyno {

// Meant as a temporary.
class ShelfName {
 public:
  ShelfName(Type type, std::string_view element) : element_(element) {
    if (type == Type::kHash && !element.starts_with(kMark)) return;
    marked_.append(kMark).append(1, static_cast<char>(type)).append(element);
  }
  operator std::string_view() const { return marked_.empty() ? element_ : marked_; }

  [[nodiscard]] static Type type_of(std::string_view name) {
    return name.starts_with(kMark) ? static_cast<Type>(name[kMark.size()]) : Type::kHash;
  }
  [[nodiscard]] static std::string_view element_of(std::string_view name) {
    return name.starts_with(kMark) ? name.substr(kMark.size() + 1) : name;
  }

 private:
  static constexpr std::string_view kMark = "\xff\xc0\xfe\xc1\xfd";

  std::string_view element_;
  std::string marked_;
};

}  // namespace dyno
