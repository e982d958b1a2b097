// SPDX-License-Identifier: Apache-2.0
#include "engine/types/zset/commands/polygon.h"

#include <algorithm>
#include <cmath>
#include <numbers>
#include <utility>

namespace dyno::geohash {

Polygon::Polygon(std::vector<Point> vertices) : vertices_(std::move(vertices)) {
  const auto [west, east] = std::ranges::minmax(vertices_, {}, &Point::longitude);
  const auto [south, north] = std::ranges::minmax(vertices_, {}, &Point::latitude);
  south_west_ = {west.longitude, south.latitude};
  north_east_ = {east.longitude, north.latitude};
}

Point Polygon::centre() const {
  constexpr double kRadians = std::numbers::pi / 180;
  double x = 0;
  double y = 0;
  double z = 0;
  for (const auto& [longitude, latitude] : vertices_) {
    x += std::cos(latitude * kRadians) * std::cos(longitude * kRadians);
    y += std::cos(latitude * kRadians) * std::sin(longitude * kRadians);
    z += std::sin(latitude * kRadians);
  }
  return {std::atan2(y, x) / kRadians, std::atan2(z, std::sqrt(x * x + y * y)) / kRadians};
}

// It is inside if the way to the east crosses an odd number of edges.
bool Polygon::contains(const Point& point) const {
  bool is_inside = false;
  Point from = vertices_.back();
  for (const Point& to : vertices_) {
    if ((from.latitude > point.latitude) != (to.latitude > point.latitude)) {
      const double share = (point.latitude - from.latitude) / (to.latitude - from.latitude);
      is_inside ^= point.longitude < from.longitude + share * (to.longitude - from.longitude);
    }
    from = to;
  }
  return is_inside;
}

}  // namespace dyno::geohash
