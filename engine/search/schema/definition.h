// SPDX-License-Identifier: Apache-2.0
//
// What FT.CREATE says of an index. Constant, so threads may share it.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "engine/execution/session.h"
#include "engine/search/schema/expression.h"
#include "engine/search/schema/language.h"
#include "engine/search/schema/vector_names.h"
#include "engine/types/json/path.h"

namespace dyno::search {

enum class FieldKind : uint8_t { kTag, kText, kNumeric, kGeo, kVector, kGeoshape };
inline constexpr std::string_view kFieldKindNames[] = {"TAG", "TEXT",   "NUMERIC",
                                                       "GEO", "VECTOR", "GEOSHAPE"};

using FieldId = uint16_t;

// What SVS-VAMANA has besides the options of HNSW. Only FT.INFO depends on it: one graph serves
// both, and keeps the vectors as they are.
struct VamanaOptions {
  size_t degree = 32;
  std::string_view compression;
  size_t reduced_dimensions = 0;
  size_t training_threshold = 10'240;
};

struct Field {
  [[nodiscard]] bool has_terms() const {
    return kind == FieldKind::kTag || kind == FieldKind::kText;
  }
  [[nodiscard]] bool has_several_vectors() const {
    return kind == FieldKind::kVector && path && !path->is_static();
  }

  std::string identifier;  // The field of a hash, or a path.
  std::string name;
  std::optional<json::Path> path;
  FieldKind kind = FieldKind::kTag;
  std::string separator;  // One byte, or none.
  double weight = 1;
  bool is_case_sensitive = false;
  bool is_stemmed = true;
  bool is_phonetic = false;
  bool is_spherical = true;
  bool is_sortable = false;
  bool sorts_as_written = false;
  bool is_indexed = true;
  bool indexes_missing = false;
  bool indexes_empty = false;
  bool has_suffix_trie = false;  // Only FT.INFO depends on it.

  VectorShape shape;
  bool has_graph = false;
  size_t links = 16;
  size_t building_breadth = 200;
  size_t breadth = 64;
  double epsilon = 0.01;
  bool has_hnsw_compression = false;  // Such options were given. They change nothing.
  std::optional<VamanaOptions> vamana;
};

struct Definition {
  static constexpr size_t kFieldsMax = 1024;
  static constexpr size_t kBytesMax = 256 << 10;

  // `args` are those of FT.CREATE. Null after an error.
  [[nodiscard]] static std::shared_ptr<const Definition> parse(Args args, std::string* error);
  // From `bytes`.
  [[nodiscard]] static std::shared_ptr<const Definition> decode(std::string_view bytes,
                                                                std::string* error);
  // With the further fields of FT.ALTER.
  [[nodiscard]] std::shared_ptr<const Definition> with(Args further, std::string* error) const;
  // The same without SKIPINITIALSCAN, for when there is nothing to skip.
  [[nodiscard]] std::shared_ptr<const Definition> without_skipping() const;
  // The command that makes it.
  [[nodiscard]] std::vector<std::string_view> command() const;

  [[nodiscard]] std::optional<FieldId> find(std::string_view field_name) const;
  [[nodiscard]] bool is_stopword(std::string_view word) const { return stopwords.contains(word); }
  [[nodiscard]] bool skips_initial_scan() const { return !skip_positions.empty(); }
  // The field of the score, the language or the payload.
  [[nodiscard]] bool is_of_rule(std::string_view identifier) const;

  std::string bytes;  // As it is stored and shared: the arguments of FT.CREATE.
  uint64_t digest = 0;
  std::string name;
  bool is_json = false;
  std::vector<std::string> prefixes;
  std::string filter_text;
  std::optional<Expression> filter;
  std::vector<Field> filter_fields;  // What it reads, by the names that it uses.
  Language language = find_language("english").value();
  std::optional<Field> language_field;
  std::optional<Field> payload_field;
  int64_t idle_s = 0;  // Of TEMPORARY; 0: it stays.
  double score = 1;
  std::optional<Field> score_field;
  std::set<std::string, std::less<>> stopwords;
  bool has_own_stopwords = false;
  bool has_positions = true;
  bool has_highlights = true;
  bool tells_fields_apart = true;  // Those of text.
  bool has_frequencies = true;
  bool has_many_text_fields = false;   // Only FT.INFO depends on it.
  std::vector<size_t> skip_positions;  // Of SKIPINITIALSCAN in command().
  std::vector<Field> fields;
};
using SharedDefinition = std::shared_ptr<const Definition>;

class Arguments;
// What follows LANGUAGE.
[[nodiscard]] Language read_language(Arguments& in);

}  // namespace dyno::search
