// SPDX-License-Identifier: Apache-2.0
//
// A search inside a script or a transaction of a ring. It locks the nodes that run the ring's
// writes, and asks each for its part (src/routing/scatter/ring_searches.h): only there are the
// transaction's own writes sure to be.
#pragma once

#include <string>

#include "src/routing/transactions/locked_steps.h"

namespace dyno {

// REQUIRES: the command is a Special::kSearch.
[[nodiscard]] std::string run_search(LockedSteps& steps, const CommandSpec& spec, Args args);

}  // namespace dyno
