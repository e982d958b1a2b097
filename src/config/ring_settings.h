// SPDX-License-Identifier: Apache-2.0
//
// The settings that a node takes from its ring, so that one that joins needs next to none. They
// travel in the answer to its request, and are stored with its membership (member_record.h).
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/change_messages.h"
#include "src/config/config.h"

namespace dyno {

// All of them, as this node has them now. The levels, and those that CONFIG SET may share, are left
// out while they have their default.
[[nodiscard]] std::vector<RingSetting> ring_settings(const ConfigTable& table);
// The value of the level with this name, if somebody has chosen one.
[[nodiscard]] std::optional<std::string> chosen_level(std::span<const RingSetting> settings,
                                                      std::string_view name);
// Those that are configured here, and in which a ring that admits this node must not differ.
[[nodiscard]] std::vector<RingSetting> demanded_settings(const ConfigTable& table);

// Takes the ring's value of each setting that is not configured here; with `only_fixed`, of each
// that can never change. Returns how the configuration contradicts the ring; empty if it does not.
[[nodiscard]] std::string adopt_settings(std::span<const RingSetting> settings, bool only_fixed,
                                         ConfigTable& table);

}  // namespace dyno
