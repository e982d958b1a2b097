// SPDX-License-Identifier: Apache-2.0
//
// The commands whose way through a ring does not follow from their keys alone.
#pragma once

#include <cstdint>
#include <vector>

#include "engine/execution/command.h"

namespace dyno {

enum class Special : uint8_t {
  kNone,
  kExec,
  kWatch,
  kForgetsWatches,
  kCount,
  kNames,
  kScan,
  kElementScan,
  kClusterScan,
  kRandom,
  kFlush,
  kSwap,
  kSort,
  kWait,
  kWaitForDisks,
  kChannels,
  kSubscribers,
  kClients,
  kLevels,
  kInfo,
  kHotKeys,
  kFeed,
  kSearch,
  kLabels,
  kSnapshot,
};

class SpecialCommands {
 public:
  // The table must outlive this, and get no further rows.
  explicit SpecialCommands(const CommandTable& commands);

  [[nodiscard]] Special of(const CommandSpec& spec) const {
    return specials_[commands_.index_of(spec)];
  }
  // Whether the command concerns all keys.
  [[nodiscard]] bool is_wide(const CommandSpec& spec, Args args) const;

 private:
  const CommandTable& commands_;
  std::vector<Special> specials_;  // By the index of the command's row.
};

}  // namespace dyno
