// SPDX-License-Identifier: Apache-2.0
//
// How a word sounds: the primary code of Lawrence Philips' Double Metaphone (C/C++ Users Journal,
// June 2000), which is what Redis compares. Debian has no C library for it.
#pragma once

#include <string>
#include <string_view>

namespace dyno::search {

// At most four letters. Empty if the word is shorter than three bytes, or has nothing to pronounce.
// REQUIRES: it is in lower case.
[[nodiscard]] std::string sound_of(std::string_view word);

}  // namespace dyno::search
