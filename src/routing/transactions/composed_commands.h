// SPDX-License-Identifier: Apache-2.0
//
// Commands whose keys have several owners, made of steps that have one, under the locks of all.
//
// Those that move something write the destination before they remove the source, so that a failure
// in between repeats an element and does not lose it. Those that compute a value from others run on
// copies (copied_keys.h). None blocks.
#pragma once

#include <string>

#include "src/routing/transactions/locked_steps.h"

namespace dyno {

// Runs a command with keys, or without, wherever they are. Not for scripts. The reply means nothing
// if the steps have failed.
[[nodiscard]] std::string run_composed(LockedSteps& steps, const CommandSpec& spec, Args args);

}  // namespace dyno
