// SPDX-License-Identifier: Apache-2.0
//
// The last hour of each node's main figures, a point every ten seconds. All nodes take theirs at
// the same Unix times, so that points add up. About 20 KB a node. Not thread-safe.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <iterator>
#include <map>
#include <string_view>
#include <vector>

#include "protocol/figure_messages.h"
#include "ring/core/topology.h"

namespace dyno {

struct Series {
  std::string_view figure;  // See node_sampler.h.
  bool adds_up = true;      // Otherwise the ring's value is the largest of any node.
};
// The order is that of ReportedPoint::values, so new ones come last.
inline constexpr Series kSeries[] = {{"requests"},      {"errors"},       {"p50_us", false},
                                     {"p99_us", false}, {"cores", false}, {"memory"},
                                     {"disk"},          {"clients"},      {"held_writes"}};

class History {
 public:
  static constexpr int64_t kStepS = 10;
  static constexpr int64_t kSpanS = 3600;

  struct Point {
    int64_t at_s = 0;                                // The end of its step.
    std::array<float, std::size(kSeries)> values{};  // NaN: unknown.
  };
  using Points = std::deque<Point>;  // Oldest first.

  // Ignores a point that it has, or whose time is no step of the last hour.
  void add(NodeIndex node, const ReportedPoint& point, int64_t now_s);
  void forget_old(int64_t now_s);
  void forget(NodeIndex node) { points_.erase(node); }

  [[nodiscard]] const std::map<NodeIndex, Points>& all() const { return points_; }
  [[nodiscard]] const Points& of(NodeIndex node) const;
  [[nodiscard]] std::vector<ReportedPoint> after(NodeIndex node, int64_t after_s) const;
  // 0: there is none.
  [[nodiscard]] int64_t newest_s(NodeIndex node) const;

  // The nodes together, for each step at which any has a point.
  [[nodiscard]] std::vector<Point> totals() const;

 private:
  std::map<NodeIndex, Points> points_;
};

}  // namespace dyno
