// SPDX-License-Identifier: Apache-2.0
#include "src/admin/history.h"

#include <algorithm>
#include <cmath>
#include <limits>

namespace dyno {

void History::add(NodeIndex node, const ReportedPoint& point, int64_t now_s) {
  // The clock of its node may be a little ahead.
  if (point.at_s % kStepS != 0 || point.at_s < now_s - kSpanS || point.at_s > now_s + kStepS)
    return;
  Points& points = points_[node];
  const auto place = std::ranges::lower_bound(points, point.at_s, {}, &Point::at_s);
  if (place != points.end() && place->at_s == point.at_s) return;
  Point kept{.at_s = point.at_s};
  kept.values.fill(std::numeric_limits<float>::quiet_NaN());
  std::copy_n(point.values.begin(), std::min(point.values.size(), kept.values.size()),
              kept.values.begin());
  points.insert(place, kept);
}

void History::forget_old(int64_t now_s) {
  for (auto& [node, points] : points_) {
    while (!points.empty() && points.front().at_s < now_s - kSpanS) points.pop_front();
    // The clock was set back.
    while (!points.empty() && points.back().at_s > now_s + kStepS) points.pop_back();
  }
  std::erase_if(points_, [](const auto& entry) { return entry.second.empty(); });
}

const History::Points& History::of(NodeIndex node) const {
  static const Points kNone;
  const auto found = points_.find(node);
  return found == points_.end() ? kNone : found->second;
}

std::vector<ReportedPoint> History::after(NodeIndex node, int64_t after_s) const {
  std::vector<ReportedPoint> later;
  for (const Point& point : of(node)) {
    if (point.at_s <= after_s) continue;
    later.push_back({point.at_s, {point.values.begin(), point.values.end()}});
  }
  return later;
}

int64_t History::newest_s(NodeIndex node) const {
  return of(node).empty() ? 0 : of(node).back().at_s;
}

std::vector<History::Point> History::totals() const {
  std::map<int64_t, Point> by_time;
  for (const auto& [node, points] : points_) {
    for (const Point& point : points) {
      const auto [entry, is_first] = by_time.try_emplace(point.at_s, point);
      for (size_t i = 0; i < point.values.size() && !is_first; ++i) {
        float& total = entry->second.values[i];
        const float value = point.values[i];
        const bool adds = kSeries[i].adds_up && !std::isnan(total) && !std::isnan(value);
        total = adds ? total + value : std::fmax(total, value);
      }
    }
  }
  std::vector<Point> totals;
  for (const auto& [at_s, total] : by_time) totals.push_back(total);
  return totals;
}

}  // namespace dyno
