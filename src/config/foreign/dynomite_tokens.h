// SPDX-License-Identifier: Apache-2.0
//
// A token of Dynomite is the last of a node's range, and one of Dyno the first. This translates in
// both directions, so that the same node owns each key in both.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "ring/core/topology.h"

namespace dyno {

// These return what was expected instead; empty if all is well.

// "5,1005"
[[nodiscard]] std::string parse_dynomite_tokens(std::string_view text, std::vector<Token>* tokens);
// "host:port:rack:dc:token[,token ...] [name]"
[[nodiscard]] std::string parse_dynomite_seed(std::string_view text, NodeSpec* node);
// Replaces each of Dynomite's tokens with the one before it in its rack, plus one; ascending.
[[nodiscard]] std::string translate_dynomite_tokens(std::span<NodeSpec> nodes);

// The tokens by which a client of Dynomite finds this node for the keys that it owns; ascending.
[[nodiscard]] std::vector<Token> dynomite_tokens_of(const Topology::Node& node);

}  // namespace dyno
