// SPDX-License-Identifier: Apache-2.0
// A value of RESP2. It is read without the server's code, which is what is judged.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace dyno::linearizability {

struct Reply {
  enum class Kind : uint8_t { kNull, kText, kNumber, kError, kArray };

  Kind kind = Kind::kNull;
  std::string text;  // Of an error, the first word.
  std::vector<Reply> items;

  bool operator==(const Reply&) const = default;
};

// Takes one value off the front of `bytes`; none if they do not begin with a whole one.
std::optional<Reply> take_reply(std::string_view& bytes);

// None unless all of `text` is a decimal integer.
std::optional<int64_t> integer_of(std::string_view text);

}  // namespace dyno::linearizability
