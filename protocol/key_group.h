// SPDX-License-Identifier: Apache-2.0
//
// Key groups keep a family of keys on one owner without a hash tag in their names. A key that
// begins with a pattern has the matched text as its tag. In a pattern, `*` stands for the text up
// to the pattern's next character: "bull:*:" puts bull:mail:wait and bull:mail:17 into the group
// "bull:mail:". Rings depend on this, so it never changes.
#pragma once

#include <string_view>

namespace dyno {

// What is expected instead; empty if the pattern is valid.
[[nodiscard]] constexpr std::string_view key_group_mistake(std::string_view pattern) {
  if (pattern.empty()) return "some text";
  if (pattern.ends_with('*') || pattern.find("**") != pattern.npos) {
    return "another character after each *, as in bull:*:";
  }
  if (pattern.find_first_of("{}") != pattern.npos) return "no braces, which make a hash tag";
  return {};
}

// The matched beginning of the key, or nothing. REQUIRES: the pattern is valid.
[[nodiscard]] constexpr std::string_view match_key_group(std::string_view pattern,
                                                         std::string_view key) {
  size_t at = 0;
  for (size_t i = 0; i < pattern.size(); ++i, ++at) {
    if (pattern[i] == '*') at = key.find(pattern[++i], at);
    if (at >= key.size() || key[at] != pattern[i]) return {};
  }
  return key.substr(0, at);
}

}  // namespace dyno
