// SPDX-License-Identifier: Apache-2.0
#include "engine/types/timeseries/aggregate.h"

#include "protocol/words.h"

namespace dyno::timeseries {
namespace {

constexpr std::string_view kAggregatorNames[] = {"min",   "max",   "sum",   "avg",      "count",
                                                 "first", "last",  "range", "std.p",    "std.s",
                                                 "var.p", "var.s", "twa",   "countnan", "countall"};
constexpr double kSumScale = 0x1p-64;

double trapezoid(Sample from, Sample to) {
  return (from.value + to.value) * static_cast<double>(to.time - from.time) / 2;
}

Sample interpolated(Sample from, Sample to, Time time) {
  const double rise = static_cast<double>(time - from.time) * (to.value - from.value);
  return {time, from.value + rise / static_cast<double>(to.time - from.time)};
}

template <bool kIsThorough>
size_t add_to_summary(Summary* summary, std::span<const Sample> samples, Time until) {
  Summary s = *summary;  // So that it lies in registers.
  size_t taken = 0;
  for (; taken < samples.size() && samples[taken].time <= until; ++taken) {
    const Sample sample = samples[taken];
    if (std::isnan(sample.value)) [[unlikely]] {
      ++s.nans;
      continue;
    }
    if (s.count++ == 0) s.first = s.last = sample;
    s.sum += sample.value;
    s.small_sum += sample.value * kSumScale;
    s.min = std::min(s.min, sample.value);
    s.max = std::max(s.max, sample.value);
    if constexpr (kIsThorough) {
      const double distance = sample.value - s.first.value;
      s.distances += distance;
      s.squares += distance * distance;
      s.area += trapezoid(s.last, sample);
    }
    s.last = sample;
  }
  *summary = s;
  return taken;
}

double variance_of(const Summary& summary, bool is_of_population) {
  if (summary.count == 1) return 0;
  const auto count = static_cast<double>(summary.count);
  const double spread = summary.squares - summary.distances * summary.distances / count;
  return std::max(spread, 0.0) / (is_of_population ? count : count - 1);
}

double time_weighted(const Summary& summary, const Surroundings& around) {
  if (summary.count == 0) {
    if (!around.before || !around.after) return NAN;
    return (interpolated(*around.before, *around.after, around.begin).value +
            interpolated(*around.before, *around.after, around.end).value) /
           2;
  }
  const Time begin = around.before ? around.begin : summary.first.time;
  const Sample end =
      around.after ? interpolated(summary.last, *around.after, around.end) : summary.last;
  if (begin == end.time) return summary.last.value;
  return (summary.area_to_last(around) + trapezoid(summary.last, end)) /
         static_cast<double>(end.time - begin);
}

}  // namespace

std::optional<Aggregator> aggregator_named(std::string_view name) {
  for (size_t i = 0; i < std::size(kAggregatorNames); ++i) {
    if (is_word(name, kAggregatorNames[i])) return static_cast<Aggregator>(i + 1);
  }
  return std::nullopt;
}

std::string_view name_of(Aggregator aggregator) {
  return kAggregatorNames[static_cast<size_t>(aggregator) - 1];
}

size_t Summary::add(std::span<const Sample> samples, Time until, bool is_thorough) {
  return is_thorough ? add_to_summary<true>(this, samples, until)
                     : add_to_summary<false>(this, samples, until);
}

bool Summary::has_any_for(Aggregator aggregator) const {
  if (aggregator == Aggregator::kCountNan) return nans != 0;
  return count != 0 || (aggregator == Aggregator::kCountAll && nans != 0);
}

double Summary::area_to_last(const Surroundings& around) const {
  if (count == 0 || !around.before) return area;
  return trapezoid(interpolated(*around.before, first, around.begin), first) + area;
}

double Summary::result(Aggregator aggregator, const Surroundings& around) const {
  using enum Aggregator;
  const auto if_any = [this](double value) { return count == 0 ? NAN : value; };
  const auto number = static_cast<double>(count);
  switch (aggregator) {
    case kMin:
      return if_any(min);
    case kMax:
      return if_any(max);
    case kSum:
      return sum;
    case kAvg:
      if (count == 0) return NAN;
      return std::isfinite(sum) ? sum / number : small_sum / number / kSumScale;
    case kCount:
      return number;
    case kFirst:
      return if_any(first.value);
    case kLast:
      return count == 0 && around.before ? around.before->value : if_any(last.value);
    case kRange:
      return if_any(max - min);
    case kStdP:
    case kStdS:
      return count == 0 ? NAN : std::sqrt(variance_of(*this, aggregator == kStdP));
    case kVarP:
    case kVarS:
      return count == 0 ? NAN : variance_of(*this, aggregator == kVarP);
    case kTwa:
      return time_weighted(*this, around);
    case kCountNan:
      return static_cast<double>(nans);
    case kCountAll:
      break;
  }
  return static_cast<double>(count + nans);
}

}  // namespace dyno::timeseries
