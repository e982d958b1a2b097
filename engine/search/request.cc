// SPDX-License-Identifier: Apache-2.0
#include "engine/search/request.h"

#include <algorithm>

#include "engine/search/language.h"
#include "protocol/words.h"

namespace dyno::search {
namespace {

class RequestReader {
 public:
  RequestReader(Args args, Request* request)
      : args_(args), in_(args, 2), request_(*request), definition_(*request->definition) {
    options_.language = definition_.language;
    for (FieldId id = 0; id < definition_.fields.size(); ++id) {
      if (definition_.fields[id].kind == FieldKind::kText) options_.text_fields.push_back(id);
    }
  }

  std::string read() {
    const std::string name = to_upper(args_[0]);
    if (name == "FT.INFO") {
      request_.kind = Request::Kind::kInfo;
    } else if (name == "FT.TAGVALS") {
      request_.kind = Request::Kind::kTagValues;
      request_.tag_field = field_of(FieldKind::kTag);
    } else if (name.find("DROP") != name.npos) {
      request_.kind = Request::Kind::kKeys;
      request_.timeout_ms = Request::kTimeoutMsMax;
      request_.has_content = false;
      request_.count = Query::kRowsMax / 4;
    } else {
      request_.kind = name == "FT.AGGREGATE" ? Request::Kind::kAggregate : Request::Kind::kSearch;
      read_query();
    }
    return in_.error();
  }

 private:
  [[nodiscard]] bool is_search() const { return request_.kind == Request::Kind::kSearch; }

  void read_query() {
    const std::string_view text = in_.text("a query");
    request_.shows_all = is_search();
    if (is_search()) request_.count = 10;
    while (in_.has_more()) {
      if (read_query_option() || (is_search() ? read_search_option() : read_aggregate_option())) {
        continue;
      }
      in_.expect("an option", {"HIGHLIGHT", "SUMMARIZE", "SLOP", "INORDER", "EXPANDER", "PAYLOAD",
                               "WITHPAYLOADS", "EXPLAINSCORE", "FORMAT"});
    }
    if (!in_.error().empty()) return;
    Query& query = request_.query;
    in_.fail(parse_query(text, definition_, options_, &query));
    if (!in_.error().empty()) return;
    if (!filters_.empty()) {
      filters_.push_back(std::move(query.root));
      query.root = {Clause::Kind::kAnd, std::move(filters_)};
    }
    request_.shows_arrays = options_.dialect >= 3;
    if (query.nearest)
      request_.order = {Request::Order::By::kDistance, false, 0, query.ranges.size()};
    is_search() ? finish_search() : finish_aggregate();
  }

  FieldId field_of(FieldKind kind) {
    const std::optional<FieldId> id = definition_.find(in_.text("a field"));
    if (id && definition_.fields[*id].kind == kind && definition_.fields[*id].is_indexed)
      return *id;
    in_.reject("an indexed " + std::string(kFieldKindNames[static_cast<size_t>(kind)]) + " field");
    return 0;
  }

  bool read_query_option() {
    if (in_.take("VERBATIM")) {
      options_.is_verbatim = true;
    } else if (in_.take("NOSTOPWORDS")) {
      options_.keeps_stopwords = true;
    } else if (in_.take("DIALECT")) {
      options_.dialect = static_cast<int>(in_.integer("a dialect", 1, 4));
    } else if (in_.take("LANGUAGE")) {
      options_.language = to_lower(in_.text("a language"));
      if (!is_language(options_.language)) in_.reject("a language that has a Snowball stemmer");
    } else if (in_.take("TIMEOUT")) {
      const int64_t timeout_ms = in_.integer("milliseconds", 0, INT64_MAX);
      request_.timeout_ms =
          std::min(timeout_ms == 0 ? INT64_MAX : timeout_ms, Request::kTimeoutMsMax);
    } else if (in_.take("PARAMS")) {
      const size_t end = in_.end_of_list("names and values");
      while (in_.is_before(end)) {
        const std::string_view name = in_.text("a name");
        if (!in_.is_before(end)) in_.reject("as many values as names");
        options_.parameters[name] = in_.text("a value");
      }
    } else if (in_.take("SCORER")) {
      read_scorer();
    } else {
      return in_.take_any({"WITHCOUNT", "WITHOUTCOUNT"});
    }
    return true;
  }

  void read_scorer() {
    if (in_.take("TFIDF")) {
      request_.scoring = Scoring::kTfIdf;
    } else if (in_.take("TFIDF.DOCNORM")) {
      request_.scoring = Scoring::kTfIdfByLength;
    } else if (in_.take("DOCSCORE")) {
      request_.scoring = Scoring::kOfDocument;
    } else if (!in_.take_any({"BM25STD", "BM25"})) {
      in_.expect("a scorer", {"BM25STD.NORM", "BM25STD.TANH", "DISMAX", "HAMMING"});
    }
  }

  void read_shown() {
    const size_t end = in_.end_of_list("arguments");
    while (in_.is_before(end)) {
      std::string_view name = in_.text("a field");
      if (!is_search() && name.starts_with('@')) name.remove_prefix(1);
      const bool is_renamed = in_.is_before(end) && in_.take("AS");
      if (is_renamed && !in_.is_before(end)) in_.expect("a name among the counted arguments");
      named_.emplace_back(name, is_renamed ? in_.text("a name") : name);
      if (named_.size() > 4 * Definition::kFieldsMax) in_.expect("at most 4096 fields");
    }
  }

  bool read_search_option() {
    if (in_.take("NOCONTENT")) {
      request_.has_content = false;
    } else if (in_.take("WITHSCORES")) {
      request_.shows_scores = true;
    } else if (in_.take("WITHSORTKEYS")) {
      request_.shows_ranks = true;
    } else if (in_.take("RETURN")) {
      request_.shows_all = false;
      read_shown();
    } else if (in_.take("SORTBY")) {
      sort_name_ = in_.text("a field");
      is_descending_ = !in_.take("ASC") && in_.take("DESC");
    } else if (in_.take("LIMIT")) {
      constexpr auto kMost = static_cast<int64_t>(Query::kRowsMax);
      const int64_t offset = in_.integer("an offset", 0, kMost);
      request_.offset = static_cast<size_t>(offset);
      request_.count = static_cast<size_t>(in_.integer("a count", 0, kMost - offset));
    } else if (in_.take("INFIELDS")) {
      std::set<FieldId> fields;
      const size_t end = in_.end_of_list("fields");
      while (in_.is_before(end)) fields.insert(field_of(FieldKind::kText));
      if (!fields.empty()) options_.text_fields.assign(fields.begin(), fields.end());
    } else {
      return read_filter();
    }
    return true;
  }

  bool read_filter() {
    Clause clause;
    if (in_.take("INKEYS")) {
      clause.kind = Clause::Kind::kKeys;
      const size_t end = in_.end_of_list("keys");
      while (in_.is_before(end)) clause.patterns.push_back({std::string(in_.text("a key"))});
    } else if (in_.take("FILTER")) {
      clause = {.kind = Clause::Kind::kRange, .fields = {field_of(FieldKind::kNumeric)}};
      for (double* bound : {&clause.interval.least, &clause.interval.most}) {
        const auto number = parse_bound(in_.text("a number"), bound == &clause.interval.least);
        if (!number) in_.reject("a number");
        *bound = number.value_or(0);
      }
    } else if (in_.take("GEOFILTER")) {
      clause = {.kind = Clause::Kind::kCircle, .fields = {field_of(FieldKind::kGeo)}};
      std::string_view words[4];
      for (std::string_view& word : words) word = in_.text("a part of a circle");
      const std::optional<geohash::Shape> circle = parse_circle(words);
      if (!circle) in_.reject("a longitude, a latitude, a radius, and m, km, mi or ft");
      clause.circle = circle.value_or(geohash::Shape());
    } else {
      return false;
    }
    filters_.push_back(std::move(clause));
    if (filters_.size() > Query::kClausesMax) in_.expect("at most 10000 filters");
    return true;
  }

  bool read_aggregate_option() {
    if (in_.take("LOAD")) {
      if (request_.pipeline.has_groups()) in_.reject("LOAD before GROUPBY");
      if (in_.take("*")) {
        request_.shows_all = true;
      } else {
        read_shown();
      }
    } else if (in_.take("ADDSCORES")) {
      request_.shows_scores = true;
    } else if (in_.take("WITHCURSOR")) {
      request_.cursor_count = 1000;
    } else if (request_.cursor_count != 0 && in_.take("COUNT")) {
      request_.cursor_count = static_cast<size_t>(in_.integer("a count", 1, INT64_MAX));
    } else if (request_.cursor_count != 0 && in_.take("MAXIDLE")) {
      const int64_t idle_ms = in_.integer("milliseconds", 1, INT64_MAX);
      request_.cursor_idle_ms = std::min(idle_ms, Request().cursor_idle_ms);
    } else {
      return request_.pipeline.read_step(in_);
    }
    return true;
  }

  [[nodiscard]] std::optional<size_t> find_yield(std::string_view name) const {
    for (size_t i = 0; i < request_.vector_count() && !name.empty(); ++i) {
      if (request_.vector_clause(i).yield == name) return i;
    }
    return std::nullopt;
  }

  void show(std::string_view what, std::string_view name) {
    if (!shown_names_.emplace(name).second) return;
    if (const std::optional<size_t> vector = find_yield(what)) {
      request_.yields.push_back({*vector, std::string(name)});
    } else if (what == "__key" && !is_search()) {
      request_.key_names.emplace_back(name);
    } else {
      request_.shown.push_back(shown_for(definition_, what));
      request_.shown.back().name = name;
    }
  }
  void show_yields() {
    for (size_t i = 0; i < request_.vector_count(); ++i) {
      const std::string& name = request_.vector_clause(i).yield;
      if (!name.empty()) show(name, name);
    }
  }

  void order_search() {
    using By = Request::Order::By;
    Request::Order& order = request_.order;
    if (!sort_name_) {
      const bool has_scores = request_.query.has_words || definition_.score_field;
      if (has_scores && !request_.query.nearest) order = {By::kScore, true};
      return;
    }
    if (sort_name_->starts_with('@')) sort_name_->remove_prefix(1);
    const std::optional<FieldId> id = definition_.find(*sort_name_);
    if (const std::optional<size_t> vector = find_yield(*sort_name_)) {
      order = {By::kDistance, is_descending_, 0, *vector};
    } else if (!id || definition_.fields[*id].kind == FieldKind::kVector) {
      in_.fail("Property " + cited(*sort_name_) + " not loaded nor in schema");
    } else {
      const Field& field = definition_.fields[*id];
      const bool is_kept = field.is_sortable || !field.has_terms();
      order = {is_kept ? By::kIndexed : By::kLoaded, is_descending_, *id};
    }
  }

  void finish_search() {
    order_search();
    if (!request_.shows_all && named_.empty()) request_.has_content = false;
    if (!request_.has_content) {
      request_.shows_all = false;
      return;
    }
    if (request_.shows_all) show_yields();
    if (request_.shows_all && definition_.is_json && sort_name_) show(*sort_name_, *sort_name_);
    for (const auto& [what, name] : named_) show(what, name);
  }

  void finish_aggregate() {
    in_.fail(request_.pipeline.bind(options_.parameters));
    if (request_.shows_scores) shown_names_.emplace("__score");
    show_yields();
    for (const auto& [what, name] : named_) show(what, name);
    for (const std::string& name : request_.pipeline.inputs()) {
      if (definition_.find(name) || name == "__key") show(name, name);
      if (!shown_names_.contains(name) && !request_.shows_all) {
        in_.fail("Property " + cited(name) + " not loaded nor in schema");
      }
    }
  }

  Args args_;
  Arguments in_;
  Request& request_;
  const Definition& definition_;
  QueryOptions options_;
  std::vector<Clause> filters_;
  std::vector<std::pair<std::string_view, std::string_view>> named_;  // By RETURN or LOAD, and AS.
  std::set<std::string> shown_names_;
  std::optional<std::string_view> sort_name_;
  bool is_descending_ = false;
};

}  // namespace

std::optional<Request> Request::parse(Args args, SharedDefinition definition, std::string* error) {
  Request request;
  request.definition = std::move(definition);
  *error = RequestReader(args, &request).read();
  if (!error->empty()) return std::nullopt;
  return request;
}

Shown shown_for(const Definition& definition, std::string_view name) {
  if (const std::optional<FieldId> id = definition.find(name)) {
    return {definition.fields[*id].identifier, std::string(name), definition.fields[*id].path};
  }
  Shown shown{std::string(name), std::string(name)};
  std::string problem;
  if (definition.is_json && name.starts_with('$')) shown.path = json::Path::parse(name, &problem);
  return shown;
}

}  // namespace dyno::search
