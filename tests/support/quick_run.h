// SPDX-License-Identifier: Apache-2.0
//
// What a quick run leaves to `scripts/test --all`, so that CI ends in time (see tally.py).
#pragma once

#include <cstdint>
#include <cstdlib>
#include <string_view>

namespace dyno {

// Of so many seeds of a random test, the number that this run tries.
inline uint32_t seeds_of(uint32_t all) {
  const char* quick = std::getenv("DYNO_TEST_QUICK");  // NOLINT(concurrency-mt-unsafe)
  return quick != nullptr && std::string_view(quick) == "1" ? (all + 2) / 3 : all;
}

}  // namespace dyno
