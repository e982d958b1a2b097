// SPDX-License-Identifier: Apache-2.0
//
// What a member is called in proofs (addressed_proof.h): the same in all epochs, at any address.
#pragma once

#include <string>
#include <vector>

#include "ring/core/topology.h"

namespace dyno {

// A founder has its place besides its number. One of them mostly outlasts a mistake in ring.seeds,
// so that the dialer gets as far as the refusal that keeps it from serving an empty memory.
[[nodiscard]] inline std::vector<std::string> member_names(const std::string& cluster,
                                                           const Topology& topology,
                                                           NodeIndex node) {
  const auto sized = [](const std::string& text) {
    return std::to_string(text.size()) + ":" + text;
  };
  const RingDocument::Member& member = topology.member(node);
  std::vector<std::string> names{sized(cluster) + " number " + std::to_string(node) + " " +
                                 std::to_string(member.succeeded)};
  if (!member.founded_with.empty()) {
    names.push_back(sized(cluster) + " place " + sized(topology.node(node).dc) +
                    sized(topology.node(node).rack) + std::to_string(member.founded_with.front()));
  }
  return names;
}

}  // namespace dyno
