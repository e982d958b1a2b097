// SPDX-License-Identifier: Apache-2.0
//
// The name under which a key's record keeps an element. It includes the type, since writes of
// several types may compete for a key. A string's only element is the empty one.
//
//   name := type:u8 element
#pragma once

#include <array>
#include <cstddef>
#include <memory>
#include <string_view>

#include "engine/keyspace/entry.h"

namespace dyno {

// Meant as a temporary. A write makes several, so only long ones allocate.
class ElementName {
 public:
  ElementName(Type type, std::string_view element) : size_(1 + element.size()) {
    if (size_ > short_.size()) long_ = std::make_unique_for_overwrite<char[]>(size_);
    char* const bytes = long_ != nullptr ? long_.get() : short_.data();
    bytes[0] = static_cast<char>(type);
    element.copy(bytes + 1, element.size());
  }
  operator std::string_view() const {
    return {long_ != nullptr ? long_.get() : short_.data(), size_};
  }

  [[nodiscard]] static Type type_of(std::string_view name) { return static_cast<Type>(name[0]); }
  [[nodiscard]] static std::string_view element_of(std::string_view name) { return name.substr(1); }

 private:
  size_t size_;
  std::unique_ptr<char[]> long_;
  std::array<char, 112> short_;
};

}  // namespace dyno
