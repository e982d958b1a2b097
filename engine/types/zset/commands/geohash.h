// SPDX-License-Identifier: Apache-2.0
//
// Arithmetic of locations: geohashes, distances, and the geohashes that cover a shape. Pure
// functions of numbers. The formulas and their order of evaluation are part of the contract, since
// clients see distances with all their digits. Units: degrees and metres.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace dyno::geohash {

struct Point {
  double longitude = 0;
  double latitude = 0;
};

// A circle or, upright on the sphere, a box. Lengths are in units of `unit_m` metres.
struct Shape {
  Point centre;
  bool is_box = false;
  double unit_m = 1;
  double radius = 0;
  double width = 0;
  double height = 0;
};

// Scores min <= score < end.
struct ScoreRange {
  double min;
  double end;
};

// Whether the point is within the longitudes and latitudes that have a geohash.
[[nodiscard]] bool is_valid(const Point& point);
// The 52-bit geohash of a valid point.
[[nodiscard]] uint64_t encode(const Point& point);
// The middle of a score's cell. Any score gives some point, even if it is not a geohash.
[[nodiscard]] Point decode_score(double score);
// The geohash as eleven characters, as on geohash.org, where latitudes range from -90 to 90.
[[nodiscard]] std::string text(const Point& point);

// Along a great circle.
[[nodiscard]] double distance_m(const Point& a, const Point& b);
// Whether the point is in the shape. If so, sets its distance from the centre.
[[nodiscard]] bool contains(const Shape& shape, const Point& point, double* distance_m);

// The cells that cover a shape whose centre is valid: its own, then north, south, east, west,
// north-east, north-west, south-east, south-west, except those that the shape cannot reach.
[[nodiscard]] std::vector<ScoreRange> ranges_around(const Shape& shape);
// At most nine cells that cover the longitudes and latitudes between two valid points.
[[nodiscard]] std::vector<ScoreRange> ranges_between(const Point& south_west,
                                                     const Point& north_east);

}  // namespace dyno::geohash
