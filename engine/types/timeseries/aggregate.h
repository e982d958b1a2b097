// SPDX-License-Identifier: Apache-2.0
//
// Buckets, and what the aggregators make of the samples in one.
#pragma once

#include <cmath>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "engine/types/timeseries/sample.h"

namespace dyno::timeseries {

// The numbers are those of RDB files.
enum class Aggregator : uint8_t {
  kMin = 1,
  kMax,
  kSum,
  kAvg,
  kCount,
  kFirst,
  kLast,
  kRange,
  kStdP,
  kStdS,
  kVarP,
  kVarS,
  kTwa,
  kCountNan,
  kCountAll,
};
[[nodiscard]] inline bool is_aggregator(uint64_t number) {
  return number >= 1 && number <= static_cast<uint64_t>(Aggregator::kCountAll);
}
[[nodiscard]] std::optional<Aggregator> aggregator_named(std::string_view name);
// In lower case.
[[nodiscard]] std::string_view name_of(Aggregator aggregator);

struct Buckets {
  int64_t duration = 1;
  Time alignment = 0;

  // The bucket that has the time, without what lies before 0.
  [[nodiscard]] TimeRange of(Time time) const {
    int64_t into = (time - alignment) % duration;
    if (into < 0) into += duration;
    return {std::max<Time>(time - into, 0), later_by(time, duration - 1 - into)};
  }
  void visit(auto& codec) {
    codec(duration, alignment);
    codec.require(duration > 0 && alignment >= 0);
  }
};

// What the time-weighted average and the last value need to know beyond a bucket.
struct Surroundings {
  Time begin = 0;  // Of the bucket, as far as it lies in the query's range.
  Time end = 0;
  std::optional<Sample> before = {};  // The nearest samples that are numbers.
  std::optional<Sample> after = {};
};

// The samples of one bucket. Only `nans` counts those that are not numbers.
struct Summary {
  // Adds samples from the front, up to that time. Returns how many. Without `is_thorough`, the last
  // three members are left out.
  size_t add(std::span<const Sample> samples, Time until, bool is_thorough);
  [[nodiscard]] static bool must_be_thorough(Aggregator aggregator) {
    return aggregator >= Aggregator::kStdP && aggregator <= Aggregator::kTwa;
  }

  // Whether it has samples that the aggregator takes.
  [[nodiscard]] bool has_any_for(Aggregator aggregator) const;
  [[nodiscard]] double result(Aggregator aggregator, const Surroundings& around = {}) const;
  // The area below the line that joins the samples, from the bucket's beginning if one is before.
  [[nodiscard]] double area_to_last(const Surroundings& around) const;

  uint64_t count = 0;
  uint64_t nans = 0;
  Sample first{0, 0};
  Sample last{0, 0};
  double sum = 0;
  double small_sum = 0;  // Scaled down, for the average of values whose sum overflows.
  double min = INFINITY;
  double max = -INFINITY;
  double distances = 0;  // From the first value, so that large values lose no variance.
  double squares = 0;    // Of those.
  double area = 0;       // Between the first sample and the last.
};

}  // namespace dyno::timeseries
