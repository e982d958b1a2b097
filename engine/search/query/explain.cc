// SPDX-License-Identifier: Apache-2.0
//
// Writes the tree of a query as text, for FT.EXPLAIN.
#include "engine/search/query/query.h"
#include "protocol/number.h"

namespace dyno::search {
namespace {

std::string pattern_text(const TermPattern& pattern) {
  constexpr std::string_view kForms[] = {"", "PREFIX", "SUFFIX", "INFIX", "WILDCARD", "FUZZY"};
  if (pattern.form == TermPattern::Form::kExact) return pattern.text;
  return std::string(kForms[static_cast<size_t>(pattern.form)]) + "{" + pattern.text + "}";
}

std::string expansions_of(const Clause& word) {
  std::string text;
  const auto add = [&](std::string_view sign, const std::string& term) {
    if (!term.empty())
      text.append(text.empty() ? "" : " ").append(sign).append(term + "(expanded)");
  };
  add("+", word.stem);
  add("<", word.sound);
  for (const std::string& synonym : word.synonyms) add("~", synonym);
  return text;
}

// What a clause has besides its children and patterns.
std::string detail_of(const Clause& clause, const Query& query) {
  switch (clause.kind) {
    case Clause::Kind::kWord:
      return expansions_of(clause);
    case Clause::Kind::kGeoshape:
      return std::string(kRelationNames[static_cast<size_t>(clause.relation)]) +
             (clause.shape.size() == kGeoshapeBoxNumbers ? " a point" : " a polygon");
    case Clause::Kind::kRange:
      return format_double(clause.interval.least) + " to " + format_double(clause.interval.most);
    case Clause::Kind::kCircle:
      return format_double(clause.circle.centre.longitude) + "," +
             format_double(clause.circle.centre.latitude) + " --> " +
             format_double(clause.circle.radius * clause.circle.unit_m) + " m";
    case Clause::Kind::kNear:
      return "within " + format_double(query.ranges[clause.near].radius);
    default:
      return "";
  }
}

void explain_clause(const Clause& clause, const Query& query, const Definition& definition,
                    const std::string& indent, std::string* out) {
  out->append(indent).append(clause_name(clause.kind));
  if (clause.fields.size() == 1) *out += ":@" + definition.fields[clause.fields.front()].name;
  const std::string detail = detail_of(clause, query);
  if (!detail.empty() || !clause.children.empty() || !clause.patterns.empty()) {
    const std::string inner = indent + "  ";
    *out += " {\n";
    for (const Clause& child : clause.children)
      explain_clause(child, query, definition, inner, out);
    for (const TermPattern& pattern : clause.patterns) *out += inner + pattern_text(pattern) + "\n";
    if (!detail.empty()) *out += inner + detail + "\n";
    *out += indent + "}";
  }
  std::string attributes;
  if (clause.weight != 1) attributes += " $weight: " + format_double(clause.weight) + ";";
  if (clause.slop) attributes += " $slop: " + std::to_string(*clause.slop) + ";";
  if (clause.is_in_order) {
    attributes += *clause.is_in_order ? " $inorder: true;" : " $inorder: false;";
  }
  if (!attributes.empty()) *out += " => {" + attributes + " }";
  *out += "\n";
}

}  // namespace

std::string_view clause_name(Clause::Kind kind) {
  constexpr std::string_view kKinds[] = {
      "<WILDCARD>", "<EMPTY>", "INTERSECT", "UNION",     "NOT",    "OPTIONAL", "UNION",   "EXACT",
      "TAG",        "NUMERIC", "GEO",       "ISMISSING", "VECTOR", "IDS",      "GEOSHAPE"};
  return kKinds[static_cast<size_t>(kind)];
}

std::string explain(const Query& query, const Definition& definition) {
  std::string text = query.nearest ? "VECTOR {\n" : "";
  explain_clause(query.root, query, definition, query.nearest ? "  " : "", &text);
  if (!query.nearest) return text;
  return text + "} => {K=" + std::to_string(query.nearest->count) + " nearest vectors in @" +
         definition.fields[query.nearest->field].name + ", yields " + query.nearest->yield + "}\n";
}

}  // namespace dyno::search
