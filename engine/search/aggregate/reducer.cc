// SPDX-License-Identifier: Apache-2.0
#include "engine/search/aggregate/reducer.h"

#include <algorithm>
#include <cmath>
#include <numeric>
#include <random>
#include <set>

#include "engine/base/system_clock.h"
#include "protocol/number.h"

namespace dyno::search {
namespace {

constexpr std::string_view kReducerNames[] = {
    "COUNT", "COUNT_DISTINCT", "COUNT_DISTINCTISH", "SUM",    "MIN",         "MAX",
    "AVG",   "STDDEV",         "QUANTILE",          "TOLIST", "FIRST_VALUE", "RANDOM_SAMPLE"};

double reduce_numbers(const Reducer& reducer, std::vector<double> numbers) {
  using Which = Reducer::Kind;
  const auto count = static_cast<double>(numbers.size());
  const double sum = std::accumulate(numbers.begin(), numbers.end(), 0.0);
  if (reducer.kind == Which::kSum) return sum;
  if (numbers.empty()) return NAN;
  if (reducer.kind == Which::kAverage) return sum / count;
  if (reducer.kind == Which::kMin) return std::ranges::min(numbers);
  if (reducer.kind == Which::kMax) return std::ranges::max(numbers);
  if (reducer.kind == Which::kQuantile) {
    std::ranges::sort(numbers);
    return numbers[static_cast<size_t>(std::max(1.0, std::ceil(reducer.amount * count))) - 1];
  }
  double squares = 0;
  for (const double number : numbers) squares += (number - sum / count) * (number - sum / count);
  return count < 2 ? 0 : std::sqrt(squares / (count - 1));
}

Value first_value(const Reducer& reducer, std::span<const Record* const> records) {
  const auto comes_first = [&](const Record* a, const Record* b) {
    const Value& left = (*a)[reducer.by];
    const Value& right = (*b)[reducer.by];
    if (left.is_null() || right.is_null()) return !left.is_null();
    return reducer.is_descending ? ValueLess()(right, left) : ValueLess()(left, right);
  };
  return (**std::ranges::min_element(records, comes_first))[reducer.property];
}

}  // namespace

std::string read_property(Arguments& in) {
  std::string_view name = in.text("a property");
  if (name.starts_with('@')) name.remove_prefix(1);
  if (name.empty()) in.reject("a property");
  return std::string(name);
}

Reducer Reducer::read(Arguments& in) {
  Reducer made;
  const auto* known = std::ranges::find_if(kReducerNames, [&](auto word) { return in.take(word); });
  if (known == std::end(kReducerNames)) {
    in.expect("a reducer", {"HLL", "HLL_SUM"});
    return made;
  }
  made.kind = static_cast<Kind>(known - kReducerNames);
  const size_t end = in.end_of_list("arguments");
  if (made.kind != Kind::kCount) made.property = read_property(in);
  made.name = "__generated_alias" + to_lower(*known) + to_lower(made.property);
  if (made.kind == Kind::kQuantile || made.kind == Kind::kSample) {
    made.amount =
        made.kind == Kind::kQuantile ? in.number("a quantile", 0, 1) : in.number("a size", 0, 1000);
    made.name += "," + number_text(made.amount);
  }
  if (made.kind == Kind::kFirst && in.is_before(end) && in.take("BY")) {
    made.by = read_property(in);
    made.is_descending = in.is_before(end) && !in.take("ASC") && in.take("DESC");
  }
  if (in.position() != end) in.expect("another count of arguments for " + std::string(*known));
  if (in.take("AS")) made.name = in.text("a name");
  return made;
}

Value Reducer::reduce(std::span<const Record* const> records) const {
  if (kind == Kind::kCount) return Value::of(static_cast<double>(records.size()));
  if (kind == Kind::kFirst) return first_value(*this, records);
  std::vector<const Value*> values;
  for (const Record* record : records) {
    const Value& value = (*record)[property];
    if (value.kind != Value::Kind::kList && !value.is_null()) values.push_back(&value);
    for (const Value& item : value.items) values.push_back(&item);
  }
  Value list{Value::Kind::kList};
  if (kind == Kind::kSample) {
    std::ranges::shuffle(values, std::mt19937_64(static_cast<uint64_t>(monotonic_us())));
    values.resize(std::min(values.size(), static_cast<size_t>(amount)));
    for (const Value* value : values) list.items.push_back(*value);
    return list;
  }
  if (kind == Kind::kList || kind == Kind::kCountDistinct || kind == Kind::kCountDistinctish) {
    std::set<std::reference_wrapper<const Value>, ValueLess> seen;
    for (const Value* value : values) {
      if (seen.insert(*value).second && kind == Kind::kList) list.items.push_back(*value);
    }
    return kind == Kind::kList ? list : Value::of(static_cast<double>(seen.size()));
  }
  std::vector<double> numbers;
  for (const Value* value : values) {
    const double number = value->as_number().value_or(NAN);
    if (!std::isnan(number)) numbers.push_back(number);
  }
  return Value::of(reduce_numbers(*this, std::move(numbers)));
}

}  // namespace dyno::search
