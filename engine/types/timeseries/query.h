// SPDX-License-Identifier: Apache-2.0
//
// Reading a range of one series: filters, buckets and aggregators.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "engine/base/limits.h"
#include "engine/types/timeseries/series.h"

namespace dyno::timeseries {

enum class BucketTime : uint8_t { kStart, kMiddle, kEnd };

struct Query {
  TimeRange times = {};
  bool is_reverse = false;
  uint64_t count = UINT64_MAX;
  std::vector<Time> only_times = {};  // Ascending; none: all.
  std::optional<std::pair<double, double>> only_values = {};
  std::vector<Aggregator> aggregators = {};  // None: the samples themselves.
  Buckets buckets = {};
  BucketTime bucket_time = BucketTime::kStart;
  bool reports_empty = false;
  bool wants_latest = false;

  // That of TS.GET.
  [[nodiscard]] static Query of_last() { return {.is_reverse = true, .count = 1}; }
  [[nodiscard]] bool is_of_last() const {
    return is_reverse && count == 1 && times == TimeRange{} && aggregators.empty() &&
           only_times.empty() && !only_values;
  }
  [[nodiscard]] size_t width() const { return std::max<size_t>(aggregators.size(), 1); }
};

// For each time, a value of each aggregator.
struct Rows {
  std::vector<Time> times;
  std::vector<double> values;

  [[nodiscard]] size_t size() const { return times.size(); }
  // REQUIRES: it exists.
  [[nodiscard]] std::span<const double> row(size_t index) const {
    const size_t width = values.size() / times.size();
    return std::span(values).subspan(index * width, width);
  }
  [[nodiscard]] std::optional<Sample> first() const {
    if (times.empty() || values.empty() || times[0] < 0) return std::nullopt;
    return Sample{times[0], values[0]};
  }
  void visit(auto& codec) { codec(times, values); }
};

// The values that one reply may have, so that it fits into memory.
[[nodiscard]] uint64_t values_max_of(const Limits& limits);
inline constexpr std::string_view kTooManyValues =
    "ERR TSDB: the reply would not fit into memory: use COUNT, or a shorter range";

// `latest` counts as a further sample, if it is later than all. Nothing if there would be more than
// `values_max` values.
[[nodiscard]] std::optional<Rows> run_query(const Series& series, const Query& query,
                                            std::optional<Sample> latest, uint64_t values_max);

// The samples that a rule makes of whole buckets, whatever the retention hides.
[[nodiscard]] Rows compact(const Series& series, const Rule& rule, TimeRange buckets);
// What the rule for that destination, if there is one, makes of its open bucket.
[[nodiscard]] Rows latest_for(const Series& series, std::string_view destination);
// REQUIRES: the rule has an open bucket.
[[nodiscard]] Summary summarize_open_bucket(const Series& series, const Rule& rule,
                                            Surroundings* around);

}  // namespace dyno::timeseries
