// SPDX-License-Identifier: Apache-2.0
#include "engine/search/request.h"

#include <xxhash.h>

#include <algorithm>

#include "engine/search/schema/language.h"
#include "protocol/peer_codec.h"
#include "protocol/words.h"

namespace dyno::search {
namespace {

class RequestReader {
 public:
  RequestReader(Args args, const Synonyms* synonyms, Request* request)
      : args_(args), in_(args, 2), request_(*request), definition_(*request->definition) {
    options_.synonyms = synonyms;
    const Settings& settings = request_.settings;
    request_.timeout_ms = allowed_timeout(settings.timeout_ms);
    request_.scoring = settings.scoring;
    request_.cursor_idle_ms = settings.cursor_idle_ms;
    options_.dialect = static_cast<int>(settings.dialect);
    options_.prefix_letters_min = static_cast<size_t>(settings.prefix_letters_min);
    options_.language = definition_.language;
    for (FieldId id = 0; id < definition_.fields.size(); ++id) {
      if (definition_.fields[id].kind == FieldKind::kText) options_.text_fields.push_back(id);
    }
  }

  std::string read() {
    std::string name = to_upper(args_[0]);
    if (name == "FT.PROFILE") name = read_profiled();
    if (name == "FT.INFO") {
      request_.kind = Request::Kind::kInfo;
    } else if (name == "FT.CREATE" || name == "FT.ALTER" || name == "FT.SYNUPDATE") {
      request_.kind = Request::Kind::kPresence;
      request_.timeout_ms = kTimeoutMsMax;
    } else if (name == "FT.HYBRID") {
      request_.kind = Request::Kind::kHybrid;
      read_hybrid();
    } else if (name == "FT.SPELLCHECK") {
      request_.kind = Request::Kind::kSpelling;
      read_spelling();
    } else if (name == "FT.TAGVALS") {
      request_.kind = Request::Kind::kTagValues;
      request_.tag_field = field_of(FieldKind::kTag);
    } else if (name.find("DROP") != name.npos) {
      request_.kind = Request::Kind::kKeys;
      request_.timeout_ms = kTimeoutMsMax;
      request_.has_content = false;
      request_.count = Query::kRowsMax / 4;
    } else {
      request_.kind = name == "FT.AGGREGATE" ? Request::Kind::kAggregate : Request::Kind::kSearch;
      read_query();
    }
    if (request_.is_profiled && request_.cursor_count != 0) {
      in_.fail("FT.PROFILE does not support cursor");
    }
    for (const std::string& group : synonym_groups_) {
      const WordSet& words = options_.synonyms->words_by_group().at(group);
      request_.synonyms.push_back({group, {words.begin(), words.end()}});
    }
    return in_.error();
  }

 private:
  [[nodiscard]] bool is_search() const { return request_.kind == Request::Kind::kSearch; }

  [[nodiscard]] size_t usual_count() const {
    return static_cast<size_t>(std::min<int64_t>(10, request_.settings.search_rows_max));
  }

  void parse(std::string_view text, Query* query) {
    query->expansions_max = static_cast<size_t>(request_.settings.expansions_max);
    options_.timeout_ms = request_.timeout_ms;
    in_.fail(parse_query(text, definition_, options_, query));
    synonym_groups_.merge(query->synonym_groups);
  }

  // Returns the name of the command.
  std::string read_profiled() {
    static constexpr std::string_view kProfiled[] = {"SEARCH", "AGGREGATE", "HYBRID"};
    const std::optional<size_t> chosen = in_.take_one_of<size_t>(kProfiled);
    if (!chosen) in_.expect("SEARCH, AGGREGATE or HYBRID");
    request_.is_profiled = true;
    request_.limits_profile = in_.take("LIMITED");
    if (!in_.take("QUERY")) in_.expect("QUERY");
    return "FT." + std::string(kProfiled[chosen.value_or(0)]);
  }

  // Words are then looked for under only those of their forms that the name stands for.
  void keep_expansion(std::string_view name) {
    options_.finds_stems &= is_word(name, "SBSTEM");
    options_.finds_sounds &= is_word(name, "PHONETIC");
    if (!is_word(name, "SYNONYM")) options_.synonyms = nullptr;
  }

  void read_spelling() {
    Request::Spelling& spelling = request_.spelling;
    const std::string_view text = in_.text("a query");
    while (in_.has_more()) {
      if (in_.take("DISTANCE")) {
        spelling.edits = static_cast<size_t>(in_.integer("a distance", 1, 4));
      } else if (in_.take("TERMS")) {
        const bool includes = in_.take("INCLUDE");
        if (!includes && !in_.take("EXCLUDE")) in_.expect("INCLUDE or EXCLUDE");
        (includes ? spelling.included : spelling.excluded).emplace(in_.text("a dictionary"));
      } else if (in_.take("DIALECT")) {
        options_.dialect = static_cast<int>(in_.integer("a dialect", 1, 4));
      } else if (!read_common_option()) {
        in_.expect("DISTANCE, TERMS or DIALECT");
      }
    }
    keep_expansion("");
    Query query;
    parse(text, &query);
    note_spelled(query.root);
  }

  void note_spelled(const Clause& clause) {
    for (const Clause& child : clause.children) note_spelled(child);
    if (clause.kind != Clause::Kind::kWord && clause.kind != Clause::Kind::kPhrase) return;
    for (const TermPattern& pattern : clause.patterns) {
      if (pattern.form != TermPattern::Form::kExact || pattern.text.empty()) continue;
      request_.spelling.words.push_back({pattern.text, clause.fields});
    }
  }

  void read_query() {
    const std::string_view text = in_.text("a query");
    request_.shows_all = is_search();
    request_.computes = !is_search();
    if (is_search()) request_.count = usual_count();
    while (in_.has_more()) {
      if (read_query_option() || (is_search() ? read_search_option() : read_aggregate_option())) {
        continue;
      }
      in_.expect("an option", {"EXPLAINSCORE"});
    }
    if (request_.explains_scores && !request_.shows_scores) {
      in_.fail("EXPLAINSCORE must be accompanied with WITHSCORES");
    }
    if (!in_.error().empty()) return;
    Query& query = request_.query;
    parse(text, &query);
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

  void read_hybrid() {
    in_.take("2");
    if (!in_.take("SEARCH")) in_.expect("SEARCH");
    const std::string_view text = in_.text("a query");
    Fusion& fusion = request_.fusion;
    while (in_.error().empty() && !in_.take("VSIM")) {
      if (in_.take("YIELD_SCORE_AS")) {
        fusion.text_yield = in_.text("a name");
      } else if (!read_scoring_option()) {
        in_.expect("SCORER, YIELD_SCORE_AS or VSIM");
      }
    }
    const Similarity similarity = Similarity::read(in_, definition_);
    std::optional<std::pair<size_t, size_t>> page;
    bool has_load = false;
    while (in_.has_more()) {
      if (in_.take("COMBINE")) {
        fusion.read(in_);
      } else if (in_.take("LIMIT")) {
        page = read_page();
      } else if (in_.take("LOAD")) {
        has_load = true;
        read_load();
      } else if (!in_.take("NOSORT") && !read_common_option() && !read_cursor_option() &&
                 !request_.pipeline.read_step(in_)) {
        in_.expect("an option", {"EXPLAINSCORE"});
      }
    }
    if (request_.cursor_count == 0) {
      request_.pipeline.add_limit(page ? page->first : 0, page ? page->second : usual_count());
    } else if (page || !request_.pipeline.is_empty()) {
      in_.fail(
          "ERR the cursors of FT.HYBRID have the rows of each search, and allow no further steps");
    }
    if (!in_.error().empty()) return;
    fusion.vector_yield = similarity.yield;
    fusion.metric = definition_.fields[similarity.field].shape.metric;
    options_.dialect = std::max(options_.dialect, 2);
    request_.shows_arrays = options_.dialect >= 3;
    request_.computes = true;
    if (!has_load) named_.emplace_back("__key", "__key");
    if (!has_load && fusion.yield.empty()) named_.emplace_back("__score", "__score");
    if (!fusion.yield.empty()) named_.emplace_back("__score", fusion.yield);
    shown_names_.insert({fusion.text_yield, fusion.vector_yield});
    finish_aggregate();
    request_.searches = {text_search(text), vector_search(similarity)};
  }

  // One of the two of FT.HYBRID.
  Request inner_search(std::string_view text) {
    Request search;
    search.definition = request_.definition;
    search.settings = request_.settings;
    search.count = request_.fusion.window;
    search.computes = true;
    search.is_profiled = request_.is_profiled;
    search.shows_all = request_.shows_all;
    search.shows_arrays = request_.shows_arrays;
    search.shown = request_.shown;
    parse(text, &search.query);
    if (search.vector_count() != 0) in_.fail("ERR FT.HYBRID takes a vector only after VSIM");
    return search;
  }

  Request text_search(std::string_view text) {
    Request search = inner_search(text);
    search.scoring = request_.scoring;
    search.shows_scores = true;
    search.order = {Request::Order::By::kScore, true};
    return search;
  }

  Request vector_search(const Similarity& similarity) {
    Request search = inner_search(similarity.filter.value_or("*"));
    std::string_view blob = similarity.vector;
    if (blob.starts_with('$')) {
      const auto found = options_.parameters.find(blob.substr(1));
      if (found != options_.parameters.end()) {
        blob = found->second;
      } else if (blob.size() != definition_.fields[similarity.field].shape.blob_bytes()) {
        in_.fail("No such parameter " + cited(blob.substr(1)));
      }
    }
    std::string error;
    VectorClause clause = vector_clause_for(definition_, similarity.field, blob, &error);
    in_.fail(error);
    clause.count = std::min(similarity.count, request_.fusion.window);
    clause.breadth = similarity.breadth.value_or(clause.breadth);
    clause.epsilon = similarity.epsilon.value_or(clause.epsilon);
    clause.is_exact = similarity.is_exact;
    search.order.by = Request::Order::By::kDistance;
    Query& query = search.query;
    if (!similarity.radius) {
      query.nearest = std::move(clause);
      return search;
    }
    clause.radius = *similarity.radius;
    query.ranges.push_back(std::move(clause));
    std::vector<Clause> parts = {{Clause::Kind::kNear}};
    parts.push_back(std::move(query.root));
    query.root = {Clause::Kind::kAnd, std::move(parts)};
    return search;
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
      keep_expansion("");
    } else if (in_.take("EXPANDER")) {
      if (in_.take_any({"SBSTEM", "SYNONYM", "PHONETIC"})) {
        keep_expansion(args_[in_.position() - 1]);
      } else if (!in_.take("DEFAULT")) {
        in_.expect("DEFAULT, SBSTEM, SYNONYM or PHONETIC");
      }
    } else if (in_.take("NOSTOPWORDS")) {
      options_.keeps_stopwords = true;
    } else if (in_.take("DIALECT")) {
      options_.dialect = static_cast<int>(in_.integer("a dialect", 1, 4));
    } else if (in_.take("LANGUAGE")) {
      options_.language = read_language(in_);
    } else if (in_.take("SLOP")) {
      request_.query.proximity.slop = in_.integer("a number of words", -1, INT32_MAX);
    } else if (in_.take("INORDER")) {
      request_.query.proximity.is_in_order = true;
    } else if (in_.take("PAYLOAD")) {
      request_.payload = in_.text("a payload");
    } else {
      // The total is always exact, which both allow.
      return in_.take_any({"WITHCOUNT", "WITHOUTCOUNT"}) || read_scoring_option() ||
             read_common_option();
    }
    return true;
  }

  bool read_common_option() {
    if (in_.take("TIMEOUT")) {
      request_.timeout_ms = allowed_timeout(in_.integer("milliseconds", 0, INT64_MAX));
      return true;
    }
    if (in_.take("FORMAT")) {
      if (!in_.take("STRING")) in_.expect("STRING", {"EXPAND"});
      return true;
    }
    if (!in_.take("PARAMS")) return false;
    const size_t end = in_.end_of_list("names and values");
    while (in_.is_before(end)) {
      const std::string_view name = in_.text("a name");
      if (!in_.is_before(end)) in_.reject("as many values as names");
      options_.parameters[name] = in_.text("a value");
    }
    return true;
  }

  bool read_scoring_option() {
    if (in_.take("BM25STD_TANH_FACTOR")) {
      request_.settings.tanh_factor = in_.integer("a factor", 1, 10'000);
      return true;
    }
    if (!in_.take("SCORER")) return false;
    const std::optional<Scoring> scoring = in_.take_one_of<Scoring>(kScoringNames);
    if (!scoring) in_.expect("a scorer");
    request_.scoring = scoring.value_or(Scoring::kBm25);
    return true;
  }

  // The offset and the count.
  std::pair<size_t, size_t> read_page() {
    const int64_t most = std::min<int64_t>(Query::kRowsMax, request_.settings.search_rows_max);
    const int64_t offset = in_.integer("an offset", 0, most);
    const int64_t count = in_.integer("a count", 0, most - offset);
    return {static_cast<size_t>(offset), static_cast<size_t>(count)};
  }

  void read_load() {
    if (in_.take("*")) {
      request_.shows_all = true;
    } else {
      read_shown();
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
    } else if (in_.take("EXPLAINSCORE")) {
      request_.explains_scores = true;
    } else if (in_.take("WITHPAYLOADS")) {
      request_.shows_payloads = true;
    } else if (in_.take("WITHSORTKEYS")) {
      request_.shows_ranks = true;
    } else if (in_.take("RETURN")) {
      request_.shows_all = false;
      read_shown();
    } else if (in_.take("SORTBY")) {
      sort_name_ = in_.text("a field");
      is_descending_ = !in_.take("ASC") && in_.take("DESC");
    } else if (in_.take("LIMIT")) {
      std::tie(request_.offset, request_.count) = read_page();
    } else if (in_.take("INFIELDS")) {
      std::set<FieldId> fields;
      const size_t end = in_.end_of_list("fields");
      while (in_.is_before(end)) fields.insert(field_of(FieldKind::kText));
      if (!fields.empty() && definition_.tells_fields_apart) {
        options_.text_fields.assign(fields.begin(), fields.end());
      }
    } else {
      return request_.markings.read(in_, definition_) || read_filter();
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
      read_load();
    } else if (in_.take("ADDSCORES")) {
      request_.shows_scores = true;
    } else {
      return read_cursor_option() || request_.pipeline.read_step(in_);
    }
    return true;
  }

  bool read_cursor_option() {
    if (in_.take("WITHCURSOR")) {
      request_.cursor_count = 1000;
    } else if (request_.cursor_count != 0 && in_.take("COUNT")) {
      request_.cursor_count = static_cast<size_t>(in_.integer("a count", 1, INT64_MAX));
    } else if (request_.cursor_count != 0 && in_.take("MAXIDLE")) {
      const int64_t idle_ms = in_.integer("milliseconds", 1, INT64_MAX);
      request_.cursor_idle_ms = std::min(idle_ms, request_.settings.cursor_idle_ms);
    } else {
      return false;
    }
    return true;
  }

  [[nodiscard]] std::optional<size_t> find_yield(std::string_view name) const {
    for (size_t i = 0; i < request_.vector_count() && !name.empty(); ++i) {
      if (request_.vector_clause(i).yield == name) return i;
    }
    return std::nullopt;
  }

  [[nodiscard]] bool has_score_property() const {
    return request_.kind == Request::Kind::kHybrid || (request_.computes && request_.shows_scores);
  }

  void show(std::string_view what, std::string_view name) {
    if (!shown_names_.emplace(name).second) return;
    if (const std::optional<size_t> vector = find_yield(what)) {
      request_.yields.push_back({*vector, std::string(name)});
    } else if (what == "__key" && !is_search()) {
      request_.key_names.emplace_back(name);
    } else if (what == "__score" && has_score_property()) {
      request_.score_names.emplace_back(name);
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
      const bool has_scores = request_.scores_terms() || definition_.score_field ||
                              request_.scoring == Scoring::kHamming;
      if (has_scores && !request_.query.nearest) order = {By::kScore, true};
      return;
    }
    if (sort_name_->starts_with('@')) sort_name_->remove_prefix(1);
    const std::optional<FieldId> id = definition_.find(*sort_name_);
    if (const std::optional<size_t> vector = find_yield(*sort_name_)) {
      order = {By::kDistance, is_descending_, 0, *vector};
    } else if (!id || definition_.fields[*id].kind >= FieldKind::kVector) {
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
      request_.markings = {};
      return;
    }
    if (request_.markings.is_any() && definition_.is_json &&
        (request_.shows_all || request_.shows_arrays)) {
      in_.fail("ERR on JSON, HIGHLIGHT and SUMMARIZE need RETURN, and dialect 1 or 2");
    }
    if (request_.shows_all) show_yields();
    if (request_.shows_all && definition_.is_json && sort_name_) show(*sort_name_, *sort_name_);
    for (const auto& [what, name] : named_) show(what, name);
  }

  // As in Redis, a SORTABLE field that no LOAD names has the value by which it sorts.
  void show_input(const std::string& name) {
    const std::optional<FieldId> id = definition_.find(name);
    const size_t before = request_.shown.size();
    if (id || name == "__key" || (name == "__score" && has_score_property())) show(name, name);
    if (request_.shown.size() == before || !definition_.fields[id.value()].is_sortable) return;
    if (definition_.is_json || !request_.shows_all) request_.shown.back().sorted = id;
  }

  void finish_aggregate() {
    in_.fail(request_.pipeline.bind(options_.parameters));
    if (request_.shows_scores) show("__score", "__score");
    show_yields();
    for (const auto& [what, name] : named_) show(what, name);
    for (const std::string& name : request_.pipeline.inputs()) {
      show_input(name);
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
  WordSet synonym_groups_;
  std::vector<Clause> filters_;
  std::vector<std::pair<std::string_view, std::string_view>> named_;  // By RETURN or LOAD, and AS.
  std::set<std::string> shown_names_;
  std::optional<std::string_view> sort_name_;
  bool is_descending_ = false;
};

}  // namespace

std::optional<Request> Request::parse(Args args, SharedDefinition definition,
                                      const Settings& settings, std::string* error,
                                      const Synonyms* synonyms) {
  Request request;
  request.definition = std::move(definition);
  request.settings = settings;
  *error = RequestReader(args, synonyms, &request).read();
  if (!error->empty()) return std::nullopt;
  return request;
}

uint64_t Request::digest() const {
  std::string bytes = body_bytes(settings);
  for (const SynonymGroup& group : synonyms) bytes += body_bytes(group);
  return XXH3_64bits_withSeed(bytes.data(), bytes.size(), definition->digest);
}

bool Request::has_changed_meaning() const {
  const Settings usual;
  const bool has_other_settings = settings.dialect != usual.dialect ||
                                  settings.scoring != usual.scoring ||
                                  settings.prefix_letters_min != usual.prefix_letters_min;
  const bool is_plain =
      definition->has_positions && definition->tells_fields_apart && definition->has_frequencies;
  const auto is_read_alike = [this](const Shown& each) {
    const std::optional<FieldId> id = definition->find(each.name);
    return std::ranges::count(pipeline.inputs(), each.name) == 0 ||
           (id && definition->fields[*id].kind == FieldKind::kNumeric && !each.sorted);
  };
  if (kind == Kind::kKeys) return definition->skips_initial_scan();
  if (kind == Kind::kInfo || kind == Kind::kTagValues) return false;
  return kind == Kind::kPresence || kind == Kind::kHybrid || kind == Kind::kSpelling ||
         is_profiled || has_other_settings || (query.has_words && !is_plain) ||
         (needs_scores() && (minds_distance(scoring) || query.has_weighted_tags)) ||
         (definition->is_json && !std::ranges::all_of(shown, is_read_alike));
}

std::string Request::encode(const PartOrder& part_order) const {
  return encode_order(part_order, {settings, synonyms}, has_changed_meaning());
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
