// SPDX-License-Identifier: Apache-2.0
#include "engine/search/replies.h"

#include <algorithm>
#include <iterator>
#include <map>

#include "engine/search/part_maker.h"
#include "protocol/number.h"

namespace dyno::search {
namespace {

// In RESP3 the rows are inside a map. Calls write() for them.
template <class Write>
void reply_results(Reply& reply, size_t total, size_t rows, size_t elements_of_row,
                   const Write& write) {
  if (reply.version() == 2) {
    reply.array(1 + rows * elements_of_row);
    reply.integer(static_cast<int64_t>(total));
    return write();
  }
  reply.map(5);
  reply.simple("attributes");
  reply.array(0);
  reply.simple("format");
  reply.simple("STRING");
  reply.simple("results");
  reply.array(rows);
  write();
  reply.simple("total_results");
  reply.integer(static_cast<int64_t>(total));
  reply.simple("warning");
  reply.array(0);
}

void label(Reply& reply, std::string_view name) {
  if (reply.version() == 3) reply.simple(name);
}

void end_row(Reply& reply) {
  if (reply.version() == 2) return;
  reply.simple("values");
  reply.array(0);
}

void reply_rank(const Request& request, const Rank& rank, Reply& reply) {
  using By = Request::Order::By;
  const By by = request.order.by;
  if (rank.is_missing || by == By::kKey || by == By::kScore) return reply.null();
  const bool is_text =
      by != By::kDistance && request.definition->fields[request.order.field].has_terms();
  reply.bulk(is_text ? "$" + rank.text : "#" + format_double(rank.number));
}

void reply_score(const Row& row, Reply& reply) {
  if (row.explanation.empty()) return reply.number(row.score);
  reply.array(2);
  reply.number(row.score);
  if (row.explanation.size() == 1) return reply.bulk(row.explanation.front());
  reply.array(2);
  reply.bulk(row.explanation.front());
  reply.array(row.explanation.size() - 1);
  for (const std::string& line : std::span(row.explanation).subspan(1)) reply.bulk(line);
}

void reply_computed(const Value& value, Reply& reply) {
  if (!value.shown.empty()) return reply.bulk(value.shown);
  if (value.is_null()) return reply.null();
  if (value.kind != Value::Kind::kList) return reply.bulk(value.as_text());
  reply.array(value.items.size());
  for (const Value& item : value.items) reply_computed(item, reply);
}

void reply_values(const Record& record, Reply& reply) {
  reply.map(record.values.size());
  for (const auto& [name, value] : record.values) {
    reply.bulk(name);
    reply_computed(value, reply);
  }
}

// How the cells with one name become values.
struct CellReading {
  bool is_numeric = false;
  bool is_array_of_matches = false;
  const Field* sorted = nullptr;

  [[nodiscard]] Value operator()(Cell cell) const {
    Value value = value_of(std::move(cell), is_numeric, is_array_of_matches);
    if (sorted == nullptr) return value;
    value.shown.clear();
    if (value.is_text() && sorted->has_terms() && !sorted->sorts_as_written) {
      value.text = case_folded(value.text);
    }
    return value;
  }
};

std::map<std::string, CellReading> cell_readings(const Request& request) {
  const Definition& definition = *request.definition;
  std::set<std::string_view> numeric;
  std::map<std::string, CellReading> readings;
  for (const Field& field : definition.fields) {
    if (field.kind != FieldKind::kNumeric) continue;
    numeric.insert(field.identifier);
    if (request.shows_all) readings[field.identifier].is_numeric = true;
  }
  for (const Shown& shown : request.shown) {
    readings[shown.name] = {
        numeric.contains(shown.identifier),
        definition.is_json && request.shows_arrays && !request.is_in_index(shown),
        shown.sorted ? &definition.fields[*shown.sorted] : nullptr};
  }
  for (const Request::Yield& yield : request.yields) readings[yield.name].is_numeric = true;
  return readings;
}

Part join_hybrid_parts(const Request& request, std::vector<Part> parts) {
  Part whole;
  std::vector<Part> of_vector(1);
  for (Part& part : parts) {
    whole.taken_us = std::max(whole.taken_us, part.taken_us);
    std::ranges::move(part.profiles, std::back_inserter(whole.profiles));
    for (Row& row : std::exchange(part.rows, {})) {
      (row.is_of_vector ? of_vector.front() : part).rows.push_back(std::move(row));
    }
  }
  std::vector<Row> by_text = join_parts(request.text_search(), std::move(parts)).rows;
  std::vector<Row> by_vector = join_parts(request.vector_search(), std::move(of_vector)).rows;
  whole.rows = request.cursor_count == 0
                   ? request.fusion.fuse(std::move(by_text), std::move(by_vector))
                   : request.fusion.keep_apart(std::move(by_text), std::move(by_vector));
  whole.total = whole.rows.size();
  return whole;
}

}  // namespace

Part join_parts(const Request& request, std::vector<Part> parts) {
  if (request.kind == Request::Kind::kHybrid) return join_hybrid_parts(request, std::move(parts));
  Part whole;
  for (Part& part : parts) {
    whole.total += part.total;
    whole.skipped += part.skipped;
    whole.top_score = std::max(whole.top_score, part.top_score);
    std::ranges::move(part.rows, std::back_inserter(whole.rows));
    std::ranges::move(part.near_words, std::back_inserter(whole.near_words));
    std::ranges::move(part.profiles, std::back_inserter(whole.profiles));
    if (part.unfit != 0 && (whole.unfit == 0 || part.unfit_key < whole.unfit_key)) {
      whole.unfit_key = part.unfit_key;
      whole.unfit_problem = part.unfit_problem;
    }
    whole.unfit += part.unfit;
    whole.waiting_vectors += part.waiting_vectors;
    whole.share_built = std::min(whole.share_built, part.share_built);
  }
  if (const auto& nearest = request.query.nearest; nearest && whole.rows.size() > nearest->count) {
    std::ranges::sort(whole.rows, {},
                      [](const Row& row) { return std::tie(row.distance, row.key); });
    whole.total = nearest->count;
    whole.rows.resize(nearest->count);
  }
  sort_rows(request, &whole.rows);
  if (request.scoring == Scoring::kBm25ByTop) {
    for (const Row& row : whole.rows) whole.top_score = std::max(whole.top_score, row.score);
    for (Row& row : whole.rows) row.score /= whole.top_score == 0 ? 1 : whole.top_score;
  }
  return whole;
}

Table aggregate(const Request& request, Part whole, Effort& effort) {
  if (whole.total > Query::kRowsMax) {
    effort.fail("ERR an aggregation reads at most 1000000 documents");
  }
  effort.release_all();
  const std::map<std::string, CellReading> readings = cell_readings(request);
  Table table;
  for (Row& row : whole.rows) {
    Record& record = table.records.emplace_back();
    for (const std::string& name : request.score_names) record.set(name, Value::of(row.score));
    for (const std::string& name : request.key_names) record.set(name, Value::of(row.key));
    for (Cell& cell : std::exchange(row.cells, {})) {
      const auto known = readings.find(cell.name);
      const CellReading reading = known == readings.end() ? CellReading() : known->second;
      std::string name = std::move(cell.name);
      record.values.emplace_back(std::move(name), reading(std::move(cell)));
    }
    if (!effort.hold(record.bytes())) return {};
  }
  request.pipeline.run(&table, effort);
  if (std::ssize(table.records) > request.settings.aggregate_rows_max) {
    effort.fail("ERR the aggregation has more rows than search-max-aggregate-results allows");
  }
  return table;
}

void reply_search(const Request& request, const Part& whole, Reply& reply) {
  std::span<const Row> rows = whole.rows;
  rows = rows.subspan(std::min<size_t>(request.offset - whole.skipped, rows.size()));
  rows = rows.first(std::min(request.count, rows.size()));
  const size_t elements = 1U + request.shows_scores + request.shows_payloads + request.shows_ranks +
                          request.has_content;
  reply_results(reply, whole.total, rows.size(), elements, [&] {
    for (const Row& row : rows) {
      if (reply.version() == 3) reply.map(elements + 1);
      label(reply, "id");
      reply.bulk(row.key);
      if (request.shows_scores) {
        label(reply, "score");
        reply_score(row, reply);
      }
      if (request.shows_payloads) {
        label(reply, "payload");
        row.payload ? reply.bulk(*row.payload) : reply.null();
      }
      if (request.shows_ranks) {
        label(reply, "sortkey");
        reply_rank(request, row.rank, reply);
      }
      if (request.has_content) {
        label(reply, "extra_attributes");
        reply.map(row.cells.size());
      }
      for (const Cell& cell : row.cells) {
        reply.bulk(cell.name);
        reply.bulk(cell.text);
      }
      end_row(reply);
    }
  });
}

void reply_records(std::span<const Record> records, size_t total, Reply& reply) {
  reply_results(reply, total, records.size(), 1, [&] {
    for (const Record& record : records) {
      if (reply.version() == 3) reply.map(2);
      label(reply, "extra_attributes");
      reply_values(record, reply);
      end_row(reply);
    }
  });
}

void reply_hybrid(const Table& table, int64_t taken_us, Reply& reply) {
  reply.map(4);
  reply.simple("total_results");
  reply.integer(static_cast<int64_t>(table.total));
  reply.simple("results");
  reply.array(table.records.size());
  for (const Record& record : table.records) reply_values(record, reply);
  reply.simple("warnings");
  reply.array(0);
  reply.simple("execution_time");
  reply.number(static_cast<double>(taken_us) / 1000);
}

void reply_tags(const Part& whole, Reply& reply) {
  std::set<std::string_view> tags;
  for (const Row& row : whole.rows) tags.insert(row.key);
  reply.set(tags.size());
  for (const std::string_view tag : tags) reply.bulk(tag);
}

}  // namespace dyno::search
