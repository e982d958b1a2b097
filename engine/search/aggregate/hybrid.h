// SPDX-License-Identifier: Apache-2.0
//
// What only FT.HYBRID has: its two searches as they are written, and the fusion of their rows.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/search/query/part.h"
#include "engine/search/schema/arguments.h"

namespace dyno::search {

// What follows VSIM. It refers to the arguments.
struct Similarity {
  [[nodiscard]] static Similarity read(Arguments& in, const Definition& definition);

  FieldId field = 0;
  std::string_view vector = {};  // A parameter, or the bytes.
  size_t count = 10;
  std::optional<size_t> breadth = {};
  std::optional<double> radius = {};  // In place of the count.
  std::optional<double> epsilon = {};
  std::optional<std::string_view> filter = {};
  bool is_exact = false;
  std::string_view yield = {};
};

struct Fusion {
  // What follows COMBINE.
  void read(Arguments& in);
  // Both lists have their best row first. A row of `by_vector` has its distance as its rank. The
  // result is in the order of the combined scores, and then of the keys.
  [[nodiscard]] std::vector<Row> fuse(std::vector<Row> by_text, std::vector<Row> by_vector) const;
  // For cursors: one list after the other, and each row with the score of its own search.
  [[nodiscard]] std::vector<Row> keep_apart(std::vector<Row> by_text,
                                            std::vector<Row> by_vector) const;

  bool is_linear = false;  // Else by reciprocal ranks.
  size_t window = 20;      // The rows of each search that count.
  double constant = 60;
  double text_weight = 0.3;
  double vector_weight = 0.7;
  Metric metric = Metric::kL2;
  // Under which rows have the scores; empty: they do not.
  std::string text_yield;
  std::string vector_yield;
  std::string yield;
};

}  // namespace dyno::search
