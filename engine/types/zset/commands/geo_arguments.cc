// SPDX-License-Identifier: Apache-2.0
#include "engine/types/zset/commands/geo_arguments.h"

#include <cstdio>
#include <utility>

#include "engine/base/errors.h"
#include "protocol/number.h"
#include "protocol/words.h"

namespace dyno {
namespace {

using geohash::Point;
using geohash::Shape;

Args take_arguments(size_t count, Args* rest) {
  const Args taken = rest->first(count);
  *rest = rest->subspan(count);
  return taken;
}

// radius unit
std::string read_circle(Args args, Shape* shape) {
  const std::optional<double> radius = parse_double(args[0]);
  if (!radius) return "ERR need numeric radius";
  if (*radius < 0) return "ERR radius cannot be negative";
  shape->is_box = false;
  shape->radius = *radius;
  return read_unit(args[1], &shape->unit_m);
}

// width height unit
std::string read_box(Args args, Shape* shape) {
  const std::optional<double> width = parse_double(args[0]);
  const std::optional<double> height = parse_double(args[1]);
  if (!width) return "ERR need numeric width";
  if (!height) return "ERR need numeric height";
  if (*width < 0 || *height < 0) return "ERR height or width cannot be negative";
  shape->is_box = true;
  shape->width = *width;
  shape->height = *height;
  return read_unit(args[2], &shape->unit_m);
}

}  // namespace

std::string read_point(Args args, Point* point) {
  const std::optional<double> longitude = parse_double(args[0]);
  const std::optional<double> latitude = parse_double(args[1]);
  if (!longitude || !latitude) return std::string(errors::kNotFloat);
  *point = {*longitude, *latitude};
  if (geohash::is_valid(*point)) return {};
  char text[800];
  std::snprintf(text, sizeof(text), "ERR invalid longitude,latitude pair %f,%f", *longitude,
                *latitude);
  return text;
}

std::string read_unit(std::string_view text, double* metres) {
  if (is_word(text, "M")) {
    *metres = 1;
  } else if (is_word(text, "KM")) {
    *metres = 1000;
  } else if (is_word(text, "FT")) {
    *metres = 0.3048;
  } else if (is_word(text, "MI")) {
    *metres = 1609.34;
  } else {
    return "ERR unsupported unit provided. please use M, KM, FT, MI";
  }
  return {};
}

// Takes a member's location as the centre.
std::string GeoSearch::read_centre(std::string_view member, const ScoreOf& score_of) {
  const std::optional<double> score = score_of(member);
  if (!score) return "ERR could not decode requested zset member";
  shape.centre = geohash::decode_score(*score);
  return {};
}

// What comes between the source's key and the options.
std::string GeoSearch::read_fixed(Args* rest, const ScoreOf& score_of) {
  if (is_search()) return {};
  const Args fixed = take_arguments(kind == Kind::kRadius ? 4 : 3, rest);
  if (kind == Kind::kRadiusMember && !score_of) return {};
  const std::string error =
      kind == Kind::kRadius ? read_point(fixed, &shape.centre) : read_centre(fixed[0], score_of);
  return error.empty() ? read_circle(fixed.last(2), &shape) : error;
}

std::string GeoSearch::read_search_option(Args* rest, const ScoreOf& score_of) {
  const std::string_view word = take_arguments(1, rest)[0];
  if (kind == Kind::kSearchStore && is_word(word, "STOREDIST")) {
    stores_distance = true;
    return {};
  }
  const bool has_other_shape = from_member || from_point || by_radius || by_box;
  if (rest->size() >= 2 && is_word(word, "BYPOLYGON") && !has_other_shape) {
    return read_polygon(rest);
  }
  if (polygon) return std::string(errors::kSyntax);
  if (!rest->empty() && is_word(word, "FROMMEMBER") && !from_point) {
    from_member = true;
    const std::string_view member = take_arguments(1, rest)[0];
    // Without a source, the other options are still checked.
    return score_of ? read_centre(member, score_of) : std::string();
  }
  if (rest->size() >= 2 && is_word(word, "FROMLONLAT") && !from_member) {
    from_point = true;
    return read_point(take_arguments(2, rest), &shape.centre);
  }
  if (rest->size() >= 2 && is_word(word, "BYRADIUS") && !by_box) {
    by_radius = true;
    return read_circle(take_arguments(2, rest), &shape);
  }
  if (rest->size() >= 3 && is_word(word, "BYBOX") && !by_radius) {
    by_box = true;
    return read_box(take_arguments(3, rest), &shape);
  }
  return std::string(errors::kSyntax);
}

// count longitude latitude [longitude latitude ...]
std::string GeoSearch::read_polygon(Args* rest) {
  const std::optional<int64_t> given = parse_int64(take_arguments(1, rest)[0]);
  if (!given) return "ERR invalid number of vertices";
  if (*given < 3 || static_cast<uint64_t>(*given) > rest->size() / 2) {
    return "ERR GEOSEARCH BYPOLYGON must have at least 3 vertices";
  }
  std::vector<Point> vertices(static_cast<size_t>(*given));
  for (Point& vertex : vertices) {
    std::string error = read_point(take_arguments(2, rest), &vertex);
    if (!error.empty()) return error;
  }
  shape.centre = polygon.emplace(std::move(vertices)).centre();
  return {};
}

bool GeoSearch::contains(const Point& point, double* distance_m) const {
  if (!polygon) return geohash::contains(shape, point, distance_m);
  if (!polygon->contains(point)) return false;
  *distance_m = geohash::distance_m(shape.centre, point);
  return true;
}

std::string GeoSearch::read_option(Args* rest, const ScoreOf& score_of) {
  const std::string_view word = rest->front();
  const bool has_value = rest->size() > 1;
  if (is_word(word, "WITHDIST")) {
    with_distance = true;
  } else if (is_word(word, "WITHHASH")) {
    with_hash = true;
  } else if (is_word(word, "WITHCOORD")) {
    with_point = true;
  } else if (is_word(word, "ANY")) {
    any = true;
  } else if (is_word(word, "ASC")) {
    sort = Sort::kAscending;
  } else if (is_word(word, "DESC")) {
    sort = Sort::kDescending;
  } else if (has_value && is_word(word, "COUNT")) {
    const std::optional<int64_t> value = parse_int64(take_arguments(2, rest)[1]);
    if (!value) return std::string(errors::kNotInteger);
    count = *value;
    return count > 0 ? "" : "ERR COUNT must be > 0";
  } else if (may_write && !is_search() && has_value &&
             (is_word(word, "STORE") || is_word(word, "STOREDIST"))) {
    stores = true;
    stores_distance = is_word(word, "STOREDIST");
    destination = take_arguments(2, rest)[1];
    return {};
  } else {
    return is_search() ? read_search_option(rest, score_of) : std::string(errors::kSyntax);
  }
  *rest = rest->subspan(1);
  return {};
}

std::string GeoSearch::judge(std::string_view command) const {
  if (stores && (with_distance || with_hash || with_point)) {
    return std::string("ERR ") +
           (kind == Kind::kSearchStore ? "GEOSEARCHSTORE" : "STORE option in GEORADIUS") +
           " is not compatible with WITHDIST, WITHHASH and WITHCOORD options";
  }
  if (is_search() && !polygon && !from_member && !from_point) {
    return "ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for " +
           std::string(command);
  }
  if (is_search() && !polygon && !by_radius && !by_box) {
    return "ERR exactly one of BYRADIUS and BYBOX can be specified for " + std::string(command);
  }
  return any && count == 0 ? "ERR the ANY argument requires COUNT argument" : "";
}

std::string GeoSearch::read(Args args, const ScoreOf& score_of) {
  if (kind == Kind::kSearchStore) {
    stores = true;
    destination = args[1];
  }
  Args rest = args.subspan(source_index() + 1);
  std::string error = read_fixed(&rest, score_of);
  while (error.empty() && !rest.empty()) error = read_option(&rest, score_of);
  return error.empty() ? judge(args[0]) : error;
}

}  // namespace dyno
