// SPDX-License-Identifier: Apache-2.0
#include "engine/search/query/query.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "engine/search/schema/effort.h"
#include "engine/search/schema/phonetics.h"
#include "engine/search/schema/query_reader.h"

namespace dyno::search {
namespace {

using Kind = Clause::Kind;
using Form = TermPattern::Form;
using Fields = std::vector<FieldId>;

Clause joined(Kind kind, std::vector<Clause> parts) {
  std::erase_if(parts, [](const Clause& part) { return part.kind == Kind::kStopword; });
  if (parts.empty()) return {Kind::kStopword};
  return parts.size() == 1 ? std::move(parts.front()) : Clause{kind, std::move(parts)};
}

// SLOP and INORDER count each word of a run as a part of the intersection around it.
void add_part(Clause part, std::vector<Clause>* parts) {
  if (part.kind != Kind::kAnd || part.is_group) return parts->push_back(std::move(part));
  std::ranges::move(part.children, std::back_inserter(*parts));
}

Clause grouped(Clause clause) {
  clause.is_group = true;
  return clause;
}

Clause wrapped(Kind kind, Clause inner) {
  if (inner.kind == Kind::kStopword) return inner;
  Clause outer{kind};
  outer.children.push_back(std::move(inner));
  return outer;
}

Form form_of(bool has_star_before, bool has_star_after) {
  if (has_star_before) return has_star_after ? Form::kInfix : Form::kSuffix;
  return has_star_after ? Form::kPrefix : Form::kExact;
}

// In dialect 2, `-`, `~` and `@field:` bind tightest, then juxtaposition, then `|`. In dialect 1 it
// is a run of plain words, then `|`, then `@field:`, then juxtaposition, then `-` and `~`.
class QueryParser {
 public:
  QueryParser(std::string_view text, const Definition& definition, const QueryOptions& options,
              Query* query)
      : in_(text), definition_(definition), options_(options), query_(*query) {}

  std::string parse() {
    skip_noise();
    query_.root = in_.is_at_end() ? Clause{Kind::kStopword} : list(options_.text_fields);
    if (sees_nearest()) nearest();
    if (!in_.is_at_end()) in_.expect("the end of the query");
    return in_.error();
  }

 private:
  [[nodiscard]] bool is_first_dialect() const { return options_.dialect == 1; }

  // REQUIRES: the text is not at its end.
  [[nodiscard]] bool sees_noise() const {
    constexpr std::string_view kNoise = "!#&+,./<>?^`\x7f";
    const std::string_view rest = in_.rest();
    const bool begins_word = rest.size() > 1 && (is_word_byte(rest[1]) || rest[1] == '\\');
    switch (rest.front()) {
      case '\'':
        return is_first_dialect() || is_word_byte(in_.last()) || rest.find('\'', 1) == rest.npos;
      case '=':
        return !rest.starts_with("=>");
      case '$':
        return !begins_word;
      case '@':
        return !begins_word && !rest.starts_with("@$");
      case '\\':
        return rest.size() == 1;
      default:
        return static_cast<unsigned char>(rest.front()) < ' ' ||
               kNoise.find(rest.front()) != kNoise.npos;
    }
  }
  // Punctuation without a meaning separates words.
  void skip_noise() {
    while (!in_.is_at_end() && sees_noise()) in_.skip();
  }
  bool sees_quote() { return in_.sees("\"") || in_.sees("'"); }
  bool sees_after_arrow(std::string_view sign) {
    const size_t offset = in_.offset();
    const bool sees = in_.take("=>") && in_.sees(sign);
    in_.return_to(offset);
    return sees;
  }
  bool sees_nearest() { return sees_after_arrow("["); }
  bool ends_list() {
    skip_noise();
    return in_.is_at_end() || in_.sees(")") || in_.sees("|") || in_.sees("=>");
  }
  bool sees_word() {
    skip_noise();
    return !in_.is_at_end() && (is_word_byte(in_.rest().front()) || in_.sees("\\"));
  }

  Clause list(const Fields& fields) {
    if (is_first_dialect()) return intersection(fields, /*is_negated=*/false);
    std::vector<Clause> parts;
    do {
      parts.push_back(intersection(fields, /*is_negated=*/false));
    } while (in_.take("|"));
    return joined(Kind::kOr, std::move(parts));
  }

  Clause intersection(const Fields& fields, bool is_negated) {
    std::vector<Clause> parts;
    do {
      add_part(is_first_dialect() ? alternatives(fields) : unit(fields), &parts);
    } while (!ends_list() && !(is_negated && (in_.sees("-") || in_.sees("~") || in_.sees("\""))));
    return joined(Kind::kAnd, std::move(parts));
  }

  // Of dialect 1.
  Clause alternatives(const Fields& fields) {
    std::vector<Clause> parts;
    do {
      std::vector<Clause> run;
      const bool is_run = sees_word();
      do {
        run.push_back(unit(fields));
      } while (is_run && sees_word());
      parts.push_back(joined(Kind::kAnd, std::move(run)));
    } while (in_.take("|"));
    return joined(Kind::kOr, std::move(parts));
  }

  Clause unit(const Fields& fields) {
    if (++clauses_ > Query::kClausesMax) in_.expect("at most 10000 clauses");
    if (depth_ == Query::kDepthMax) in_.expect("at most 128 levels of nesting");
    if (!in_.error().empty()) return {};
    ++depth_;
    Clause clause = bare_unit(fields);
    --depth_;
    while (sees_after_arrow("{")) {
      attributes(&clause, clause.kind == Kind::kNear ? &query_.ranges[clause.near] : nullptr);
    }
    return clause;
  }

  Clause bare_unit(const Fields& fields) {
    skip_noise();
    for (const auto& [sign, kind] : {std::pair{"-", Kind::kNot}, {"~", Kind::kOptional}}) {
      if (!in_.take(sign)) continue;
      return wrapped(kind, is_first_dialect() ? intersection(fields, true) : unit(fields));
    }
    if (in_.take("(")) {
      Clause inner = list(fields);
      in_.require(")");
      return grouped(std::move(inner));
    }
    if (in_.sees("@")) return grouped(of_field());
    if (in_.take("ismissing(")) return missing();
    const bool has_star = in_.sees("*\"") || in_.sees("*'");
    if (has_star) in_.skip();
    if (sees_quote()) {
      const std::string_view text = in_.quoted();
      const Form form = form_of(has_star, in_.take_adjacent("*"));
      if (form == Form::kExact) return phrase(text, fields);
      return word({lower_case(QueryReader::unescaped(text)), form}, fields);
    }
    return term(fields);
  }

  Clause term(const Fields& fields) {
    if (sees_glob()) return word(glob(/*folds=*/true), fields);
    size_t edits = 0;
    while (edits < 3 && in_.take("%")) ++edits;
    const bool has_star = edits == 0 && in_.take("*");
    const bool is_parameter = in_.rest().starts_with('$');
    const std::string text = is_parameter ? std::string(parameter()) : in_.word();
    if (text.empty() && !is_parameter) {
      if (!has_star) in_.expect("a word, a field or a parenthesis");
      return {Kind::kAll};
    }
    for (size_t i = 0; i < edits; ++i) in_.require("%");
    const Form form = edits != 0 ? Form::kFuzzy : form_of(has_star, in_.take_adjacent("*"));
    if (is_parameter && form == Form::kExact && !std::ranges::all_of(text, is_word_byte)) {
      return phrase(text, fields);
    }
    if (form == Form::kExact && needs_segmenting(text, options_.language)) {
      return segments(text, fields);
    }
    return word({lower_case(text), form, edits}, fields);
  }

  // All words of a run of Chinese.
  Clause segments(std::string_view text, const Fields& fields) {
    std::vector<Clause> parts;
    for (const std::string_view each : chinese_words_in(text)) {
      if (++clauses_ > Query::kClausesMax) in_.expect("at most 10000 clauses");
      if (!in_.error().empty()) break;
      parts.push_back(word({lower_case(each)}, fields));
    }
    return joined(Kind::kAnd, std::move(parts));
  }

  [[nodiscard]] bool has_phonetic(const Fields& fields) const {
    return std::ranges::any_of(fields,
                               [this](FieldId id) { return definition_.fields[id].is_phonetic; });
  }

  std::vector<std::string> synonyms_of(const std::string& text) {
    constexpr size_t kSynonymsMax = 100'000;
    if (options_.synonyms == nullptr) return {};
    const auto groups = options_.synonyms->groups_by_word().find(text);
    if (groups == options_.synonyms->groups_by_word().end()) return {};
    WordSet all;
    for (const std::string& group : groups->second) {
      const WordSet& words = options_.synonyms->words_by_group().at(group);
      synonym_count_ += words.size();
      if (synonym_count_ > kSynonymsMax) in_.expect("at most 100000 synonyms");
      if (!in_.error().empty()) return {};
      query_.synonym_groups.insert(group);
      all.insert(words.begin(), words.end());
    }
    all.erase(text);
    return {all.begin(), all.end()};
  }

  [[nodiscard]] bool is_stopword(std::string_view text) const {
    return !options_.keeps_stopwords && definition_.is_stopword(text);
  }

  Clause word(TermPattern pattern, const Fields& fields) {
    Clause clause{.kind = Kind::kWord, .fields = fields};
    if (pattern.form == Form::kExact) {
      if (is_stopword(pattern.text)) return {Kind::kStopword};
      if (options_.finds_stems) clause.stem = stem_of(pattern.text, options_.language);
      if (options_.finds_sounds && has_phonetic(fields)) clause.sound = sound_of(pattern.text);
      clause.synonyms = synonyms_of(pattern.text);
    }
    add_pattern(std::move(pattern), &clause);
    query_.has_words = true;
    return clause;
  }

  Clause phrase(std::string_view text, const Fields& fields) {
    if (text.empty()) return word({}, fields);
    Clause clause{.kind = Kind::kPhrase, .fields = fields};
    for (std::string& each : words_of(text, options_.language)) {
      if (!is_stopword(each)) clause.patterns.push_back({std::move(each)});
    }
    clauses_ += clause.patterns.size();
    if (clauses_ > Query::kClausesMax) in_.expect("at most 10000 clauses");
    query_.has_words = true;
    return clause.patterns.empty() ? Clause{Kind::kStopword} : clause;
  }

  // A prefix, suffix or infix that is too short matches nothing.
  void add_pattern(TermPattern pattern, Clause* clause) const {
    const bool is_affix = pattern.form >= Form::kPrefix && pattern.form <= Form::kInfix;
    if (is_affix && letter_count(pattern.text) < options_.prefix_letters_min) return;
    clause->patterns.push_back(std::move(pattern));
  }

  bool sees_glob() { return in_.sees("w'") || (!is_first_dialect() && in_.sees("w\"")); }
  // Only `*` and `?` have a meaning.
  TermPattern glob(bool folds) {
    in_.skip();
    std::string_view text = in_.quoted();
    if (text.starts_with('$')) text = value_of(text.substr(1));
    TermPattern pattern{"", Form::kGlob};
    if (text.size() > 1024) in_.expect("a pattern of at most 1024 bytes");
    for (size_t i = 0; i < text.size(); ++i) {
      if (text[i] == '[') pattern.text += '\\';
      if (text[i] == '\\' && i + 1 < text.size()) pattern.text += text[i++];
      pattern.text += text[i];
    }
    if (folds) pattern.text = lower_case(pattern.text);
    return pattern;
  }

  std::string_view value_of(std::string_view name) {
    const auto found = options_.parameters.find(name);
    if (found == options_.parameters.end()) {
      in_.fail("No such parameter " + cited(name));
      return {};
    }
    // A short query could else take gigabytes, by naming a large one often.
    parameter_bytes_ += found->second.size();
    if (parameter_bytes_ <= 16 * Query::kBytesMax) return found->second;
    in_.expect("at most 16 MiB of parameters");
    return {};
  }
  std::string_view parameter() {
    in_.require("$");
    return value_of(in_.word());
  }
  // A parameter, or a word of any bytes.
  std::string_view value() { return in_.sees("$") ? parameter() : in_.until("]);,}|"); }

  double number(std::string_view what, double least, double most) {
    const size_t offset = in_.offset();
    const std::optional<double> found = parse_double(value());
    if (found && *found >= least && *found <= most) return *found;
    in_.return_to(offset);
    in_.expect(std::string(what) + " from " + format_double(least) + " to " + format_double(most));
    return least;
  }
  size_t count(std::string_view what) {
    return static_cast<size_t>(number(what, 0, Query::kRowsMax));
  }

  // After an error it is the first.
  FieldId field() {
    const size_t offset = in_.offset();
    const std::string name = in_.word(".$");
    const std::optional<FieldId> id = definition_.find(name);
    if (!id) {
      in_.fail("Unknown field at offset " + std::to_string(offset) + " near " + cited(name));
    } else if (!definition_.fields[*id].is_indexed) {
      in_.fail("ERR the field " + cited(name) + " has NOINDEX, and cannot be searched");
    }
    return id.value_or(0);
  }
  void require_kind(FieldId id, FieldKind kind) {
    if (definition_.fields[id].kind == kind) return;
    in_.expect("a query for the " +
               std::string(kFieldKindNames[static_cast<size_t>(definition_.fields[id].kind)]) +
               " field " + cited(definition_.fields[id].name));
  }

  Clause of_field() {
    in_.require("@");
    Fields fields = {field()};
    while (in_.take_adjacent("|") && fields.size() < Definition::kFieldsMax) {
      fields.push_back(field());
    }
    const FieldId id = fields.front();
    if (fields.size() == 1 && !in_.sees(":")) return comparison(id);
    in_.require(":");
    if (fields.size() == 1 && in_.sees("{")) return tags(id);
    if (fields.size() == 1 && in_.sees("[")) return brackets(id);
    for (const FieldId each : fields) require_kind(each, FieldKind::kText);
    std::ranges::sort(fields);
    fields.erase(std::unique(fields.begin(), fields.end()), fields.end());
    std::erase_if(fields, [this](FieldId each) {
      return !std::ranges::binary_search(options_.text_fields, each);
    });
    if (!definition_.tells_fields_apart) fields = options_.text_fields;
    return is_first_dialect() ? alternatives(fields) : unit(fields);
  }

  Clause missing() {
    in_.require("@");
    const FieldId id = field();
    if (!definition_.fields[id].indexes_missing) in_.expect("a field with INDEXMISSING");
    in_.require(")");
    return {.kind = Kind::kMissing, .fields = {id}};
  }

  Clause tags(FieldId id) {
    require_kind(id, FieldKind::kTag);
    in_.require("{");
    Clause clause{.kind = Kind::kTags, .fields = {id}};
    const bool folds = !definition_.fields[id].is_case_sensitive;
    do {
      add_pattern(tag(folds), &clause);
    } while (in_.take("|"));
    in_.require("}");
    return clause;
  }

  TermPattern tag(bool folds) {
    if (sees_glob()) return glob(folds);
    const bool has_star = in_.take("*");
    std::string text;
    if (in_.sees("$")) {
      text = parameter();
    } else if (sees_quote()) {
      text = QueryReader::unescaped(in_.quoted());
    } else {
      text = in_.word(" \t!\"#$%&'()+,-./:;<=>?@[]^`~");
      if (text.empty()) in_.expect("a tag");
    }
    const Form form = form_of(has_star, in_.take("*"));
    if (form == Form::kExact) text = std::string(trimmed(text));
    return {folds ? lower_case(text) : text, form};
  }

  double bound(bool is_least, bool may_exclude = true) {
    const size_t offset = in_.offset();
    std::string text = may_exclude && in_.take("(") ? "(" : "";
    if (in_.sees("-$") || in_.sees("+$")) {
      text += in_.rest().front();
      in_.skip();
    }
    const std::optional<double> found = parse_bound(text.append(value()), is_least);
    if (found) return *found;
    in_.return_to(offset);
    in_.expect("a number");
    return 0;
  }

  Clause comparison(FieldId id) {
    Clause clause{.kind = Kind::kRange, .fields = {id}};
    for (const std::string_view sign : {"==", "!=", ">=", "<=", ">", "<"}) {
      if (!in_.take(sign)) continue;
      require_kind(id, FieldKind::kNumeric);
      const double at = bound(true, /*may_exclude=*/false);
      if (sign[0] != '<') clause.interval.least = sign == ">" ? std::nextafter(at, HUGE_VAL) : at;
      if (sign[0] != '>') clause.interval.most = sign == "<" ? std::nextafter(at, -HUGE_VAL) : at;
      return sign == "!=" ? wrapped(Kind::kNot, std::move(clause)) : clause;
    }
    in_.expect("':' or a comparison");
    return clause;
  }

  Clause brackets(FieldId id) {
    Clause clause{.kind = Kind::kRange, .fields = {id}};
    const FieldKind kind = definition_.fields[id].kind;
    if (definition_.fields[id].has_terms()) require_kind(id, FieldKind::kNumeric);
    in_.require("[");
    if (kind == FieldKind::kVector) {
      if (!in_.take_word("VECTOR_RANGE")) in_.expect("VECTOR_RANGE");
      if (query_.ranges.size() == Query::kVectorRangesMax) in_.expect("at most 16 vector ranges");
      const double radius = number("a radius", -HUGE_VAL, HUGE_VAL);
      clause.kind = Kind::kNear;
      clause.near = query_.ranges.size();
      query_.ranges.push_back(vector_clause(id));
      query_.ranges.back().radius = radius;
    } else if (kind == FieldKind::kGeoshape) {
      geoshape(&clause);
    } else if (kind == FieldKind::kGeo) {
      const size_t offset = in_.offset();
      std::string_view words[4];
      for (std::string_view& each : words) {
        each = value();
        in_.take(",");
      }
      const std::optional<geohash::Shape> circle = parse_circle(words);
      if (!circle) in_.return_to(offset);
      if (!circle) in_.expect("a longitude, a latitude, a radius, and m, km, mi or ft");
      clause.kind = Kind::kCircle;
      clause.circle = circle.value_or(geohash::Shape());
    } else {
      clause.interval.least = clause.interval.most = bound(/*is_least=*/true);
      in_.take(",");
      if (!in_.sees("]")) clause.interval.most = bound(/*is_least=*/false);
    }
    in_.require("]");
    return clause;
  }

  void geoshape(Clause* clause) {
    clause->kind = Kind::kGeoshape;
    const auto is_next = [this](std::string_view name) { return in_.take_word(name); };
    const auto* const found = std::ranges::find_if(kRelationNames, is_next);
    if (found == std::end(kRelationNames)) {
      return in_.expect("WITHIN, CONTAINS, INTERSECTS or DISJOINT");
    }
    clause->relation = static_cast<Relation>(found - kRelationNames);
    if (++shape_count_ > Query::kShapesMax) in_.expect("at most 16 shapes");
    const size_t offset = in_.is_at_end() ? 0 : in_.offset();
    const std::string_view text = parameter();
    if (!shape_effort_) shape_effort_.emplace(options_.timeout_ms);
    if (!shape_effort_->has_time()) return in_.fail(shape_effort_->error());
    std::string error;
    clause->shape =
        parse_geoshape(text, definition_.fields[clause->fields[0]].is_spherical, &error);
    if (error.empty()) return;
    in_.fail(error + ", in the shape at offset " + std::to_string(offset) + " of the query");
  }

  VectorClause vector_clause(FieldId id) {
    const std::string_view blob = parameter();
    std::string error;
    VectorClause clause = vector_clause_for(definition_, id, blob, &error);
    if (!error.empty()) in_.fail(error);
    return clause;
  }

  void nearest() {
    in_.require("=>");
    in_.require("[");
    if (!in_.take_word("KNN")) in_.expect("KNN");
    const size_t wanted = count("a number of neighbours");
    in_.require("@");
    const FieldId id = field();
    require_kind(id, FieldKind::kVector);
    VectorClause& clause = query_.nearest.emplace(vector_clause(id));
    clause.count = wanted;
    clause.yield = "__" + definition_.fields[id].name + "_score";
    while (!in_.is_at_end() && !in_.sees("]")) {
      if (in_.take_word("AS")) {
        clause.yield = QueryReader::unescaped(value());
      } else if (!vector_attribute(&clause)) {
        in_.expect("AS, EF_RUNTIME, HYBRID_POLICY or ']'");
      }
    }
    in_.require("]");
    while (sees_after_arrow("{")) attributes(&query_.root, &clause);
  }

  bool takes_attribute(std::string_view name) {
    if (!in_.take_word(name)) return false;
    in_.take(":");
    return true;
  }

  bool vector_attribute(VectorClause* clause) {
    if (takes_attribute("YIELD_DISTANCE_AS")) {
      clause->yield = QueryReader::unescaped(value());
    } else if (takes_attribute("EF_RUNTIME") || takes_attribute("SEARCH_WINDOW_SIZE")) {
      clause->breadth = count("a number of candidates");
    } else if (takes_attribute("EPSILON")) {
      clause->epsilon = number("a share", 0, 1000);
    } else if (takes_attribute("BATCH_SIZE") || takes_attribute("SEARCH_BUFFER_CAPACITY")) {
      count("a number of candidates");
    } else if (takes_attribute("USE_SEARCH_HISTORY")) {
      const std::string choice = lower_case(value());
      if (choice != "on" && choice != "off" && choice != "auto") in_.expect("ON, OFF or AUTO");
    } else if (takes_attribute("SHARD_K_RATIO")) {
      number("a share", 0, 1);
    } else if (takes_attribute("HYBRID_POLICY")) {
      const std::string_view policy = value();
      clause->is_exact = is_word(policy, "ADHOC_BF");
      if (!clause->is_exact && !is_word(policy, "BATCHES")) in_.expect("ADHOC_BF or BATCHES");
    } else {
      return false;
    }
    return true;
  }

  void note_weight(Clause* clause) {
    if (std::exchange(clause->has_weight, true)) return;
    query_.has_weighted_tags |= clause->kind == Kind::kTags;
    for (Clause& child : clause->children) note_weight(&child);
  }

  // The innermost attribute counts.
  void note_phonetic(Clause* clause, bool finds_sounds) {
    if (std::exchange(clause->has_phonetic_choice, true)) return;
    for (Clause& child : clause->children) note_phonetic(&child, finds_sounds);
    if (clause->kind != Kind::kWord || clause->patterns.empty()) return;
    if (!has_phonetic(clause->fields)) return in_.expect("$phonetic only for a PHONETIC field");
    const TermPattern& pattern = clause->patterns.front();
    clause->sound = finds_sounds && pattern.form == Form::kExact ? sound_of(pattern.text) : "";
  }

  bool flag() {
    if (in_.take_word("true") || in_.take_word("1")) return true;
    if (in_.take_word("false") || in_.take_word("0")) return false;
    const std::string_view text = in_.sees("$") ? parameter() : "";
    const bool is_true = is_word(text, "true") || text == "1";
    if (!is_true && !is_word(text, "false") && text != "0") in_.expect("true or false");
    return is_true;
  }

  void attributes(Clause* clause, VectorClause* vector) {
    in_.require("=>");
    in_.require("{");
    clause->is_group = true;
    while (in_.take("$")) {
      if (takes_attribute("phonetic")) {
        note_phonetic(clause, flag());
      } else if (takes_attribute("weight")) {
        clause->weight = number("a weight", 0, 1e9);
        note_weight(clause);
      } else if (takes_attribute("slop")) {
        const double slop = number("a number of words", -1, INT32_MAX);
        if (slop >= 0) clause->slop = static_cast<int64_t>(slop);
      } else if (takes_attribute("inorder")) {
        clause->is_in_order = flag();
      } else if (vector == nullptr || !vector_attribute(vector)) {
        in_.expect("an attribute of this clause");
      }
      in_.take(";");
    }
    in_.require("}");
  }

  QueryReader in_;
  const Definition& definition_;
  const QueryOptions& options_;
  Query& query_;
  size_t depth_ = 0;
  size_t clauses_ = 0;
  size_t parameter_bytes_ = 0;
  size_t synonym_count_ = 0;
  size_t shape_count_ = 0;
  std::optional<Effort> shape_effort_;  // From the first on.
};

}  // namespace

std::string parse_query(std::string_view text, const Definition& definition,
                        const QueryOptions& options, Query* query) {
  if (text.size() > Query::kBytesMax) return "ERR a query has at most 1 MiB";
  return QueryParser(text, definition, options, query).parse();
}

VectorClause vector_clause_for(const Definition& definition, FieldId field, std::string_view blob,
                               std::string* error) {
  const Field& of = definition.fields[field];
  VectorClause clause{.field = field, .breadth = of.breadth, .epsilon = of.epsilon};
  if (of.kind == FieldKind::kVector) clause.vector = vector_of(of.shape, blob);
  if (clause.vector.empty()) {
    *error = "ERR expected a vector of " + std::to_string(of.shape.blob_bytes()) +
             " bytes with finite numbers up to " +
             (of.shape.component == Component::kFloat64 ? "1e150" : "1e15") + " for " +
             cited(of.name) + ", but got " + std::to_string(blob.size()) + " bytes";
  }
  return clause;
}

std::optional<double> parse_bound(std::string_view text, bool is_least) {
  if (!text.starts_with('(')) return parse_double(text);
  const std::optional<double> number = parse_double(text.substr(1));
  if (!number) return std::nullopt;
  return std::nextafter(*number, is_least ? HUGE_VAL : -HUGE_VAL);
}

std::optional<geohash::Shape> parse_circle(std::span<const std::string_view> words) {
  constexpr std::pair<std::string_view, double> kUnits[] = {
      {"m", 1}, {"km", 1000}, {"mi", 1609.34}, {"ft", 0.3048}};
  const std::optional<double> longitude = parse_double(words[0]);
  const std::optional<double> latitude = parse_double(words[1]);
  const std::optional<double> radius = parse_double(words[2]);
  if (!longitude || !latitude || !radius || *radius < 0 || *radius > 1e12) return std::nullopt;
  const geohash::Point centre{*longitude, *latitude};
  for (const auto& [unit, metres] : kUnits) {
    if (!is_word(words[3], unit) || !geohash::is_valid(centre)) continue;
    return geohash::Shape{.centre = centre, .unit_m = metres, .radius = *radius};
  }
  return std::nullopt;
}

}  // namespace dyno::search
