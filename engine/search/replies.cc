// SPDX-License-Identifier: Apache-2.0
#include "engine/search/replies.h"

#include <algorithm>
#include <iterator>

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

void reply_computed(const Value& value, Reply& reply) {
  if (value.is_null()) return reply.null();
  if (value.kind != Value::Kind::kList) return reply.bulk(value.as_text());
  reply.array(value.items.size());
  for (const Value& item : value.items) reply_computed(item, reply);
}

// The names under which records have numbers.
std::set<std::string_view> numeric_names(const Request& request) {
  std::set<std::string_view> names;
  for (const Request::Yield& yield : request.yields) names.insert(yield.name);
  for (const Field& field : request.definition->fields) {
    if (field.kind != FieldKind::kNumeric) continue;
    if (request.shows_all) names.insert(field.identifier);
    for (const Shown& shown : request.shown) {
      if (shown.identifier == field.identifier) names.insert(shown.name);
    }
  }
  return names;
}

}  // namespace

Part join_parts(const Request& request, std::vector<Part> parts) {
  Part whole;
  for (Part& part : parts) {
    whole.total += part.total;
    whole.skipped += part.skipped;
    std::ranges::move(part.rows, std::back_inserter(whole.rows));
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
  return whole;
}

Table aggregate(const Request& request, Part whole, Effort& effort) {
  if (whole.total > Query::kRowsMax) {
    effort.fail("ERR an aggregation reads at most 1000000 documents");
  }
  effort.release_all();
  const std::set<std::string_view> numeric = numeric_names(request);
  Table table;
  for (Row& row : whole.rows) {
    Record& record = table.records.emplace_back();
    if (request.shows_scores) record.set("__score", Value::of(row.score));
    for (const std::string& name : request.key_names) record.set(name, Value::of(row.key));
    for (Cell& cell : std::exchange(row.cells, {})) {
      const auto number = numeric.contains(cell.name) ? parse_double(cell.text) : std::nullopt;
      record.values.emplace_back(std::move(cell.name),
                                 Value{number ? Value::Kind::kNumber : Value::Kind::kText,
                                       number.value_or(0), std::move(cell.text)});
    }
    if (!effort.hold(record.bytes())) return {};
  }
  request.pipeline.run(&table, effort);
  return table;
}

void reply_search(const Request& request, const Part& whole, Reply& reply) {
  std::span<const Row> rows = whole.rows;
  rows = rows.subspan(std::min<size_t>(request.offset - whole.skipped, rows.size()));
  rows = rows.first(std::min(request.count, rows.size()));
  const size_t elements = 1U + request.shows_scores + request.shows_ranks + request.has_content;
  reply_results(reply, whole.total, rows.size(), elements, [&] {
    for (const Row& row : rows) {
      if (reply.version() == 3) reply.map(elements + 1);
      label(reply, "id");
      reply.bulk(row.key);
      if (request.shows_scores) {
        label(reply, "score");
        reply.number(row.score);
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
      reply.map(record.values.size());
      for (const auto& [name, value] : record.values) {
        reply.bulk(name);
        reply_computed(value, reply);
      }
      end_row(reply);
    }
  });
}

void reply_tags(const Part& whole, Reply& reply) {
  std::set<std::string_view> tags;
  for (const Row& row : whole.rows) tags.insert(row.key);
  reply.set(tags.size());
  for (const std::string_view tag : tags) reply.bulk(tag);
}

}  // namespace dyno::search
