// SPDX-License-Identifier: Apache-2.0
//
// The steps of FT.AGGREGATE after LOAD. They run at the client's node, on the rows of all nodes.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "engine/search/aggregate/reducer.h"
#include "engine/search/schema/effort.h"
#include "engine/search/schema/expression.h"

namespace dyno::search {

struct Table {
  std::vector<Record> records;
  size_t total = 0;  // How many they would be without LIMIT and MAX.
};

class Pipeline {
 public:
  static constexpr size_t kStepsMax = 256;

  // False if no step follows.
  bool read_step(Arguments& in);
  void add_limit(size_t offset, size_t count) {
    steps_.push_back({.offset = offset, .count = count});
  }
  // Once all steps and parameters are known. Returns the error, if there is one.
  [[nodiscard]] std::string bind(const Parameters& parameters);
  // The properties that it reads of its input.
  [[nodiscard]] const std::vector<std::string>& inputs() const { return inputs_; }
  [[nodiscard]] bool is_empty() const { return steps_.empty(); }
  [[nodiscard]] bool has_groups() const;

  void run(Table* table, Effort& effort) const;

 private:
  struct Step {
    enum class Kind : uint8_t { kApply, kFilter, kGroup, kSort, kLimit };

    Kind kind = Kind::kLimit;
    std::string text = {};
    Expression expression = {};
    std::string name = {};
    std::vector<std::string> properties = {};  // To group or sort by.
    std::vector<bool> descends = {};
    std::vector<Reducer> reducers = {};
    size_t offset = 0;
    size_t count = SIZE_MAX;
  };

  static void read_sort(Arguments& in, Step* step);
  static void group(const Step& step, Table* table, Effort& effort);
  static void sort(const Step& step, Table* table);

  std::vector<Step> steps_;
  std::vector<std::string> inputs_;
};

}  // namespace dyno::search
