// SPDX-License-Identifier: Apache-2.0
//
// The rules of access that span several settings and the users: a ring must not have a peer port
// that is a way in, and renamed commands must exist.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "src/acl/acl.h"
#include "src/config/config.h"

namespace dyno {

// Puts client.rename_commands into effect, or returns what is wrong. Once, before threads start.
[[nodiscard]] std::optional<std::string> rename_commands(const Config& config,
                                                         const CommandTable& commands);

// Refuses the changes of settings and users after which judge_peer_port() would not let the node
// start. Before threads start.
void guard_peer_port(Config& config, ConfigTable& table, Acl& acl,
                     const std::function<bool()>& is_of_ring);

}  // namespace dyno
