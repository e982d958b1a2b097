// SPDX-License-Identifier: Apache-2.0
#include "engine/search/aggregate/hybrid.h"

#include <algorithm>
#include <iterator>
#include <map>

#include "engine/search/aggregate/reducer.h"
#include "engine/search/query/query.h"

namespace dyno::search {
namespace {

size_t read_row_count(Arguments& in, std::string_view what) {
  return static_cast<size_t>(in.integer(what, 1, Query::kRowsMax));
}

void require_end(Arguments& in, size_t end) {
  if (in.position() != end) in.reject("a value among the counted arguments");
}

void read_neighbourhood(Arguments& in, bool is_range, Similarity* similarity) {
  const size_t end = in.end_of_list("arguments");
  bool has_size = false;
  while (in.is_before(end)) {
    if (!is_range && in.take("K")) {
      similarity->count = read_row_count(in, "a number of neighbours");
      has_size = true;
    } else if (!is_range && in.take("EF_RUNTIME")) {
      similarity->breadth = read_row_count(in, "a number of candidates");
    } else if (!is_range && in.take("SHARD_K_RATIO")) {
      in.number("a share", 0, 1);
    } else if (is_range && in.take("RADIUS")) {
      similarity->radius = in.number("a radius", 0, HUGE_VAL);
      has_size = true;
    } else if (is_range && in.take("EPSILON")) {
      similarity->epsilon = in.number("a share", 0, 1000);
    } else if (in.take("YIELD_SCORE_AS")) {
      similarity->yield = in.text("a name");
    } else {
      in.expect(is_range ? "RADIUS or EPSILON" : "K or EF_RUNTIME");
    }
  }
  require_end(in, end);
  if (!has_size)
    in.expect(is_range ? "RADIUS among the counted arguments" : "K among the counted arguments");
}

// The query may follow a count of arguments, and the options may be among those or not.
void read_vector_filter(Arguments& in, Similarity* similarity) {
  similarity->filter = in.text("a query");
  const std::optional<int64_t> count = parse_int64(*similarity->filter);
  const size_t first = in.position();
  if (count) similarity->filter = in.text("a query");
  while (true) {
    if (in.take("POLICY")) {
      similarity->is_exact = in.take_any({"ADHOC", "ADHOC_BF"});
      if (!similarity->is_exact && !in.take("BATCHES")) in.expect("ADHOC or BATCHES");
    } else if (in.take("BATCH_SIZE")) {
      read_row_count(in, "a number of candidates");
    } else {
      break;
    }
  }
  if (count && (*count < 1 || static_cast<size_t>(*count) > in.position() - first)) {
    in.expect("as many arguments of FILTER as its count says");
  }
}

// From 0 to 1 for vectors of length 1, and the higher the nearer.
double similarity_of(double distance, Metric metric) {
  return metric == Metric::kL2 ? 1 / (1 + distance) : 1 - distance / 2;
}

}  // namespace

Similarity Similarity::read(Arguments& in, const Definition& definition) {
  Similarity made;
  const std::optional<FieldId> id = definition.find(read_property(in));
  made.field = id.value_or(0);
  const Field& field = definition.fields[made.field];
  if (!id || field.kind != FieldKind::kVector || !field.is_indexed) {
    in.reject("an indexed VECTOR field");
  }
  made.vector = in.text("a vector");
  const bool is_range = in.take("RANGE");
  if (is_range || in.take("KNN")) read_neighbourhood(in, is_range, &made);
  while (true) {
    if (!made.filter && in.take("FILTER")) {
      read_vector_filter(in, &made);
    } else if (in.take("YIELD_SCORE_AS")) {
      made.yield = in.text("a name");
    } else {
      return made;
    }
  }
}

void Fusion::read(Arguments& in) {
  constexpr double kWeightMax = 1e9;
  is_linear = in.take("LINEAR");
  if (!is_linear && !in.take("RRF")) in.expect("RRF or LINEAR");
  const size_t end = in.end_of_list("arguments");
  bool has_alpha = false;
  bool has_beta = false;
  while (in.is_before(end)) {
    if (in.take("WINDOW")) {
      window = read_row_count(in, "a number of rows");
    } else if (in.take("YIELD_SCORE_AS")) {
      yield = in.text("a name");
    } else if (!is_linear && in.take("CONSTANT")) {
      constant = in.number("a constant", 0, 100'000);
    } else if (is_linear && in.take("ALPHA")) {
      text_weight = in.number("a weight", -kWeightMax, kWeightMax);
      has_alpha = true;
    } else if (is_linear && in.take("BETA")) {
      vector_weight = in.number("a weight", -kWeightMax, kWeightMax);
      has_beta = true;
    } else {
      in.expect(is_linear ? "ALPHA, BETA or WINDOW" : "CONSTANT or WINDOW");
    }
  }
  require_end(in, end);
  if (has_alpha != has_beta)
    in.fail(has_alpha ? "Missing value for BETA" : "Missing value for ALPHA");
  if (in.take("YIELD_SCORE_AS")) yield = in.text("a name");
}

std::vector<Row> Fusion::fuse(std::vector<Row> by_text, std::vector<Row> by_vector) const {
  std::map<std::string, Row> fused;
  const auto add = [&](Row row, size_t place, double score, double weight,
                       const std::string& name) {
    row.score = 0;
    const std::string key = row.key;
    Row& known = fused.try_emplace(key, std::move(row)).first->second;
    known.score += is_linear ? weight * score : 1 / (constant + static_cast<double>(place + 1));
    if (name.empty()) return;
    std::erase_if(known.cells, [&](const Cell& cell) { return cell.name == name; });
    known.cells.push_back({name, number_text(score), Cell::Kind::kNumber});
  };
  for (size_t i = 0; i < std::min(window, by_text.size()); ++i) {
    const double score = by_text[i].score;
    add(std::move(by_text[i]), i, score, text_weight, text_yield);
  }
  for (size_t i = 0; i < std::min(window, by_vector.size()); ++i) {
    const double score = similarity_of(by_vector[i].rank.number, metric);
    add(std::move(by_vector[i]), i, score, vector_weight, vector_yield);
  }
  std::vector<Row> rows;
  rows.reserve(fused.size());
  for (auto& [key, row] : fused) rows.push_back(std::move(row));
  std::ranges::stable_sort(rows, std::greater(), &Row::score);
  return rows;
}

std::vector<Row> Fusion::keep_apart(std::vector<Row> by_text, std::vector<Row> by_vector) const {
  Fusion plain = *this;
  plain.is_linear = true;
  plain.text_weight = plain.vector_weight = 1;
  std::vector<Row> rows = plain.fuse(std::move(by_text), {});
  std::ranges::move(plain.fuse({}, std::move(by_vector)), std::back_inserter(rows));
  return rows;
}

}  // namespace dyno::search
