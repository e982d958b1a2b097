// SPDX-License-Identifier: Apache-2.0
//
// The secrets by which nodes prove that they belong to a ring, and when a node must have one.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "src/config/config.h"
#include "src/config/config_value.h"

namespace dyno {

// The present one first; empty if the node has none.
[[nodiscard]] std::vector<std::string> peer_secrets(const Config::Peer& peer);

// Reads peer.secret_file. On an error, the former secret stays.
[[nodiscard]] std::optional<std::string> read_peer_secret(Config::Peer& peer);

// Why a node of a ring must not open its peer port at `listen`; nothing if it may.
[[nodiscard]] std::optional<std::string> judge_peer_port(const Config::Peer& peer,
                                                         std::string_view listen,
                                                         bool has_password);

// See config_checks.h.
std::optional<ConfigRefusal> check_peer_secret(const std::string& current, std::string& text);

}  // namespace dyno
