// SPDX-License-Identifier: Apache-2.0
//
// The table of all commands: the engine's families, and those of this folder.
#pragma once

#include <span>

#include "engine/execution/command.h"

namespace dyno {

// The commands of all families.
[[nodiscard]] CommandTable all_commands();

// The families of this folder. See families.h for what they use.
extern const std::span<const CommandSpec> kAclCommands;
extern const std::span<const CommandSpec> kConnectionCommands;
extern const std::span<const CommandSpec> kClientCommands;
extern const std::span<const CommandSpec> kTrackingCommands;
extern const std::span<const CommandSpec> kPubSubCommands;
extern const std::span<const CommandSpec> kServerCommands;
extern const std::span<const CommandSpec> kMigrateCommands;
extern const std::span<const CommandSpec> kConfigCommands;
extern const std::span<const CommandSpec> kHotKeysCommands;
extern const std::span<const CommandSpec> kInfoCommands;
extern const std::span<const CommandSpec> kCommandCommands;
extern const std::span<const CommandSpec> kSlowLogCommands;
extern const std::span<const CommandSpec> kLatencyCommands;
extern const std::span<const CommandSpec> kMemoryCommands;
extern const std::span<const CommandSpec> kDebugCommands;
extern const std::span<const CommandSpec> kRingCommands;
extern const std::span<const CommandSpec> kMemberCommands;
extern const std::span<const CommandSpec> kClusterCommands;
extern const std::span<const CommandSpec> kSearchCommands;
extern const std::span<const CommandSpec> kSentinelCommands;
extern const std::span<const CommandSpec> kStorageCommands;
extern const std::span<const CommandSpec> kTransferCommands;

}  // namespace dyno
