// SPDX-License-Identifier: Apache-2.0
//
// KEYS, SCAN, DBSIZE, RANDOMKEY, the flushes and queries by label inside a script or a transaction
// over several owners. They lock the nodes that run the ring's writes, and ask each for the keys
// that it runs: only there are the transaction's own writes sure to be.
#pragma once

#include <string>

#include "src/routing/requests/special_commands.h"
#include "src/routing/transactions/locked_steps.h"

namespace dyno {

[[nodiscard]] inline bool is_of_whole_database(Special special) {
  return special == Special::kCount || special == Special::kNames || special == Special::kScan ||
         special == Special::kRandom || special == Special::kFlush || special == Special::kLabels;
}
// REQUIRES: is_of_whole_database().
[[nodiscard]] std::string run_on_whole_database(LockedSteps& steps, Special special, Args args);

}  // namespace dyno
