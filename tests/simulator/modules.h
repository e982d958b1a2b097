// SPDX-License-Identifier: Apache-2.0
//
// JSON documents and Bloom filters as half of the keys, with --modules. Replicas must be equal at
// the end, like those of all keys. A key that *lasts* is never deleted, and must also show each
// addition that had to survive (World::check_modules()).
#pragma once

#include <string>
#include <vector>

#include "tests/simulator/ledger.h"
#include "tests/simulator/random.h"

namespace dyno::simulator {

inline bool has_modules = false;

// Draws the words of a request of these families, and notes in `op` what they do.
[[nodiscard]] std::vector<std::string> draw_module_command(Random& random, Op* op);

}  // namespace dyno::simulator
