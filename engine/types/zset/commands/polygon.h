// SPDX-License-Identifier: Apache-2.0
//
// The polygon of GEOSEARCH. As in Valkey, its edges are straight on a map of longitudes and
// latitudes, and so do not cross the 180th meridian.
#pragma once

#include <vector>

#include "engine/types/zset/commands/geohash.h"

namespace dyno::geohash {

class Polygon {
 public:
  // REQUIRES: at least three valid points.
  explicit Polygon(std::vector<Point> vertices);

  // Distances are measured from here: the mean of the vertices on the sphere.
  [[nodiscard]] Point centre() const;
  [[nodiscard]] bool contains(const Point& point) const;
  [[nodiscard]] std::vector<ScoreRange> ranges() const {
    return ranges_between(south_west_, north_east_);
  }

 private:
  std::vector<Point> vertices_;
  Point south_west_;
  Point north_east_;
};

}  // namespace dyno::geohash
