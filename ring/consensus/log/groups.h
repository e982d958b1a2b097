// SPDX-License-Identifier: Apache-2.0
//
// A group is a set of replicas in one data center, one of each rack, with all ranges that they
// share. Every node computes the same groups from the same layout. Constant once made.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "ring/core/topology.h"

namespace dyno {

// A hash of members and ranges: a group that gains or loses either is another one.
using GroupId = uint64_t;

struct Group {
  [[nodiscard]] bool has(NodeIndex node) const { return std::ranges::count(members, node) != 0; }
  // REQUIRES: has(node).
  [[nodiscard]] size_t place_of(NodeIndex node) const {
    return static_cast<size_t>(std::ranges::find(members, node) - members.begin());
  }
  [[nodiscard]] bool covers(Token token) const {
    const auto found = std::ranges::lower_bound(ranges, token, {}, &TokenRange::last);
    return found != ranges.end() && found->first <= token;
  }
  // A majority of the members, unless fewer than that have not been removed.
  [[nodiscard]] size_t quorum(const Topology& topology) const;

  GroupId id = 0;
  uint16_t dc = 0;
  std::vector<NodeIndex> members;  // Ascending.
  RangeSet ranges;
};

class Groups {
 public:
  static constexpr size_t kNone = SIZE_MAX;

  // `layout` has the ranges of each node of the topology.
  Groups(const Topology& topology, const Layout& layout);
  // By who owns what in the topology's phase.
  explicit Groups(const Topology& topology);

  [[nodiscard]] const std::vector<Group>& all() const { return groups_; }
  // The place in all(); kNone: the data center has no owners.
  [[nodiscard]] size_t find(uint16_t dc, Token token) const {
    const std::vector<Stretch>& stretches = by_dc_[dc];
    const auto found = std::ranges::lower_bound(stretches, token, {}, &Stretch::last);
    return found == stretches.end() ? kNone : found->group;
  }
  [[nodiscard]] size_t find(GroupId id) const;

 private:
  struct Stretch {
    Token last = 0;
    size_t group = 0;
  };

  void add_dc(const Topology& topology, const Layout& layout, uint16_t dc);

  std::vector<Group> groups_;
  std::vector<std::vector<Stretch>> by_dc_;
};
using SharedGroups = std::shared_ptr<const Groups>;

}  // namespace dyno
