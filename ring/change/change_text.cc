// SPDX-License-Identifier: Apache-2.0
#include "ring/change/change_text.h"

#include <algorithm>
#include <cstdio>
#include <set>

#include "ring/change/layout.h"

namespace dyno {
namespace {

std::string share_text(const RangeSet& ranges) {
  const uint64_t permille = token_count(ranges) * 1000 >> 32;
  return std::to_string(permille / 10) + "." + std::to_string(permille % 10) + "%";
}

std::string size_text(uint64_t bytes) {
  const bool is_large = bytes >= uint64_t{10} << 30;
  char text[32];
  (void)std::snprintf(text, sizeof text, "%.1f %s",
                      static_cast<double>(bytes) / (is_large ? 1 << 30 : 1 << 20),
                      is_large ? "GiB" : "MiB");
  return text;
}

std::string counted(size_t count, std::string_view one, std::string_view several) {
  return std::to_string(count) + " " + std::string(count == 1 ? one : several);
}

size_t racks_in(const RingDocument& document, const Layout& layout, size_t dc) {
  std::set<RackNumber> racks;
  for (NodeIndex node = 0; node < layout.size(); ++node) {
    const RackNumber rack = document.members[node].rack;
    if (!layout[node].empty() && document.racks[rack - 1].dc == dc) racks.insert(rack);
  }
  return racks.size();
}

class PlanText {
 public:
  PlanText(const RingDocument& present, const RingDocument& edited, const MemberFacts& facts)
      : present_(present),
        edited_(edited),
        facts_(facts),
        from_(settled_layout(edited)),
        to_(target_layout(edited)),
        peaks_(peak_bytes(edited, to_, facts.memory)) {}

  [[nodiscard]] std::string make() {
    const std::string moves = describe_moves(from_, to_);
    text_ = (moves.empty() ? "no keys move" : moves) + "\n";
    for (NodeIndex node = 0; node < to_.size(); ++node) add_node(node);
    for (size_t dc = 0; dc < edited_.dcs.size(); ++dc) add_dc(dc);
    if (copied_ != 0) text_ += "about " + size_text(copied_) + " to copy\n";
    if (edited_.phase != ChangePhase::kStable) warn("it begins when the present change has ended");
    if (present_.epoch == 0)
      warn("after the first change, no node can go back to an older version");
    return text_ + warnings_;
  }

 private:
  void warn(const std::string& text) { warnings_ += "warning: " + text + "\n"; }

  void add_node(NodeIndex node) {
    const RingDocument::Member& member = edited_.members[node];
    const std::string address = facts_.addresses[node].text();
    if (!facts_.is_up[node] && !to_[node].empty()) warn(address + " is down: the change waits");
    if (from_[node] == to_[node] && member.role == present_.members[node].role) return;
    const RingDocument::Rack& rack = edited_.racks[member.rack - 1];
    text_ += "  " + edited_.dcs[rack.dc] + " " + rack.name + " " + address + " owns " +
             share_text(from_[node]) + " -> " + share_text(to_[node]);
    if (!role_text(member).empty()) text_.append(", ").append(role_text(member));
    if (!without(to_[node], from_[node]).empty()) add_memory(node);
    text_ += "\n";
    const bool has_data = member.role == Role::kDead || present_.runs(node);
    if (member.is_gone() && !present_.members[node].is_gone() && has_data) {
      warn("writes that only " + address + " has are lost, and it cannot return with its data");
    }
  }

  void add_memory(NodeIndex node) {
    const MemoryUse& memory = facts_.memory[node];
    const uint64_t own = edited_.members[node].tokens.empty() ? 0 : memory.used_bytes;
    copied_ += peaks_[node] - own;
    text_ += ", gets " + size_text(peaks_[node] - own) + ", needs " + size_text(peaks_[node]);
    if (memory.limit_bytes == 0) return;
    text_ += " of " + size_text(memory.limit_bytes);
    if (peaks_[node] <= memory.limit_bytes / 5 * 4) return;
    warn(facts_.addresses[node].text() + " would use " +
         std::to_string(100 * peaks_[node] / memory.limit_bytes) + "% of its memory");
  }

  void add_dc(size_t dc) {
    const size_t before = racks_in(edited_, from_, dc);
    const size_t after = racks_in(edited_, to_, dc);
    if (before + after == 0) return;
    const auto quorum = [](size_t racks) { return racks == 0 ? 0 : racks / 2 + 1; };
    const auto change = [](size_t a, size_t b) {
      return std::to_string(a) + (a == b ? "" : " -> " + std::to_string(b));
    };
    const std::string& name = edited_.dcs[dc];
    text_ += "data center " + name + ": copies " + change(before, after) + ", quorum " +
             change(quorum(before), quorum(after)) + "\n";
    if (after == before) return;
    if (after == 0) {
      warn(name + " will have no data: move its clients to another data center first");
    } else if (after == 1) {
      warn(name + " will have only one copy of each key");
    } else if (after == 2) {
      warn("with two racks, quorum requests in " + name + " fail while one node is down");
    }
  }

  const RingDocument& present_;
  const RingDocument& edited_;
  const MemberFacts& facts_;
  const Layout from_;
  const Layout to_;
  const std::vector<uint64_t> peaks_;
  uint64_t copied_ = 0;
  std::string text_;
  std::string warnings_;
};

}  // namespace

std::string_view role_text(const RingDocument::Member& member) {
  switch (member.role) {
    case Role::kSpare:
      return "spare";
    case Role::kActive:
      return member.tokens.empty() ? "joining" : "";
    case Role::kLeaving:
    case Role::kLeft:
      return "leaving";
    default:
      return "removed";
  }
}

std::string command_to_add(const Topology& topology, NodeIndex spare, const PeerAddress& address) {
  const Topology::Node& node = topology.node(spare);
  const std::string command = "RING PLAN ADD ";
  if (topology.dcs()[node.dc_index].racks.empty()) return command + "DC " + node.dc;
  if (!topology.rack(node.rack_number).nodes.empty()) return command + address.text();
  return command + "RACK " + node.dc + ":" + node.rack;
}

std::string describe_plan(const RingDocument& present, const RingDocument& edited,
                          const MemberFacts& facts) {
  return PlanText(present, edited, facts).make();
}

std::string describe_moves(const Layout& from, const Layout& to) {
  size_t joining = 0;
  size_t leaving = 0;
  size_t others = 0;
  for (size_t node = 0; node < to.size(); ++node) {
    if (from[node] != to[node])
      ++(from[node].empty() ? joining : to[node].empty() ? leaving : others);
  }
  std::string text = joining == 0 ? "" : counted(joining, "node joins", "nodes join");
  if (joining != 0 && leaving != 0) text += " and ";
  if (leaving != 0) text += counted(leaving, "node leaves", "nodes leave");
  return text.empty() && others != 0 ? std::to_string(others) + " nodes even out their shares"
                                     : text;
}

void add_member_remarks(const Topology& topology, NodeIndex self,
                        std::span<const PeerAddress> addresses, std::span<NodeStatus> statuses) {
  if (topology.epoch() == 0) return;
  const Layout target = target_layout(topology.document());
  for (NodeIndex node = 0; node < std::min(statuses.size(), target.size()); ++node) {
    const RingDocument::Member& member = topology.member(node);
    std::vector<std::string>& remarks = statuses[node].remarks;
    if (!role_text(member).empty()) remarks.emplace_back(role_text(member));
    if (member.role == Role::kSpare) {
      remarks.push_back(command_to_add(topology, node, addresses[node]) + " makes it a replica");
    }
    if (target[node] != topology.node(node).ranges) {
      remarks.push_back("will own " + share_text(target[node]));
    }
    if (member.founded_with.empty() && member.name != addresses[node].text()) {
      remarks.push_back("named " + member.name);
    }
    if (node != self) continue;
    remarks.push_back("epoch " + std::to_string(topology.epoch()));
    if (topology.phase() == ChangePhase::kStable) continue;
    remarks.back().append(" in phase ").append(phase_name(topology.phase()));
  }
}

std::vector<NodeIndex> spares_of_new_racks(const RingDocument& document) {
  RackSet active;
  for (const RingDocument::Member& member : document.members) {
    if (member.role == Role::kActive) active.insert(member.rack);
  }
  std::vector<NodeIndex> spares;
  for (NodeIndex node = 0; node < document.members.size(); ++node) {
    const RingDocument::Member& member = document.members[node];
    if (member.role == Role::kSpare && !active.contains(member.rack)) spares.push_back(node);
  }
  return spares;
}

}  // namespace dyno
