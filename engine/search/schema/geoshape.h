// SPDX-License-Identifier: Apache-2.0
//
// The points and polygons of GEOSHAPE fields. GEOS compares them, in a plane. So an edge on the
// sphere is replaced by straight pieces that keep within about a metre of its great circle, and the
// longitudes of a polygon that crosses the antimeridian run on beyond 180.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/search/schema/effort.h"

namespace dyno::search {

// The least x, the least y, the greatest x and the greatest y. A polygon goes on with its rings,
// the outer one first: each is its number of points, and then the x and y of each.
using Geoshape = std::vector<double>;
inline constexpr size_t kGeoshapeBoxNumbers = 4;

// From well-known text. Empty after an error, which says where it is.
[[nodiscard]] Geoshape parse_geoshape(std::string_view text, bool is_spherical, std::string* error);

// How a document's shape lies to that of a query.
enum class Relation : uint8_t { kWithin, kContains, kIntersects, kDisjoint };
inline constexpr std::string_view kRelationNames[] = {"WITHIN", "CONTAINS", "INTERSECTS",
                                                      "DISJOINT"};

// Compares many shapes with that of a query.
class GeoshapeTest {
 public:
  enum class Verdict : uint8_t { kNo, kYes, kOpen };

  GeoshapeTest(const Geoshape& shape, Relation relation, bool is_spherical);
  ~GeoshapeTest();

  // The least x of each shape that passes is in one of these intervals.
  [[nodiscard]] std::vector<std::pair<double, double>> left_edges() const;
  // By the first numbers of a shape alone.
  [[nodiscard]] Verdict judge_box(std::span<const double> box) const;
  // It is open if too many edges of the two are near each other, or if GEOS or the effort fails.
  [[nodiscard]] Verdict judge(const Geoshape& shape, Effort& effort) const;

 private:
  struct Prepared;

  Geoshape shape_;
  Relation relation_;
  std::vector<Geoshape> boxes_;  // On the sphere, also a turn to the east and one to the west.
  std::unique_ptr<Prepared> prepared_;
};

}  // namespace dyno::search
