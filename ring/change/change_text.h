// SPDX-License-Identifier: Apache-2.0
//
// Changes of the members as operators see them, in RING PLAN, RING STATUS and RING TASKS.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "ring/change/member_edit.h"
#include "ring/core/topology.h"

namespace dyno {

// What the edit that leads from `present` to `edited` would do, in lines that end with \n.
[[nodiscard]] std::string describe_plan(const RingDocument& present, const RingDocument& edited,
                                        const MemberFacts& facts);
// "2 nodes join, 1 node leaves"; empty if the layouts are equal.
[[nodiscard]] std::string describe_moves(const Layout& from, const Layout& to);
// "spare", "joining", "leaving" or "removed"; empty for a member that has ranges, and keeps some.
[[nodiscard]] std::string_view role_text(const RingDocument::Member& member);
// The command that makes a replica of a spare, which is reached at `address`.
[[nodiscard]] std::string command_to_add(const Topology& topology, NodeIndex spare,
                                         const PeerAddress& address);
// Adds names, roles, future shares and the epoch, unless that is 0. The spans are by node.
void add_member_remarks(const Topology& topology, NodeIndex self,
                        std::span<const PeerAddress> addresses, std::span<NodeStatus> statuses);
// The spares of racks without active members, which get ranges only by a plan.
[[nodiscard]] std::vector<NodeIndex> spares_of_new_racks(const RingDocument& document);

}  // namespace dyno
