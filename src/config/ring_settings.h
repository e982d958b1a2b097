// SPDX-License-Identifier: Apache-2.0
//
// The settings that a node takes from its ring, so that one that joins needs next to none. They
// travel in the answer to its request, and are stored with its membership (member_record.h).
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/change_messages.h"
#include "src/config/config.h"

namespace dyno {

// All of them, as this node has them now. Those that CONFIG SET may share are among them, unless
// they have their default.
[[nodiscard]] std::vector<RingSetting> ring_settings(const ConfigTable& table);
// One of `settings` is a level that nobody is known to have chosen: see SharedLevel::former().
[[nodiscard]] bool is_former_default(std::span<const RingSetting> settings,
                                     const RingSetting& setting);
// Those that are configured here, and in which a ring that admits this node must not differ.
[[nodiscard]] std::vector<RingSetting> demanded_settings(const ConfigTable& table);

// Takes the ring's value of each setting that is not configured here; with `only_fixed`, of each
// that can never change. Returns how the configuration contradicts the ring; empty if it does not.
[[nodiscard]] std::string adopt_settings(std::span<const RingSetting> settings, bool only_fixed,
                                         ConfigTable& table);

}  // namespace dyno
