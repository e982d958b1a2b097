// SPDX-License-Identifier: Apache-2.0
#include "engine/search/aggregate/pipeline.h"

#include <algorithm>
#include <map>

namespace dyno::search {
namespace {

constexpr size_t kPropertiesMax = 64;

// A list counts as each of its items.
void add_to_groups(const Record& record, std::span<const std::string> properties, Value* key,
                   Effort& effort, const std::function<void()>& add) {
  if (properties.empty()) return add();
  const Value& value = record[properties.front()];
  for (const Value& each : value.items.empty() ? std::span(&value, 1) : std::span(value.items)) {
    if (!effort.spend()) return;
    key->items.push_back(each);
    add_to_groups(record, properties.subspan(1), key, effort, add);
    key->items.pop_back();
  }
}

}  // namespace

void Pipeline::read_sort(Arguments& in, Step* step) {
  const size_t end = in.end_of_list("arguments");
  while (in.is_before(end)) {
    step->properties.push_back(read_property(in));
    step->descends.push_back(in.is_before(end) && !in.take("ASC") && in.take("DESC"));
  }
  if (in.take("MAX")) step->count = static_cast<size_t>(in.integer("a count", 0, INT64_MAX));
  if (step->count == 0) step->count = SIZE_MAX;
}

bool Pipeline::read_step(Arguments& in) {
  Step step;
  if (in.take("APPLY")) {
    step.kind = Step::Kind::kApply;
    step.name = step.text = in.text("an expression");
    if (in.take("AS")) step.name = in.text("a name");
  } else if (in.take("FILTER")) {
    step.kind = Step::Kind::kFilter;
    step.text = in.text("an expression");
  } else if (in.take("GROUPBY")) {
    step.kind = Step::Kind::kGroup;
    const size_t end = in.end_of_list("properties");
    while (in.is_before(end)) step.properties.push_back(read_property(in));
    while (in.take("REDUCE")) step.reducers.push_back(Reducer::read(in));
  } else if (in.take("SORTBY")) {
    step.kind = Step::Kind::kSort;
    read_sort(in, &step);
  } else if (in.take("LIMIT")) {
    step.offset = static_cast<size_t>(in.integer("an offset", 0, INT64_MAX));
    step.count = static_cast<size_t>(in.integer("a count", 0, INT64_MAX));
  } else {
    return false;
  }
  if (steps_.size() == kStepsMax ||
      step.properties.size() + step.reducers.size() > kPropertiesMax) {
    in.fail("ERR an aggregation has at most 256 steps, each with 64 properties and reducers");
  }
  steps_.push_back(std::move(step));
  return true;
}

bool Pipeline::has_groups() const {
  return std::ranges::count(steps_, Step::Kind::kGroup, &Step::kind) != 0;
}

std::string Pipeline::bind(const Parameters& parameters) {
  std::set<std::string> known;
  bool is_grouped = false;
  for (Step& step : steps_) {
    std::vector<std::string> read = step.properties;
    if (step.kind == Step::Kind::kApply || step.kind == Step::Kind::kFilter) {
      std::string error;
      step.expression = Expression::parse(step.text, parameters, &read, &error);
      if (!error.empty()) return error;
    }
    for (const Reducer& reducer : step.reducers) {
      read.insert(read.end(), {reducer.property, reducer.by});
    }
    for (const std::string& name : read) {
      if (name.empty() || !known.insert(name).second) continue;
      if (is_grouped) return "Property " + cited(name) + " is not among those of GROUPBY";
      inputs_.push_back(name);
    }
    if (step.kind == Step::Kind::kApply) known.insert(step.name);
    if (step.kind != Step::Kind::kGroup) continue;
    is_grouped = true;
    known = {step.properties.begin(), step.properties.end()};
    for (const Reducer& reducer : step.reducers) known.insert(reducer.name);
  }
  return "";
}

void Pipeline::group(const Step& step, Table* table, Effort& effort) {
  std::map<Value, std::vector<const Record*>, ValueLess> groups;
  Value key{Value::Kind::kList};
  for (const Record& record : table->records) {
    add_to_groups(record, step.properties, &key, effort, [&] {
      const auto [at, is_new] = groups.try_emplace(key);
      at->second.push_back(&record);
      effort.hold(sizeof(void*) + (is_new ? key.bytes() : 0));
    });
  }
  std::vector<Record> made;
  for (const auto& [values, records] : groups) {
    Record& record = made.emplace_back();
    for (size_t i = 0; i < values.items.size(); ++i)
      record.set(step.properties[i], values.items[i]);
    for (const Reducer& reducer : step.reducers) {
      Value value = reducer.reduce(records);
      if (!effort.spend(records.size()) || !effort.hold(value.bytes())) return;
      record.set(reducer.name, std::move(value));
    }
  }
  table->records = std::move(made);
}

void Pipeline::sort(const Step& step, Table* table) {
  std::ranges::stable_sort(table->records, [&](const Record& a, const Record& b) {
    for (size_t i = 0; i < step.properties.size(); ++i) {
      const Value& left = a[step.properties[i]];
      const Value& right = b[step.properties[i]];
      if (left.is_null() != right.is_null()) return right.is_null();
      if (const int order = compare_values(left, right)) return (order < 0) != step.descends[i];
    }
    return false;
  });
}

void Pipeline::run(Table* table, Effort& effort) const {
  constexpr size_t kStepsPerExpression = 64;
  std::vector<Record>& records = table->records;
  table->total = records.size();
  for (const Step& step : steps_) {
    if (!effort.has_time()) return;
    if (step.kind == Step::Kind::kApply) {
      for (Record& record : records) {
        Value value = step.expression.evaluate(record);
        if (value.is_error()) effort.fail(value.text);
        if (!effort.spend(kStepsPerExpression) || !effort.hold(value.bytes() + step.name.size())) {
          return;
        }
        record.set(step.name, std::move(value));
      }
    } else if (step.kind == Step::Kind::kFilter) {
      std::erase_if(records, [&](const Record& record) {
        if (!effort.spend(kStepsPerExpression)) return true;
        const Value value = step.expression.evaluate(record);
        if (value.is_error()) effort.fail(value.text);
        return !value.is_true();
      });
      table->total = records.size();
    } else if (step.kind == Step::Kind::kGroup) {
      group(step, table, effort);
      table->total = records.size();
    } else {
      if (step.kind == Step::Kind::kSort) sort(step, table);
      const auto skipped = static_cast<ptrdiff_t>(std::min(step.offset, records.size()));
      records.erase(records.begin(), records.begin() + skipped);
      records.resize(std::min(records.size(), step.count));
    }
  }
}

}  // namespace dyno::search
