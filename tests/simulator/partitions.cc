// SPDX-License-Identifier: Apache-2.0
//
// The shapes of partitions, and how long they last. Overlapping majorities are Jepsen's "majorities
// ring"; links that go and return one by one are FoundationDB's "swizzle".
#include <algorithm>

#include "tests/simulator/world.h"

namespace dyno::simulator {

// The links from the nodes inside to the others.
World::Links World::links_out_of(const std::function<bool(NodeIndex)>& is_inside) const {
  Links links;
  for (NodeIndex a = 0; a < processes_.size(); ++a) {
    for (NodeIndex b = 0; b < processes_.size(); ++b) {
      if (is_inside(a) && !is_inside(b)) links.push_back({a, b});
    }
  }
  return links;
}

// Each node keeps the links to its neighbours in a circle, which make a majority with it.
World::Links World::links_across() const {
  const auto count = static_cast<int>(processes_.size());
  Links links;
  for (NodeIndex a = 0; a < count; ++a) {
    for (NodeIndex b = 0; b < a; ++b) {
      const int distance = std::min(a - b, count - (a - b));
      if (distance > (count / 2 + 1) / 2) links.push_back({a, b});
    }
  }
  return links;
}

// In one direction.
World::Links World::draw_sides() {
  const int64_t count = std::ssize(processes_);
  if (conditions_.has_ragged_cuts && count > 3 && fault_random_.percent(40)) {
    probe<"fault: majorities overlap">();
    return links_across();
  }
  const auto chosen = static_cast<NodeIndex>(fault_random_.below(count));
  const Topology::Node& like = topology_.node(chosen);
  const uint64_t sides = fault_random_.next();
  switch (fault_random_.below(5)) {
    case 0:
      probe<"fault: node cut off">();
      return links_out_of([&](NodeIndex node) { return node == chosen; });
    case 1:
      probe<"fault: ring split">();
      return links_out_of([&](NodeIndex node) { return (sides >> node % 64 & 1) != 0; });
    case 2:
      probe<"fault: rack cut off">();
      return links_out_of(
          [&](NodeIndex node) { return topology_.node(node).rack_number == like.rack_number; });
    case 3:
      probe<"fault: data center cut off">();
      return links_out_of([&](NodeIndex node) { return topology_.same_dc(node, chosen); });
    default:
      probe<"fault: one link cut">();
      const auto other = static_cast<NodeIndex>(fault_random_.below(count));
      return other == chosen ? Links() : Links{{chosen, other}};
  }
}

World::Links World::draw_partition() {
  const Links sides = draw_sides();
  const bool is_one_way = fault_random_.percent(30);
  if (is_one_way) probe<"fault: one way only">();
  Links links;
  for (auto [a, b] : sides) {
    links.push_back({a, b});
    if (!is_one_way) links.push_back({b, a});
  }
  return links;
}

int64_t World::draw_cut_us() {
  return fault_random_.percent(80) ? fault_random_.between(100, 4000) * kMs
                                   : fault_random_.between(4, 20) * kSecond;
}

void World::make_partition() {
  // The end of another partition would end a part of the long one.
  if (conditions_.long_cut_us > 0) return;
  const Links links = draw_partition();
  if (!conditions_.has_ragged_cuts || fault_random_.percent(50))
    return cut_links(links, draw_cut_us());
  probe<"fault: links cut one by one">();
  for (const auto& link : links) {
    at(fault_random_.below(2 * kSecond), [this, link] {
      if (!calm_) cut_links({link}, fault_random_.between(100, 5000) * kMs);
    });
  }
}

// A node that stands still or is dead for that long is cut off, too.
void World::make_long_cut() {
  const auto node = static_cast<NodeIndex>(fault_random_.below(node_count()));
  if (may_lose(node) && fault_random_.percent(50)) {
    if (fault_random_.percent(50)) {
      probe<"fault: process dead for long">();
      return restart_after(node, conditions_.long_cut_us);
    }
    probe<"fault: process stopped for long">();
    return pause(node, conditions_.long_cut_us);
  }
  Links links;
  while (links.empty()) links = draw_partition();
  conditions_.long_cut_us > 180 * kSecond ? probe<"fault: cut for more than three minutes">()
                                          : probe<"fault: cut for up to three minutes">();
  cut_links(links, conditions_.long_cut_us);
}

void World::cut_links(const Links& links, int64_t for_us) {
  for (auto [a, b] : links) set_blocked(a, b, true);
  std::string text = "cut:";
  for (auto [a, b] : links) text += " " + std::to_string(a) + ">" + std::to_string(b);
  note("", text);
  trace(7, links.size());
  at(for_us, [this, links] {
    for (auto [a, b] : links) set_blocked(a, b, false);
  });
}

}  // namespace dyno::simulator
