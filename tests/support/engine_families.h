// SPDX-License-Identifier: Apache-2.0
//
// All command families of the engine, for tests that take any command.
#pragma once

#include <iterator>
#include <span>
#include <vector>

#include "engine/execution/command.h"

namespace dyno {

inline const std::span<const CommandSpec> kEngineFamilies[] = {
    kStringCommands,      kBitmapCommands,      kLcsCommands,     kHashCommands,
    kHashExpiryCommands,  kListCommands,        kSetCommands,     kZSetCommands,
    kZSetRangeCommands,   kZSetAlgebraCommands, kZSetPopCommands, kGeoCommands,
    kHyperLogLogCommands, kGenericCommands,     kExpiryCommands,  kScanCommands,
    kTransactionCommands, kSortCommands,        kDumpCommands,    kStreamCommands,
};

inline std::vector<std::span<const CommandSpec>> engine_families_and_scripts() {
  std::vector all(std::begin(kEngineFamilies), std::end(kEngineFamilies));
  all.push_back(kScriptCommands);
  return all;
}

}  // namespace dyno
