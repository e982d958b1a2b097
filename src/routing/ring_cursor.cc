// SPDX-License-Identifier: Apache-2.0
#include "src/routing/ring_cursor.h"

#include <algorithm>
#include <string_view>

#include "protocol/number.h"
#include "src/peers/request_text.h"
#include "src/routing/merged_replies.h"

namespace dyno {
namespace {

// Where the ring's SCAN begins with this node.
uint64_t first_cursor(const Topology::Rack& rack, NodeIndex node) {
  return rack.nodes.size() == 1 ? 0 : (uint64_t{node} + 1) << kNodeCursorBits;
}

}  // namespace

bool is_cursor_of_whole_rack(const Topology& topology, uint64_t cursor) {
  const auto is_whole = [](const Topology::Rack& rack) { return rack.nodes.size() == 1; };
  return cursor <= kNodeCursorMask && std::ranges::any_of(topology.racks(), is_whole);
}

bool is_cursor_of_retired(const Topology& topology, uint64_t cursor) {
  bool is_known = false;
  for (NodeIndex node = 0; node < topology.nodes().size(); ++node) {
    const Topology::Rack& rack = topology.rack(topology.node(node).rack_number);
    if (first_cursor(rack, node) != (cursor & ~kNodeCursorMask)) continue;
    if (!topology.is_retired(node)) return false;
    is_known = true;
  }
  return is_known;
}

std::string with_ring_cursor(const std::string& reply, const Topology& topology, NodeIndex node) {
  constexpr std::string_view kHead = "*2\r\n";
  if (!reply.starts_with(kHead)) return reply;
  std::string_view rest = std::string_view(reply).substr(kHead.size());
  auto bulk = bulk_of_reply(rest);
  auto own = bulk ? parse_uint64(*bulk) : std::nullopt;
  if (!own) return std::string(kNotUnderstood);
  rest.remove_prefix(static_cast<size_t>(bulk->data() - rest.data()) + bulk->size() + 2);
  const Topology::Rack& rack = topology.rack(topology.node(node).rack_number);
  uint64_t next = first_cursor(rack, node) | *own;
  if (*own == 0) {
    const auto after = std::ranges::find(rack.nodes, node) + 1;
    next = after == rack.nodes.end() ? 0 : first_cursor(rack, *after);
  }
  std::string text = std::to_string(next);
  std::string out(kHead);
  out += "$" + std::to_string(text.size()) + "\r\n" + text + "\r\n";
  return out.append(rest);
}

}  // namespace dyno
