// SPDX-License-Identifier: Apache-2.0
//
// A REDUCE of GROUPBY: makes one value of the records of a group.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "engine/search/schema/arguments.h"
#include "engine/search/schema/value.h"

namespace dyno::search {

// Without its `@`.
[[nodiscard]] std::string read_property(Arguments& in);

struct Reducer {
  enum class Kind : uint8_t {
    kCount,
    kCountDistinct,
    kCountDistinctish,
    kSum,
    kMin,
    kMax,
    kAverage,
    kDeviation,
    kQuantile,
    kList,
    kFirst,
    kSample,
  };

  // What follows REDUCE.
  [[nodiscard]] static Reducer read(Arguments& in);
  // REQUIRES: there is a record.
  [[nodiscard]] Value reduce(std::span<const Record* const> records) const;

  Kind kind = Kind::kCount;
  std::string name;
  std::string property;  // Empty for COUNT.
  std::string by;        // Of FIRST_VALUE; may be empty.
  bool is_descending = false;
  double amount = 0;  // The quantile, or the size of the sample.
};

}  // namespace dyno::search
