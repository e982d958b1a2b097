// SPDX-License-Identifier: Apache-2.0
#include "src/routing/scatter/ring_cursor.h"

#include <algorithm>
#include <string_view>

#include "protocol/number.h"
#include "src/peers/serving/request_text.h"
#include "src/routing/requests/merged_replies.h"
#include "src/routing/scatter/split_command.h"

namespace dyno {
namespace {

// Where the ring's SCAN begins with this node.
uint64_t first_cursor(const Topology::Rack& rack, NodeIndex node) {
  return rack.nodes.size() == 1 ? 0 : (uint64_t{node} + 1) << kNodeCursorBits;
}

std::string head_of_page(uint64_t cursor) {
  const std::string text = std::to_string(cursor);
  return "*2\r\n$" + std::to_string(text.size()) + "\r\n" + text + "\r\n";
}

}  // namespace

bool is_cursor_of_whole_rack(const Topology& topology, uint64_t cursor) {
  const auto is_whole = [](const Topology::Rack& rack) { return rack.nodes.size() == 1; };
  return cursor <= kNodeCursorMask && std::ranges::any_of(topology.racks(), is_whole);
}

bool is_cursor_of_retired(const Topology& topology, uint64_t cursor) {
  bool is_known = false;
  for (NodeIndex node = 0; node < topology.nodes().size(); ++node) {
    // A rack does not list its retired nodes.
    const auto in_rack = std::ranges::count(topology.nodes(), topology.node(node).rack_number,
                                            &Topology::Node::rack_number);
    if (cursor >> kNodeCursorBits != (in_rack == 1 ? 0 : uint64_t{node} + 1)) continue;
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
  return head_of_page(next).append(rest);
}

ScanStretch stretch_at(const Topology& topology, RackNumber rack, uint64_t cursor) {
  const uint64_t named = cursor >> kNodeCursorBits;
  if (named != 0 && named <= topology.nodes().size()) cursor = 0;
  ScanStretch stretch{std::min(cursor, kSlotCursorEnd), kSlotCursorEnd, {}};
  const auto slot = static_cast<SlotIndex>(std::min(stretch.begin, kSlotCursorEnd - 1) >> 32);
  const TokenRange tokens = tokens_of(slot);
  for (const NodeIndex node : topology.rack(rack).nodes) {
    const RangeSet& ranges = topology.node(node).ranges;
    const auto range = std::ranges::lower_bound(ranges, tokens.first, {}, &TokenRange::last);
    if (range == ranges.end() || range->first > tokens.last) continue;
    stretch.owners.push_back(node);
    const uint64_t whole_slots = (uint64_t{range->last} + 1) / kTokensPerSlot;
    stretch.end = (range->covers(tokens) ? whole_slots : uint64_t{slot} + 1) << 32;
  }
  return stretch;
}

std::string joined_page(const std::vector<std::string>& pages, uint64_t end,
                        const Keyspace& keyspace, int db) {
  std::vector<std::string> arrays;
  for (const std::string& page : pages) {
    if (is_error_reply(page)) return page;
    std::vector<std::string> pair = replies_of_exec(page);
    const auto next =
        pair.size() == 2 ? parse_uint64(bulk_of_reply(pair[0]).value_or("")) : std::nullopt;
    if (!next) return std::string(kNotUnderstood);
    if (*next != 0) end = std::min(end, *next);
    arrays.push_back(std::move(pair[1]));
  }
  size_t count = 0;
  std::string names;
  for (const std::string& array : arrays) {
    const auto elements = elements_of_reply(array);
    if (!elements) return std::string(kNotUnderstood);
    for (const std::string_view name : *elements) {
      const KeyHash hash = keyspace.hash(bulk_of_reply(name).value_or(""));
      if ((uint64_t{hash.slot()} << 32 | position_in_slot(hash.inner, db)) >= end) continue;
      names += name;
      ++count;
    }
  }
  return head_of_page(end == kSlotCursorEnd ? 0 : end) + "*" + std::to_string(count) + "\r\n" +
         names;
}

}  // namespace dyno
