// SPDX-License-Identifier: Apache-2.0
//
// For tests that replay a history from its seed: the engine's random draws come from a given number
// instead of the machine's random device.
#pragma once

#include <cstdint>

namespace dyno {

// Fixes where elements lie in this process' tables. To be called before any element exists.
void fix_element_seed(uint64_t seed);

// Fixes what SPOP and its kin draw on this thread from here on (context.cc).
void fix_draws(uint64_t seed);

}  // namespace dyno
