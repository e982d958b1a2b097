// SPDX-License-Identifier: Apache-2.0
#include "engine/search/schema/geoshape.h"

#define GEOS_USE_ONLY_R_API
#include <geos_c.h>

#include <algorithm>
#include <cmath>
#include <numbers>

#include "engine/search/schema/query_reader.h"
#include "protocol/check.h"

namespace dyno::search {

constexpr double kFullTurn = 360;
constexpr double kShifts[] = {0, kFullTurn, -kFullTurn};

// GEOS wants a context for each thread that calls it.
class Geos {
 public:
  Geos() : context_(GEOS_init_r()) {}
  Geos(const Geos&) = delete;
  Geos& operator=(const Geos&) = delete;
  ~Geos() { GEOS_finish_r(context_); }

  struct Destroy {
    GEOSContextHandle_t context;
    void operator()(GEOSGeometry* made) const { GEOSGeom_destroy_r(context, made); }
    void operator()(const GEOSPreparedGeometry* made) const {
      GEOSPreparedGeom_destroy_r(context, made);
    }
  };
  using Geometry = std::unique_ptr<GEOSGeometry, Destroy>;
  using PreparedGeometry = std::unique_ptr<const GEOSPreparedGeometry, Destroy>;

  // REQUIRES: each ring is closed, and has at least four points.
  [[nodiscard]] Geometry make(const Geoshape& shape, double shift = 0) const {
    std::vector<GEOSGeometry*> rings;
    for (size_t at = kGeoshapeBoxNumbers; at < shape.size();) {
      const auto count = static_cast<unsigned>(shape[at++]);
      GEOSCoordSequence* points = GEOSCoordSeq_create_r(context_, count, 2);
      for (unsigned i = 0; i < count; ++i, at += 2) {
        GEOSCoordSeq_setXY_r(context_, points, i, shape[at] + shift, shape[at + 1]);
      }
      rings.push_back(GEOSGeom_createLinearRing_r(context_, points));
      DYNO_CHECK(rings.back() != nullptr);
    }
    return {rings.empty() ? GEOSGeom_createPointFromXY_r(context_, shape[0] + shift, shape[1])
                          : GEOSGeom_createPolygon_r(context_, rings.front(), rings.data() + 1,
                                                     static_cast<unsigned>(rings.size() - 1)),
            {context_}};
  }
  [[nodiscard]] PreparedGeometry prepare(const Geometry& geometry) const {
    return {GEOSPrepare_r(context_, geometry.get()), {context_}};
  }
  // Empty if it is valid.
  [[nodiscard]] std::string flaw_of(const Geoshape& shape) const {
    char* reason = GEOSisValidReason_r(context_, make(shape).get());
    const std::string text = reason == nullptr ? "GEOS cannot check it" : reason;
    GEOSFree_r(context_, reason);
    return text == "Valid Geometry" ? "" : text;
  }
  // 1 if it holds, 0 if not, and 2 after a failure. kDisjoint is taken for kIntersects.
  [[nodiscard]] int relate(const Geometry& shape, Relation relation,
                           const PreparedGeometry& asked) const {
    const auto test = relation == Relation::kWithin     ? GEOSPreparedContains_r
                      : relation == Relation::kContains ? GEOSPreparedWithin_r
                                                        : GEOSPreparedIntersects_r;
    return test(context_, asked.get(), shape.get());
  }

 private:
  GEOSContextHandle_t context_;
};

namespace {

// GEOS compares each two edges whose boxes overlap, and cannot be interrupted. So it gets only
// shapes with few such pairs.
class EdgeBoxes {
 public:
  void add(const Geoshape& shape, double shift = 0) {
    for (size_t at = kGeoshapeBoxNumbers; at < shape.size();) {
      const size_t end = at + 1 + 2 * static_cast<size_t>(shape[at]);
      for (at += 3; at < end; at += 2) {
        const auto [west, east] = std::minmax(shape[at - 2], shape[at]);
        const auto [south, north] = std::minmax(shape[at - 1], shape[at + 1]);
        boxes_.push_back({west + shift, south, east + shift, north, shapes_});
      }
    }
    ++shapes_;
  }

  // Of two shapes, it counts only pairs with an edge of each. It is true too once
  // may_look(number of boxes) is false.
  [[nodiscard]] bool have_many_overlaps(const auto& may_look) {
    constexpr size_t kOverlapsMax = 200'000;
    std::ranges::sort(boxes_, {}, &Box::west);
    size_t overlaps = 0;
    for (auto box = boxes_.begin(); box != boxes_.end(); ++box) {
      auto other = box + 1;
      for (; other != boxes_.end() && other->west <= box->east; ++other) {
        const bool counts = shapes_ == 1 || other->shape != box->shape;
        overlaps += counts && other->south <= box->north && box->south <= other->north ? 1 : 0;
      }
      if (overlaps > kOverlapsMax || !may_look(static_cast<size_t>(other - box - 1))) return true;
    }
    return false;
  }

 private:
  struct Box {
    double west;
    double south;
    double east;
    double north;
    int shape;
  };

  std::vector<Box> boxes_;
  int shapes_ = 0;
};

// The limit is no time, because all replicas have to agree on which documents fit.
bool is_tangled(const Geoshape& polygon) {
  constexpr size_t kLooksMax = 10'000'000;
  EdgeBoxes edges;
  edges.add(polygon);
  size_t looks = 0;
  return edges.have_many_overlaps([&](size_t more) { return (looks += more) <= kLooksMax; });
}

bool are_entangled(const Geoshape& shape, const Geoshape& other, double shift, Effort& effort) {
  constexpr size_t kFewPairsOfNumbers = 400'000;
  if (shape.size() * other.size() < kFewPairsOfNumbers) return false;
  EdgeBoxes edges;
  edges.add(shape);
  edges.add(other, shift);
  return edges.have_many_overlaps([&](size_t looks) { return effort.spend(looks); });
}

// GEOS has a reader too, but that one recurses without a limit, and names no position.
class WktParser {
 public:
  WktParser(std::string_view text, bool is_spherical) : in_(text), is_spherical_(is_spherical) {}

  Geoshape parse(std::string* error) {
    std::vector<Ring> rings;
    const bool is_point = in_.take_word("POINT");
    if (!is_point && !in_.take_word("POLYGON")) in_.expect("POINT or POLYGON");
    in_.require("(");
    do {
      rings.push_back(is_point ? Ring{vertex()} : ring());
    } while (!is_point && in_.take(","));
    in_.require(")");
    if (!in_.is_at_end()) in_.expect("the end of the shape");
    *error = in_.error();
    if (!error->empty()) return {};
    if (is_spherical_) align(&rings);
    Geoshape shape = {HUGE_VAL, HUGE_VAL, -HUGE_VAL, -HUGE_VAL};
    for (const Ring& each : rings) {
      if (!is_point) shape.push_back(static_cast<double>(each.size()));
      for (const auto& [x, y] : each) {
        if (!is_point) shape.insert(shape.end(), {x, y});
        shape[0] = std::min(shape[0], x);
        shape[1] = std::min(shape[1], y);
        shape[2] = std::max(shape[2], x);
        shape[3] = std::max(shape[3], y);
      }
    }
    if (is_point) return shape;
    const std::string flaw = flaw_of(shape, rings);
    if (flaw.empty()) return shape;
    *error = "Invalid polygon: " + flaw;
    return {};
  }

 private:
  struct Vertex {
    double x = 0;
    double y = 0;
    bool operator==(const Vertex&) const = default;
  };
  using Ring = std::vector<Vertex>;
  static constexpr double kRadiansPerDegree = std::numbers::pi / 180;

  // Empty if it has none.
  [[nodiscard]] std::string flaw_of(const Geoshape& polygon, const std::vector<Ring>& rings) const {
    // GEOS goes around the outer ring once for each hole.
    constexpr size_t kHolesTimesPointsMax = 5'000'000;
    if (is_spherical_ && polygon[2] - polygon[0] >= kFullTurn) return "it goes around the earth";
    if ((rings.size() - 1) * rings.front().size() > kHolesTimesPointsMax) {
      return "its holes times the points of its outer ring may be at most 5000000";
    }
    return is_tangled(polygon) ? "too many of its edges run side by side" : Geos().flaw_of(polygon);
  }

  double coordinate(std::string_view what, double most) {
    const size_t offset = in_.offset();
    const std::optional<double> number = parse_double(in_.until(",)"));
    if (number && std::abs(*number) <= most) return *number;
    in_.return_to(offset);
    in_.expect(what);
    return 0;
  }

  Vertex vertex() {
    constexpr double kFlatMax = 1e15;
    constexpr std::string_view kFlat = "a coordinate from -1e15 to 1e15";
    const double x = is_spherical_ ? coordinate("a longitude from -180 to 180", 180)
                                   : coordinate(kFlat, kFlatMax);
    return {x, is_spherical_ ? coordinate("a latitude from -90 to 90", 90)
                             : coordinate(kFlat, kFlatMax)};
  }

  // As in Redis, the first point need not be repeated at the end.
  Ring ring() {
    in_.require("(");
    Ring points;
    const Vertex first = vertex();
    add(first, &points);
    Vertex last = first;
    size_t corners = 1;
    for (; in_.take(","); ++corners) add_edge(last = vertex(), &points);
    if (last != first) add_edge(first, &points);
    if (corners < (last == first ? 4U : 3U)) in_.expect("at least three corners");
    if (points.front() != points.back()) in_.expect("a ring that does not go around a pole");
    in_.require(")");
    return points;
  }

  void add(Vertex point, Ring* points) {
    constexpr size_t kPointsMax = 20'000;
    if (++point_count_ > kPointsMax) in_.expect("a shape of at most 20000 points");
    points->push_back(point);
  }

  static double nearest_turn(double longitude, double to) {
    return longitude + kFullTurn * std::round((to - longitude) / kFullTurn);
  }

  void add_edge(Vertex to, Ring* points) {
    if (!is_spherical_) return add(to, points);
    const Vertex from = points->back();
    to.x = nearest_turn(to.x, from.x);
    if (std::abs(to.x - from.x) == kFullTurn / 2) {
      in_.expect("an edge over less than 180 degrees of longitude");
    }
    add_arc(from, to, 0, points);
  }

  // The same for both directions, so that neighbours share their border exactly.
  static Vertex middle_of(Vertex a, Vertex b) {
    double sum[3] = {};
    for (const Vertex& end : {a, b}) {
      const double latitude = end.y * kRadiansPerDegree;
      sum[0] += std::cos(latitude) * std::cos(end.x * kRadiansPerDegree);
      sum[1] += std::cos(latitude) * std::sin(end.x * kRadiansPerDegree);
      sum[2] += std::sin(latitude);
    }
    const double longitude = std::atan2(sum[1], sum[0]) / kRadiansPerDegree;
    return {std::clamp(nearest_turn(longitude, (a.x + b.x) / 2), std::min(a.x, b.x),
                       std::max(a.x, b.x)),
            std::atan2(sum[2], std::hypot(sum[0], sum[1])) / kRadiansPerDegree};
  }

  void add_arc(Vertex from, Vertex to, int depth, Ring* points) {
    constexpr double kMetreInDegrees = 9e-6;
    constexpr int kHalvingsMax = 24;
    const bool is_straight = from.x == to.x || (from.y == 0 && to.y == 0);
    if (is_straight || depth == kHalvingsMax || !in_.error().empty()) return add(to, points);
    const Vertex middle = middle_of(from, to);
    const double across = (middle.x - (from.x + to.x) / 2) * std::cos(middle.y * kRadiansPerDegree);
    // A long arc across the equator bends both ways, and its middle says nothing.
    const bool is_short = std::hypot(to.x - from.x, to.y - from.y) < 1;
    if (is_short && std::hypot(across, middle.y - (from.y + to.y) / 2) < kMetreInDegrees) {
      return add(to, points);
    }
    add_arc(from, middle, depth + 1, points);
    add_arc(middle, to, depth + 1, points);
  }

  // The outer ring begins in [-180, 180), and the holes lie within a turn from there.
  static void align(std::vector<Ring>* rings) {
    double west = -kFullTurn / 2;
    for (Ring& each : *rings) {
      const double least = std::ranges::min(each, {}, &Vertex::x).x;
      const double shift = kFullTurn * std::floor((least - west) / kFullTurn);
      for (Vertex& point : each) point.x -= shift;
      if (&each == &rings->front()) west = least - shift;
    }
  }

  QueryReader in_;
  bool is_spherical_;
  size_t point_count_ = 0;
};

bool box_covers(std::span<const double> outer, std::span<const double> inner) {
  return outer[0] <= inner[0] && outer[1] <= inner[1] && inner[2] <= outer[2] &&
         inner[3] <= outer[3];
}

// kDisjoint is taken for kIntersects.
bool boxes_allow(std::span<const double> box, Relation relation, std::span<const double> asked) {
  if (relation == Relation::kWithin) return box_covers(asked, box);
  if (relation == Relation::kContains) return box_covers(box, asked);
  return box[0] <= asked[2] && asked[0] <= box[2] && box[1] <= asked[3] && asked[1] <= box[3];
}

}  // namespace

Geoshape parse_geoshape(std::string_view text, bool is_spherical, std::string* error) {
  return WktParser(text, is_spherical).parse(error);
}

// One of each for each of the boxes.
struct GeoshapeTest::Prepared {
  Geos geos;
  std::vector<Geos::Geometry> plain;
  std::vector<Geos::PreparedGeometry> ready;
};

GeoshapeTest::GeoshapeTest(const Geoshape& shape, Relation relation, bool is_spherical)
    : shape_(shape), relation_(relation), prepared_(std::make_unique<Prepared>()) {
  for (const double shift : kShifts) {
    if (shift != 0 && !is_spherical) break;
    boxes_.push_back({shape[0] + shift, shape[1], shape[2] + shift, shape[3]});
    prepared_->plain.push_back(prepared_->geos.make(shape, shift));
    prepared_->ready.push_back(prepared_->geos.prepare(prepared_->plain.back()));
  }
}

GeoshapeTest::~GeoshapeTest() = default;

std::vector<std::pair<double, double>> GeoshapeTest::left_edges() const {
  if (relation_ != Relation::kWithin) return {{-HUGE_VAL, HUGE_VAL}};
  std::vector<std::pair<double, double>> intervals;
  for (const Geoshape& box : boxes_) intervals.emplace_back(box[0], box[2]);
  return intervals;
}

GeoshapeTest::Verdict GeoshapeTest::judge_box(std::span<const double> box) const {
  const auto allows = [&](const Geoshape& asked) { return boxes_allow(box, relation_, asked); };
  if (std::ranges::any_of(boxes_, allows)) return Verdict::kOpen;
  return relation_ == Relation::kDisjoint ? Verdict::kYes : Verdict::kNo;
}

GeoshapeTest::Verdict GeoshapeTest::judge(const Geoshape& shape, Effort& effort) const {
  const Geos::Geometry geometry = prepared_->geos.make(shape);
  int found = 0;
  for (size_t i = 0; i < boxes_.size() && found == 0; ++i) {
    if (!boxes_allow(shape, relation_, boxes_[i])) continue;
    if (are_entangled(shape, shape_, kShifts[i], effort)) return Verdict::kOpen;
    found = prepared_->geos.relate(geometry, relation_, prepared_->ready[i]);
  }
  if (found > 1) return Verdict::kOpen;
  return (found == 1) != (relation_ == Relation::kDisjoint) ? Verdict::kYes : Verdict::kNo;
}

}  // namespace dyno::search
