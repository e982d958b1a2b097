// SPDX-License-Identifier: Apache-2.0
#include "engine/search/part_maker.h"

#include <algorithm>

#include "engine/search/finder.h"
#include "protocol/number.h"

namespace dyno::search {
namespace {

class PartMaker {
 public:
  PartMaker(LiveIndex& live, const Request& request, const PartOrder& order, KeyReader& reader)
      : live_(live),
        request_(request),
        definition_(*request.definition),
        order_(order),
        reader_(reader),
        effort_(reader.effort()) {}

  Part make() {
    // A row that has moved or ceased to match leaves a gap, which further attempts fill with spare
    // rows. The reply leaves out those that it does not need.
    constexpr size_t kFewRows = 8;
    const Stopwatch watch;
    for (size_t spare = 0;;) {
      effort_.release_all();
      since_ = live_.catch_up(reader_);
      if (!effort_.has_time()) return {};
      Part part = find(spare);
      const Backlog& backlog = *live_.backlog();
      if (backlog.was_provisional(since_) && !reader_.setting().is_in_transaction()) continue;
      if (backlog.has_begun_anew(since_)) continue;
      for (Profile& profile : part.profiles) profile.taken_ns = watch.taken_ns();
      if (gaps_ <= spare || !has_more_) return part;
      spare = 2 * gaps_ + kFewRows;
    }
  }

 private:
  Part find(size_t spare) {
    Part part;
    const size_t wanted = request_.count == 0 ? 0 : request_.offset + request_.count + spare;
    const Stopwatch finding;
    live_.read([&](const Index& index) {
      Finder finder(index, request_, order_, effort_);
      if (request_.kind == Request::Kind::kTagValues) return finder.find_tags(&part);
      if (request_.kind == Request::Kind::kSpelling) return finder.find_near_words(&part);
      if (request_.needs_statistics()) {
        statistics_ =
            order_.round == PartOrder::Round::kRows ? order_.statistics : finder.statistics();
      }
      if (order_.round == PartOrder::Round::kStatistics) {
        part.statistics = statistics_;
      } else {
        finder.find_rows(statistics_, wanted, &part, spare);
        add_sort_values(index, &part);
      }
      if (request_.is_profiled) part.profiles.push_back(finder.profile());
    });
    const Stopwatch loading;
    for (Profile& profile : part.profiles) {
      profile.finding_ns = finding.taken_ns();
      profile.found = part.total;
    }
    if (request_.kind == Request::Kind::kAggregate && part.total > Query::kRowsMax) {
      effort_.fail("ERR an aggregation reads at most 1000000 documents");
    }
    has_more_ = request_.query.nearest ? part.total == request_.query.nearest->count + spare
                                       : part.total > wanted;
    const bool is_page = request_.kind == Request::Kind::kSearch && !request_.query.nearest;
    if (is_page && request_.order.by == Request::Order::By::kLoaded) {
      load(&part, /*only_ranks=*/true);
      sort_rows(request_, &part.rows);
      part.rows.resize(std::min(part.rows.size(), wanted));
    }
    if (is_page && order_.round == PartOrder::Round::kAlone) {
      part.skipped = std::min(request_.offset, part.rows.size());
      part.rows.erase(part.rows.begin(), part.rows.begin() + static_cast<ptrdiff_t>(part.skipped));
    }
    gaps_ = 0;
    if (request_.loads_values()) load(&part, /*only_ranks=*/false);
    for (Profile& profile : part.profiles) {
      profile.loading_ns = loading.taken_ns();
      profile.loaded = request_.loads_values() ? part.rows.size() : 0;
    }
    return part;
  }

  void add_sort_values(const Index& index, Part* part) {
    for (const Shown& shown : request_.shown) {
      if (!request_.is_in_index(shown)) continue;
      const FieldId field = *shown.sorted;
      for (Row& row : part->rows) {
        const DocId doc = index.find(row.key).value();
        if (!index.has(doc, field)) continue;
        Cell cell = definition_.fields[field].has_terms()
                        ? Cell{shown.name, std::string(index.sort_text(doc, field))}
                        : Cell{shown.name, format_double(index.number_of(doc, field, 0)),
                               Cell::Kind::kNumber};
        if (!effort_.spend() || !effort_.hold(sizeof(Cell) + cell.name.size() + cell.text.size())) {
          return;
        }
        row.cells.push_back(std::move(cell));
      }
    }
  }

  void load(Part* part, bool only_ranks) {
    constexpr size_t kStepsPerKey = 32;
    std::vector<Row> kept;
    for (Row& row : part->rows) {
      if (!effort_.spend(kStepsPerKey)) return;
      const Rank rank = row.rank;
      const double distance = row.distance;
      if (!load_row(&row, only_ranks)) {
        ++gaps_;
        --part->total;
        continue;
      }
      gaps_ += request_.query.nearest ? row.distance != distance : row.rank != rank;
      kept.push_back(std::move(row));
    }
    part->rows = std::move(kept);
  }

  // False if it no longer matches.
  bool load_row(Row* row, bool only_ranks) {
    const int64_t now_ms = reader_.setting().now_ms;
    bool has_changed = false;
    bool exists = false;
    Document document;
    std::vector<Cell> cells;
    std::optional<Rank> rank;
    const auto need = [&] {
      has_changed = live_.backlog()->has_changed(row->key, since_);
      return has_changed ? KeyReader::Need::kChanged : KeyReader::Need::kUnchanged;
    };
    const auto copy = [&](Entry* entry, Token token) {
      exists = entry != nullptr;
      if (!exists) return;
      if (has_changed) {
        document = {row->key, token};
        read_document(definition_, entry, now_ms, &document);
      }
      if (request_.order.by == Request::Order::By::kLoaded) rank = read_rank(entry);
      if (!only_ranks) cells = read_cells(entry);
    };
    const bool needs_all = !only_ranks && (request_.shows_all || !request_.shown.empty());
    reader_.read({definition_, row->key, needs_all, need, copy});
    if (!exists || (has_changed && !judge_again(document, row))) return false;
    if (rank) row->rank = std::move(*rank);
    effort_.hold(row->rank.text.size());
    const auto yields = static_cast<ptrdiff_t>(row->cells.size());
    for (Cell& cell : cells) {
      if (request_.markings.is_any()) mark(*row, &cell);
      const auto end = row->cells.begin() + yields;
      if (std::ranges::find(row->cells.begin(), end, cell.name, &Cell::name) != end) continue;
      row->cells.push_back(std::move(cell));
    }
    put_in_order(&row->cells);
    return true;
  }

  // The values from the index have come before those that are loaded.
  void put_in_order(std::vector<Cell>* cells) const {
    const auto is_indexed = [this](const Shown& each) { return request_.is_in_index(each); };
    if (std::ranges::none_of(request_.shown, is_indexed)) return;
    const auto place_of = [this](const Cell& cell) -> ptrdiff_t {
      if (std::ranges::count(request_.yields, cell.name, &Request::Yield::name) != 0) return -1;
      return std::ranges::find(request_.shown, cell.name, &Shown::name) - request_.shown.begin();
    };
    std::ranges::stable_sort(*cells, {}, place_of);
  }

  void mark(const Row& row, Cell* cell) {
    const auto shown = std::ranges::find(request_.shown, cell->name, &Shown::name);
    const std::string& identifier = shown == request_.shown.end() ? cell->name : shown->identifier;
    request_.markings.apply(definition_, identifier, row.matches, cell, effort_);
  }

  Rank read_rank(Entry* entry) const {
    const Field& field = definition_.fields[request_.order.field];
    std::optional<Cell> cell = read_shown({field.identifier, "", field.path, request_.order.field},
                                          entry, reader_.setting().now_ms, false);
    if (!cell || cell->kind == Cell::Kind::kNull) return {true};
    return {false, 0, std::move(cell->text)};
  }

  std::vector<Cell> read_cells(Entry* entry) {
    const int64_t now_ms = reader_.setting().now_ms;
    std::vector<Cell> cells;
    const auto add = [&](Cell cell) {
      effort_.hold(sizeof(Cell) + cell.name.size() + cell.text.size());
      cells.push_back(std::move(cell));
    };
    for (const Shown& shown : request_.shown) {
      if (effort_.has_failed()) break;
      if (request_.is_in_index(shown)) continue;
      std::optional<Cell> cell = read_shown(shown, entry, now_ms, request_.shows_arrays);
      if (cell && (request_.computes || cell->kind != Cell::Kind::kNull)) add(std::move(*cell));
    }
    std::vector<Cell> all;
    if (request_.shows_all) read_all(entry, now_ms, request_.shows_arrays, &all);
    for (Cell& cell : all) {
      if (!request_.computes && !definition_.is_json && definition_.is_of_rule(cell.name)) continue;
      if (std::ranges::count(request_.shown, cell.name, &Shown::name) == 0) add(std::move(cell));
    }
    return cells;
  }

  // By the same query on an index of this one document.
  bool judge_again(const Document& document, Row* row) {
    Index alone(request_.definition);
    alone.put(document);
    Part part;
    Finder(alone, request_, order_, effort_).find_rows(statistics_, 1, &part);
    add_sort_values(alone, &part);
    if (part.rows.empty()) return false;
    *row = std::move(part.rows.front());
    return true;
  }

  LiveIndex& live_;
  const Request& request_;
  const Definition& definition_;
  const PartOrder& order_;
  KeyReader& reader_;
  Effort& effort_;
  uint64_t since_ = 0;
  Statistics statistics_;
  size_t gaps_ = 0;
  bool has_more_ = false;  // Further documents match.
};

// It does not wait long for an index that is being built, but says so.
Part describe_contents(LiveIndex& live, const Request& request, const PartOrder& order,
                       KeyReader& reader) {
  constexpr int64_t kPatienceMs = 1000;
  constexpr double kNearlyAll = 0.99;
  Effort brief(kPatienceMs);
  KeyReader hurried(reader.setting(), brief);
  live.catch_up(hurried);
  Part part;
  if (brief.has_failed()) part.share_built = std::min(live.share_built(), kNearlyAll);
  live.read(
      [&](const Index& index) { Finder(index, request, order, reader.effort()).count(&part); });
  return part;
}

// The total is 1 if a key is, or but for an unfit value would be, a document of the index. It reads
// the keys themselves, since the index need not exist yet.
Part find_any_document(const Definition& definition, const PartOrder& order, KeyReader& reader) {
  Part part;
  for (uint32_t next = 0; next < kSlotCount && part.total == 0 && reader.effort().spend(); ++next) {
    const auto slot = static_cast<SlotIndex>(next);
    std::vector<std::string> keys;
    reader.with_slot(slot, [&] {
      reader.for_each_key(slot, [&](std::string_view key) {
        if (has_prefix(key, definition.prefixes)) keys.emplace_back(key);
      });
    });
    for (size_t i = 0; i < keys.size() && part.total == 0 && reader.effort().spend(); ++i) {
      const auto judge = [&](Entry* entry, Token token) {
        if (entry == nullptr || !order.has(token)) return;
        Document document{keys[i], token};
        read_document(definition, entry, reader.setting().now_ms, &document);
        if (document.state != Document::State::kGone) part.total = 1;
      };
      reader.read({definition, keys[i], false, [] { return KeyReader::Need::kChanged; }, judge});
    }
  }
  return part;
}

Part make_hybrid_part(LiveIndex& live, const Request& request, const PartOrder& order,
                      KeyReader& reader) {
  const int64_t began_us = monotonic_us();
  Part part = PartMaker(live, request.text_search(), order, reader).make();
  if (order.round == PartOrder::Round::kStatistics) return part;
  Part near = PartMaker(live, request.vector_search(), order, reader).make();
  for (Row& row : near.rows) {
    row.is_of_vector = true;
    part.rows.push_back(std::move(row));
  }
  part.profiles.insert(part.profiles.end(), near.profiles.begin(), near.profiles.end());
  part.taken_us = monotonic_us() - began_us;
  return part;
}

}  // namespace

Part make_part(LiveIndex& live, const Request& request, const PartOrder& order, KeyReader& reader) {
  switch (request.kind) {
    case Request::Kind::kInfo:
      return describe_contents(live, request, order, reader);
    case Request::Kind::kPresence:
      return find_any_document(*request.definition, order, reader);
    case Request::Kind::kHybrid:
      return make_hybrid_part(live, request, order, reader);
    default:
      return PartMaker(live, request, order, reader).make();
  }
}

void sort_rows(const Request& request, std::vector<Row>* rows) {
  std::ranges::sort(*rows, [&](const Row& a, const Row& b) {
    const int order = compare_ranks(a.rank, b.rank, request.order.is_descending);
    return order != 0 ? order < 0 : a.key < b.key;
  });
}

}  // namespace dyno::search
