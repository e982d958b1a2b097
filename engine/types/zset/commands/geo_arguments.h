// SPDX-License-Identifier: Apache-2.0
//
// Reads the arguments of the geo commands: points, units, and searches around a point, in the
// grammars of GEORADIUS, GEORADIUSBYMEMBER, GEOSEARCH and GEOSEARCHSTORE. Invalid arguments give
// the same errors as in Redis, checked in the same order. All functions return the error, which is
// empty for valid arguments.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/execution/session.h"
#include "engine/types/zset/commands/geohash.h"
#include "engine/types/zset/commands/polygon.h"

namespace dyno {

// The first two arguments, as longitude and latitude.
[[nodiscard]] std::string read_point(Args args, geohash::Point* point);
// A unit, as its length in metres.
[[nodiscard]] std::string read_unit(std::string_view text, double* metres);

struct GeoSearch {
  enum class Sort : uint8_t { kNone, kAscending, kDescending };
  // The search commands, by how they specify the centre and what they may store.
  enum class Kind : uint8_t { kRadius, kRadiusMember, kSearch, kSearchStore };
  // Looks a member up in the source; null if the source does not exist.
  using ScoreOf = std::function<std::optional<double>(std::string_view member)>;

  Kind kind;
  bool may_write = false;  // It is no _RO form.
  geohash::Shape shape{};
  std::optional<geohash::Polygon> polygon;  // With one, only the centre of the shape counts.
  bool with_distance = false;
  bool with_hash = false;
  bool with_point = false;
  bool from_member = false;
  bool from_point = false;
  bool by_radius = false;
  bool by_box = false;
  bool any = false;
  Sort sort = Sort::kNone;
  int64_t count = 0;  // 0: all.
  bool stores = false;
  bool stores_distance = false;
  std::string_view destination;

  [[nodiscard]] bool is_search() const {
    return kind == Kind::kSearch || kind == Kind::kSearchStore;
  }
  // Of the source's key, among the arguments.
  [[nodiscard]] size_t source_index() const { return kind == Kind::kSearchStore ? 2 : 1; }
  // Reads the arguments of a command of this kind.
  [[nodiscard]] std::string read(Args args, const ScoreOf& score_of);

  // The scores of all places that it may find.
  [[nodiscard]] std::vector<geohash::ScoreRange> ranges() const {
    return polygon ? polygon->ranges() : geohash::ranges_around(shape);
  }
  // Whether it finds the point. If so, sets its distance from the centre.
  [[nodiscard]] bool contains(const geohash::Point& point, double* distance_m) const;

 private:
  [[nodiscard]] std::string read_centre(std::string_view member, const ScoreOf& score_of);
  // These four take what they have read off the front of `rest`.
  [[nodiscard]] std::string read_fixed(Args* rest, const ScoreOf& score_of);
  [[nodiscard]] std::string read_option(Args* rest, const ScoreOf& score_of);
  [[nodiscard]] std::string read_search_option(Args* rest, const ScoreOf& score_of);
  [[nodiscard]] std::string read_polygon(Args* rest);
  [[nodiscard]] std::string judge(std::string_view command) const;
};

}  // namespace dyno
