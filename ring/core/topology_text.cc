// SPDX-License-Identifier: Apache-2.0
//
// The topology as operators see it: RING DESCRIBE, OWNERS and STATUS, and /cluster_describe.
#include <string>

#include "protocol/check.h"
#include "protocol/json_writer.h"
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

std::string Topology::describe_json(std::span<const PeerAddress> addresses,
                                    std::vector<Token> (*tokens_of)(const Node&)) const {
  JsonWriter json;
  json.open('{').name("dcs").open('[');
  for (const DataCenter& dc : dcs_) {
    if (dc.racks.empty()) continue;
    json.open('{').add("name", dc.name).name("racks").open('[');
    for (const RackNumber number : dc.racks) {
      json.open('{').add("name", rack(number).name).name("servers").open('[');
      for (const NodeIndex index : rack(number).nodes) {
        const PeerAddress& at = addresses[index];
        for (const Token token : tokens_of ? tokens_of(node(index)) : node(index).tokens) {
          json.open('{').add("name", at.host).add("host", at.host).add("port", at.port);
          json.add("token", token).close('}');
        }
      }
      json.close(']').close('}');
    }
    json.close(']').close('}');
  }
  return json.close(']').close('}').text();
}

}  // namespace dyno
