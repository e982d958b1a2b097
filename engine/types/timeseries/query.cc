// SPDX-License-Identifier: Apache-2.0
#include "engine/types/timeseries/query.h"

namespace dyno::timeseries {
namespace {

using Order = Samples::Order;

// The samples that a query sees.
class Filtered {
 public:
  Filtered(const Samples& samples, const Query& query, TimeRange visible,
           std::optional<Sample> latest = {})
      : samples_(samples), query_(query), visible_(visible) {
    if (latest && (samples.empty() || latest->time > samples.last().time)) latest_ = latest;
  }

  [[nodiscard]] std::optional<Time> last_time() const {
    if (latest_) return latest_->time;
    return samples_.empty() ? std::nullopt : std::optional(samples_.last().time);
  }

  // As Samples::scan().
  template <class Visit>
  void scan(TimeRange range, Order order, Visit&& visit) const {
    range = range.within(visible_);
    bool goes_on = true;
    const auto pass = [&](std::span<Sample> some) {
      some = filter(some);
      return goes_on = some.empty() || visit(some);
    };
    Sample latest = latest_.value_or(Sample{-1, 0});
    const bool has_latest = range.contains(latest.time);
    if (has_latest && order == Order::kBackward && !pass({&latest, 1})) return;
    if (query_.only_times.empty()) samples_.scan(range, order, pass);
    const size_t count = query_.only_times.size();
    SampleFinder finder(samples_);
    for (size_t i = 0; i < count && goes_on; ++i) {
      const Time time = query_.only_times[order == Order::kForward ? i : count - 1 - i];
      const std::optional<double> value = range.contains(time) ? finder.find(time) : std::nullopt;
      Sample one{time, value.value_or(0)};
      if (value) pass({&one, 1});
    }
    if (has_latest && order == Order::kForward && goes_on) pass({&latest, 1});
  }

  // The nearest sample before or after that time, on this side of any chunk that is away.
  [[nodiscard]] std::optional<Sample> neighbour(Time time, Order order, bool is_number) const {
    if (order == Order::kForward && time == kTimeMax) return std::nullopt;
    const TimeRange side = order == Order::kForward ? TimeRange{time + 1} : TimeRange{0, time - 1};
    std::optional<Sample> found;
    scan(samples_.in_memory(side, order), order, [&](std::span<Sample> some) {
      for (size_t i = 0; i < some.size() && !found; ++i) {
        const Sample next = some[order == Order::kForward ? i : some.size() - 1 - i];
        if (!is_number || !std::isnan(next.value)) found = next;
      }
      return !found;
    });
    return found;
  }

 private:
  [[nodiscard]] std::span<Sample> filter(std::span<Sample> samples) const {
    if (!query_.only_values && query_.only_times.empty()) return samples;
    const auto fails = [this](Sample sample) {
      const auto& values = query_.only_values;
      return (values && !(sample.value >= values->first && sample.value <= values->second)) ||
             (!query_.only_times.empty() &&
              !std::ranges::binary_search(query_.only_times, sample.time));
    };
    return {samples.begin(), std::remove_if(samples.begin(), samples.end(), fails)};
  }

  const Samples& samples_;
  const Query& query_;
  TimeRange visible_;
  std::optional<Sample> latest_;
};

// Makes rows of the buckets of a range, from the earliest on.
class Aggregation {
 public:
  Aggregation(const Filtered& source, const Query& query, uint64_t rows_max, Rows* rows)
      : source_(source), query_(query), rows_max_(rows_max), rows_(*rows) {
    for (const Aggregator each : query.aggregators) {
      is_thorough_ |= Summary::must_be_thorough(each);
      looks_ahead_ |= each == Aggregator::kTwa;
      looks_back_ |= each == Aggregator::kTwa || each == Aggregator::kLast;
    }
  }

  // It stops at `rows_max`. Empty buckets are reported only between two samples.
  void run(TimeRange range) {
    if (range.empty()) return;
    if (looks_back_) before_ = source_.neighbour(range.first, Order::kBackward, true);
    if (query_.reports_empty && source_.neighbour(range.first, Order::kBackward, false)) {
      bucket_ = query_.buckets.of(range.first);
    }
    source_.scan(range, Order::kForward, [this](std::span<const Sample> some) {
      while (!some.empty() && !is_full()) {
        const Sample next = some.front();
        if (!bucket_ || next.time > bucket_->last) move_to(next.time, next);
        some = some.subspan(summary_.add(some, bucket_->last, is_thorough_));
      }
      return !is_full();
    });
    if (!bucket_ || is_full()) return;
    if (query_.reports_empty && source_.neighbour(range.last, Order::kForward, false)) {
      move_to(range.last, std::nullopt);
    } else if (summary_.count + summary_.nans == 0) {
      return;
    }
    finish_bucket(std::nullopt);
  }

 private:
  [[nodiscard]] bool is_full() const { return rows_.size() >= rows_max_; }

  // `next` is the first sample after the present bucket, if that is known.
  void move_to(Time time, std::optional<Sample> next) {
    while (bucket_ && bucket_->last < time && !is_full()) {
      finish_bucket(next);
      bucket_ = query_.buckets.of(query_.reports_empty ? bucket_->last + 1 : time);
    }
    if (!bucket_ || bucket_->last < time) bucket_ = query_.buckets.of(time);
  }

  void look_ahead(std::optional<Sample> next) {
    const Time end = std::min(bucket_->last, query_.times.last);
    if (next && !std::isnan(next->value)) {
      after_ = next;
    } else if (has_more_ && (!after_ || after_->time <= end)) {
      after_ = source_.neighbour(end, Order::kForward, true);
      has_more_ = after_.has_value();
    }
  }

  [[nodiscard]] Time time_of_bucket() const {
    const int64_t duration = query_.buckets.duration;
    if (query_.bucket_time == BucketTime::kStart) return bucket_->first;
    return later_by(bucket_->first,
                    query_.bucket_time == BucketTime::kEnd ? duration : duration / 2);
  }

  void finish_bucket(std::optional<Sample> next) {
    const auto has_any = [this](Aggregator each) { return summary_.has_any_for(each); };
    if (!is_full() && (query_.reports_empty || std::ranges::any_of(query_.aggregators, has_any))) {
      if (looks_ahead_) look_ahead(next);
      const Surroundings around{std::max(bucket_->first, query_.times.first),
                                std::min(later_by(bucket_->last, 1), query_.times.last), before_,
                                after_};
      rows_.times.push_back(time_of_bucket());
      for (const Aggregator each : query_.aggregators) {
        rows_.values.push_back(summary_.result(each, around));
      }
    }
    if (summary_.count != 0) before_ = summary_.last;
    summary_ = {};
  }

  const Filtered& source_;
  const Query& query_;
  const uint64_t rows_max_;
  Rows& rows_;
  bool is_thorough_ = false;
  bool looks_back_ = false;
  bool looks_ahead_ = false;
  std::optional<TimeRange> bucket_;
  Summary summary_;
  std::optional<Sample> before_;
  std::optional<Sample> after_;
  bool has_more_ = true;  // There may be numbers after the present bucket.
};

Rows raw_rows(const Filtered& source, const Query& query, uint64_t rows_max) {
  Rows rows;
  const Order order = query.is_reverse ? Order::kBackward : Order::kForward;
  source.scan(query.times, order, [&](std::span<Sample> some) {
    for (size_t i = 0; i < some.size() && rows.size() < rows_max; ++i) {
      const Sample sample = some[query.is_reverse ? some.size() - 1 - i : i];
      rows.times.push_back(sample.time);
      rows.values.push_back(sample.value);
    }
    return rows.size() < rows_max;
  });
  return rows;
}

// Goes back from the end in growing windows, until it has enough.
Rows reverse_buckets(const Filtered& source, const Query& query, uint64_t rows_max) {
  constexpr int64_t kWindowBucketsMax = 1 << 16;
  Rows rows;
  Time end = std::min(query.times.last, source.last_time().value_or(-1));
  auto buckets = static_cast<int64_t>(std::min<uint64_t>(rows_max, kWindowBucketsMax));
  while (end >= query.times.first && rows.size() < rows_max) {
    const int64_t duration = query.buckets.duration;
    const Time back = buckets - 1 > end / duration ? 0 : end - (buckets - 1) * duration;
    const Time begin = std::max(query.buckets.of(back).first, query.times.first);
    Rows window;
    Aggregation(source, query, UINT64_MAX, &window).run({begin, end});
    for (size_t i = window.size(); i-- > 0 && rows.size() < rows_max;) {
      rows.times.push_back(window.times[i]);
      rows.values.insert(rows.values.end(), window.row(i).begin(), window.row(i).end());
    }
    const std::optional<Sample> earlier = source.neighbour(begin, Order::kBackward, false);
    if (!earlier) break;
    end = query.reports_empty ? begin - 1 : earlier->time;
    buckets = std::min(2 * buckets, kWindowBucketsMax);
  }
  return rows;
}

// The samples that count for a bucket of the rule.
TimeRange counted_for(const Rule& rule, TimeRange bucket) {
  return {bucket.contains(rule.since) ? rule.since : 0, kTimeMax};
}

}  // namespace

uint64_t values_max_of(const Limits& limits) {
  constexpr int64_t kBytesPerValue = 128;
  constexpr int64_t kValuesAlways = 1 << 22;
  return static_cast<uint64_t>(std::max(limits.memory_bytes() / kBytesPerValue, kValuesAlways));
}

std::optional<Rows> run_query(const Series& series, const Query& query,
                              std::optional<Sample> latest, uint64_t values_max) {
  if (query.is_of_last() && !latest && !series.samples.empty()) {
    return Rows{{series.samples.last().time}, {series.samples.last().value}};
  }
  const Filtered source(series.samples, query, series.retained(), latest);
  const uint64_t rows_allowed = values_max / query.width();
  const uint64_t rows_max = std::min(query.count, rows_allowed + 1);
  Rows rows;
  if (query.aggregators.empty()) {
    rows = raw_rows(source, query, rows_max);
  } else if (query.is_reverse) {
    rows = reverse_buckets(source, query, rows_max);
  } else {
    Aggregation(source, query, rows_max, &rows).run(query.times);
  }
  return rows.size() > rows_allowed ? std::nullopt : std::optional(std::move(rows));
}

Rows compact(const Series& series, const Rule& rule, TimeRange buckets) {
  const Query query{.aggregators = {rule.aggregator}, .buckets = rule.buckets};
  const TimeRange first = rule.buckets.of(rule.since);
  Rows rows;
  const auto run = [&](TimeRange range, TimeRange counted) {
    const Filtered source(series.samples, query, counted);
    Aggregation(source, query, UINT64_MAX, &rows).run(range.within(buckets));
  };
  run({0, first.first - 1}, {});
  run({first.first}, counted_for(rule, first.within(buckets)));
  return rows;
}

Rows latest_for(const Series& series, std::string_view destination) {
  const Rule* rule = series.links().rule_for(destination);
  const std::optional<TimeRange> open = rule == nullptr ? std::nullopt : series.open_bucket(*rule);
  return open ? compact(series, *rule, *open) : Rows();
}

Summary summarize_open_bucket(const Series& series, const Rule& rule, Surroundings* around) {
  const TimeRange bucket = series.open_bucket(rule).value();
  const Query all;
  const Filtered source(series.samples, all, counted_for(rule, bucket));
  *around = {bucket.first, later_by(bucket.last, 1),
             source.neighbour(bucket.first, Order::kBackward, true)};
  Summary summary;
  source.scan(bucket, Order::kForward, [&summary](std::span<Sample> some) {
    summary.add(some, kTimeMax, /*is_thorough=*/true);
    return true;
  });
  return summary;
}

}  // namespace dyno::timeseries
