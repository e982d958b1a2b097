// SPDX-License-Identifier: Apache-2.0
//
// Finds the values of a document that a path selects, within a limit of work.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "engine/types/json/path.h"
#include "engine/types/json/value.h"

namespace dyno::json {

// The steps that the searches of one command may take in a document of that size. A step is about a
// value visited, a state of a pattern followed, or 16 bytes compared.
[[nodiscard]] inline int64_t work_limit(size_t document_bytes) {
  return 2'000'000 + 16 * static_cast<int64_t>(document_bytes);
}

// Appends the matches, in the order of RFC 9535, and their addresses unless that is null. Subtracts
// its steps from `work`. False, with only some matches, if that does not suffice.
[[nodiscard]] bool search(std::span<const Segment> segments, const Value& root, int64_t* work,
                          std::vector<Value>* values,
                          std::vector<std::string>* addresses = nullptr);

}  // namespace dyno::json
