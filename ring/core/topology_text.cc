// SPDX-License-Identifier: Apache-2.0
//
// The topology as operators see it: RING DESCRIBE, OWNERS and STATUS, and /cluster_describe.
#include <string>

#include "protocol/check.h"
#include "ring/core/topology.h"

namespace dyno {

std::string Topology::describe(std::span<const PeerAddress> addresses) const {
  std::string text;
  for (const Rack& rack : racks_) {
    text += "rack " + rack.name + " of " + dcs_[rack.dc_index].name + ", number " +
            std::to_string(rack.number) + "\n";
    const std::vector<Ring::Point>& points = rings_[rack.number - 1].points;
    for (size_t i = 0; i < points.size(); ++i) {
      Token last = points[(i + 1) % points.size()].token - 1;
      text += "  " + std::to_string(points[i].token) + " to " + std::to_string(last) + ": " +
              addresses[points[i].node].text() + "\n";
    }
  }
  return text;
}

std::string Topology::describe_owners(Token token, std::span<const PeerAddress> addresses,
                                      std::span<const NodeIndex> leaders) const {
  std::string text = "token " + std::to_string(token) + ", slot " + std::to_string(slot_of(token));
  text += "\n";
  for (const Rack& rack : racks_) {
    NodeIndex index = owner(rack.number, token);
    const Node& node = nodes_[index];
    text += "  " + node.dc + " " + node.rack + " " + addresses[index].text();
    text += std::ranges::count(leaders, index) != 0 ? " leader\n" : "\n";
  }
  return text;
}

std::string Topology::owned_percent(NodeIndex index) const {
  const uint64_t permille = token_count(nodes_[index].ranges) * 1000 >> 32;
  return std::to_string(permille / 10) + "." + std::to_string(permille % 10);
}

std::string Topology::describe_status(std::span<const NodeStatus> statuses,
                                      std::span<const PeerAddress> addresses) const {
  DYNO_CHECK(statuses.size() == nodes_.size());
  std::string text;
  for (size_t i = 0; i < nodes_.size(); ++i) {
    if (!is_listed(static_cast<NodeIndex>(i))) continue;
    const Node& node = nodes_[i];
    text += std::string(statuses[i].state) + " " + node.dc + " " + node.rack + " " +
            addresses[i].text() + " token " +
            (node.tokens.empty() ? "none" : std::to_string(node.tokens.front()));
    if (node.tokens.size() > 1) text += " +" + std::to_string(node.tokens.size() - 1);
    text += " owns " + owned_percent(static_cast<NodeIndex>(i)) + "%";
    if (!statuses[i].note.empty()) text += " " + statuses[i].note;
    for (const std::string& remark : statuses[i].remarks) text += ", " + remark;
    text += "\n";
  }
  return text;
}

std::string Topology::describe_json(std::span<const PeerAddress> addresses) const {
  // Names and hosts need no escapes in JSON: see bad_name() and may_be_host().
  std::string text = "{\"dcs\":[";
  for (const DataCenter& dc : dcs_) {
    if (dc.racks.empty()) continue;
    text +=
        (text.back() == '[' ? "" : ",") + std::string("{\"name\":\"") + dc.name + "\",\"racks\":[";
    for (RackNumber number : dc.racks) {
      const Rack& of = rack(number);
      text += (number == dc.racks.front() ? "" : ",") + std::string("{\"name\":\"") + of.name +
              "\",\"servers\":[";
      bool first = true;
      for (NodeIndex index : of.nodes) {
        const PeerAddress& at = addresses[index];
        for (Token token : nodes_[index].tokens) {
          text += std::string(first ? "" : ",") + "{\"name\":\"" + at.host + "\",\"host\":\"" +
                  at.host + "\",\"port\":" + std::to_string(at.port) +
                  ",\"token\":" + std::to_string(token) + "}";
          first = false;
        }
      }
      text += "]}";
    }
    text += "]}";
  }
  return text + "]}";
}

}  // namespace dyno
