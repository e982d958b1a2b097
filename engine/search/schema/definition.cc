// SPDX-License-Identifier: Apache-2.0
#include "engine/search/schema/definition.h"

#include <xxhash.h>

#include <algorithm>

#include "engine/search/schema/arguments.h"
#include "protocol/peer_codec.h"
#include "protocol/words.h"

namespace dyno::search {
namespace {

constexpr std::string_view kUsualStopwords =
    "a is the an and are as at be but by for if in into it no not of on or such that their then "
    "there these they this to was will with";

struct StoredWords {
  std::vector<std::string_view> words;
  void visit(auto& codec) { codec(words); }
};

size_t read_size(Arguments& in, std::string_view what, int64_t least, int64_t most) {
  return static_cast<size_t>(in.integer(what, least, most));
}

// These three are false if none follows.
bool read_graph_option(Arguments& in, Field* field) {
  if (!field->vamana && in.take("M")) {
    field->links = read_size(in, "a number of links", 2, 512);
  } else if (in.take(field->vamana ? "CONSTRUCTION_WINDOW_SIZE" : "EF_CONSTRUCTION")) {
    field->building_breadth = read_size(in, "a number of candidates", 1, 4096);
  } else if (in.take(field->vamana ? "SEARCH_WINDOW_SIZE" : "EF_RUNTIME")) {
    field->breadth = read_size(in, "a number of candidates", 1, 1'000'000);
  } else if (in.take("EPSILON")) {
    field->epsilon = in.number("a share", 0, 1000);
  } else {
    return false;
  }
  return true;
}

bool read_hnsw_compression(Arguments& in, Field* field) {
  if (in.take("COMPRESSION")) {
    if (!in.take("SQ8")) in.expect("SQ8");
  } else if (in.take("TRAINING_THRESHOLD")) {
    read_size(in, "a number of vectors", 0, INT32_MAX);
  } else if (in.take("RERANK")) {
    if (!in.take_any({"TRUE", "FALSE"})) in.expect("TRUE or FALSE");
  } else {
    return false;
  }
  field->has_hnsw_compression = true;
  return true;
}

bool read_vamana_option(Arguments& in, VamanaOptions* options) {
  static constexpr std::string_view kCompressions[] = {"LVQ8",   "LVQ4",       "LVQ4x4",
                                                       "LVQ4x8", "LeanVec4x8", "LeanVec8x8"};
  if (in.take("GRAPH_MAX_DEGREE")) {
    options->degree = read_size(in, "a number of links", 1, 1024);
  } else if (in.take("COMPRESSION")) {
    const std::optional<size_t> chosen = in.take_one_of<size_t>(kCompressions);
    if (!chosen) in.expect("LVQ8, LVQ4, LVQ4x4, LVQ4x8, LeanVec4x8 or LeanVec8x8");
    options->compression = kCompressions[chosen.value_or(0)];
  } else if (in.take("REDUCE")) {
    options->reduced_dimensions = read_size(in, "dimensions", 1, 32768);
  } else if (in.take("TRAINING_THRESHOLD")) {
    options->training_threshold = read_size(in, "a number of vectors", 1, INT32_MAX);
  } else {
    return false;
  }
  return true;
}

void read_vector_options(Arguments& in, Field* field) {
  if (in.take("SVS-VAMANA")) field->vamana.emplace();
  field->has_graph = field->vamana || in.take("HNSW");
  if (!field->has_graph && !in.take("FLAT")) in.expect("FLAT, HNSW or SVS-VAMANA");
  std::optional<Component> component;
  std::optional<Metric> metric;
  const size_t end = in.end_of_list("arguments");
  while (in.is_before(end)) {
    if (in.take("TYPE")) {
      component = in.take_one_of<Component>(kComponentNames);
      if (!component) in.expect("FLOAT32, FLOAT64, FLOAT16, BFLOAT16, INT8 or UINT8");
    } else if (in.take("DISTANCE_METRIC")) {
      metric = in.take_one_of<Metric>(kMetricNames);
      if (!metric) in.expect("L2, IP or COSINE");
    } else if (in.take("DIM")) {
      field->shape.dimensions = read_size(in, "dimensions", 1, 32768);
    } else if (in.take_any({"INITIAL_CAP", "BLOCK_SIZE"})) {
      read_size(in, "a number of vectors", 0, INT64_MAX);
    } else if (!field->has_graph || !(read_graph_option(in, field) ||
                                      (field->vamana ? read_vamana_option(in, &*field->vamana)
                                                     : read_hnsw_compression(in, field)))) {
      in.expect("an attribute of the vector field");
    }
  }
  if (!component || !metric || field->shape.dimensions == 0 || in.position() != end) {
    return in.fail("ERR expected TYPE, DIM and DISTANCE_METRIC among the counted arguments of " +
                   cited(field->name));
  }
  field->shape.component = *component;
  field->shape.metric = *metric;
  // The lowest level of the graph has twice as many.
  if (field->vamana) field->links = std::max<size_t>(2, field->vamana->degree / 2);
}

// False if none follows.
bool read_field_option(Arguments& in, Field* field) {
  const bool is_text = field->kind == FieldKind::kText;
  const bool is_tag = field->kind == FieldKind::kTag;
  if (is_text && in.take("WEIGHT")) {
    field->weight = in.number("a weight", 0, 1e9);
  } else if (is_text && in.take("NOSTEM")) {
    field->is_stemmed = false;
  } else if (is_text && in.take("PHONETIC")) {
    // As in Redis, the language makes no difference.
    field->is_phonetic = in.take_any({"dm:en", "dm:fr", "dm:pt", "dm:es"});
    if (!field->is_phonetic) in.expect("dm:en, dm:fr, dm:pt or dm:es");
  } else if (is_tag && in.take("SEPARATOR")) {
    field->separator = in.text("a separator");
    if (field->separator.size() > 1) in.reject("a separator of one character");
  } else if (is_tag && in.take("CASESENSITIVE")) {
    field->is_case_sensitive = field->sorts_as_written = true;
  } else if (field->has_terms() && in.take("INDEXEMPTY")) {
    field->indexes_empty = true;
  } else if (in.take("INDEXMISSING")) {
    field->indexes_missing = true;
  } else if (in.take("SORTABLE")) {
    field->is_sortable = true;
  } else if (in.take("UNF")) {
    field->sorts_as_written = true;
  } else if (in.take("NOINDEX")) {
    field->is_indexed = false;
  } else if (field->has_terms() && in.take("WITHSUFFIXTRIE")) {
    field->has_suffix_trie = true;
  } else {
    return false;
  }
  return true;
}

void find_path(Arguments& in, Field* field) {
  std::string problem;
  field->path = json::Path::parse(field->identifier, &problem);
  if (!field->path) in.fail("ERR invalid JSONPath " + cited(field->identifier) + ": " + problem);
}

void read_field(Arguments& in, Definition* definition) {
  Field field;
  field.name = field.identifier = in.text("a field");
  if (in.take("AS")) field.name = in.text("a name");
  if (definition->is_json) find_path(in, &field);
  field.separator = definition->is_json ? "" : ",";
  const auto kind = in.take_one_of<FieldKind>(kFieldKindNames);
  if (!kind) return in.expect("TAG, TEXT, NUMERIC, GEO, GEOSHAPE or VECTOR");
  field.kind = *kind;
  if (kind == FieldKind::kVector) read_vector_options(in, &field);
  if (kind == FieldKind::kGeoshape) {
    const bool is_announced = in.take("COORD_SYSTEM");  // By node-redis.
    field.is_spherical = !in.take("FLAT");
    if (field.is_spherical && !in.take("SPHERICAL") && is_announced) in.expect("FLAT or SPHERICAL");
  }
  while (read_field_option(in, &field)) {
  }
  if (definition->find(field.name)) in.fail("Duplicate field in schema - " + cited(field.name));
  if (definition->fields.size() == Definition::kFieldsMax) {
    in.fail("ERR an index has at most 1024 fields");
  }
  definition->fields.push_back(std::move(field));
}

// False if none follows.
bool read_index_flag(Arguments& in, Definition* definition) {
  if (in.take("NOOFFSETS")) {
    definition->has_positions = definition->has_highlights = false;
  } else if (in.take("NOHL")) {
    definition->has_highlights = false;
  } else if (in.take("NOFIELDS")) {
    definition->tells_fields_apart = false;
  } else if (in.take("NOFREQS")) {
    definition->has_frequencies = false;
  } else if (in.take("MAXTEXTFIELDS")) {
    definition->has_many_text_fields = true;
  } else if (in.take("SKIPINITIALSCAN")) {
    definition->skip_positions.push_back(in.position() - 1);
  } else {
    return false;
  }
  return true;
}

// A property is a field of the schema, by its name or identifier, or else any field or path.
void bind_filter(Arguments& in, Definition* definition) {
  std::vector<std::string> properties;
  std::string error;
  definition->filter = Expression::parse(definition->filter_text, {}, &properties, &error);
  in.fail(error);
  for (const std::string& name : std::set(properties.begin(), properties.end())) {
    if (name == "__key") continue;
    const std::vector<Field>& schema = definition->fields;
    auto known = std::ranges::find(schema, name, &Field::name);
    if (known == schema.end()) known = std::ranges::find(schema, name, &Field::identifier);
    Field& field = definition->filter_fields.emplace_back(known == schema.end() ? Field() : *known);
    field.name = name;
    if (known != schema.end()) continue;
    field.identifier = name;
    if (definition->is_json) find_path(in, &field);
  }
}

void read_index_option(Arguments& in, Definition* definition) {
  if (in.take("ON")) {
    definition->is_json = in.take("JSON");
    if (!definition->is_json && !in.take("HASH")) in.expect("HASH or JSON");
  } else if (in.take("PREFIX")) {
    const size_t end = in.end_of_list("prefixes");
    while (in.is_before(end)) definition->prefixes.emplace_back(in.text("a prefix"));
  } else if (in.take("LANGUAGE")) {
    definition->language = read_language(in);
  } else if (in.take("LANGUAGE_FIELD")) {
    definition->language_field.emplace().identifier = in.text("a field");
  } else if (in.take("PAYLOAD_FIELD")) {
    definition->payload_field.emplace().identifier = in.text("a field");
  } else if (in.take("FILTER")) {
    definition->filter_text = in.text("an expression");
    definition->filter.emplace();
  } else if (in.take("SCORE")) {
    definition->score = in.number("a score", 0, 1);
  } else if (in.take("SCORE_FIELD")) {
    definition->score_field.emplace().identifier = in.text("a field");
  } else if (in.take("STOPWORDS")) {
    definition->has_own_stopwords = true;
    const size_t end = in.end_of_list("words");
    while (in.is_before(end)) definition->stopwords.insert(lower_case(in.text("a word")));
  } else if (in.take("TEMPORARY")) {
    definition->idle_s = in.integer("seconds", 1, INT32_MAX);
  } else if (in.take("INDEXALL")) {
    if (!in.take_any({"ENABLE", "DISABLE"})) in.expect("ENABLE or DISABLE");
  } else if (!read_index_flag(in, definition)) {
    in.expect("an option or SCHEMA");
  }
}

}  // namespace

Language read_language(Arguments& in) {
  const std::optional<Language> language = find_language(in.text("a language"));
  if (!language) in.reject("Chinese, or a language that has a Snowball stemmer");
  return language.value_or(Language());
}

SharedDefinition Definition::parse(Args args, std::string* error) {
  auto made = std::make_shared<Definition>();
  Arguments in(args, 1);
  size_t size = 0;
  for (const std::string_view word : args) size += word.size() + 1;
  if (size > kBytesMax) in.fail("ERR the definition of an index takes at most 256 KiB");
  made->name = in.text("a name");
  if (made->name.empty()) in.reject("a name");
  while (in.error().empty() && !in.take("SCHEMA")) read_index_option(in, made.get());
  for (auto* field : {&made->score_field, &made->language_field, &made->payload_field}) {
    if (*field && made->is_json) find_path(in, &**field);
  }
  do {
    read_field(in, made.get());
  } while (in.has_more());
  if (made->filter && in.error().empty()) bind_filter(in, made.get());
  *error = in.error();
  if (!error->empty()) return nullptr;
  if (made->prefixes.empty()) made->prefixes.emplace_back();
  if (!made->has_own_stopwords) {
    for (const std::string_view word : plain_words(kUsualStopwords)) made->stopwords.emplace(word);
  }
  StoredWords stored{{args.begin(), args.end()}};
  stored.words.front() = "FT.CREATE";
  made->bytes = body_of(stored);
  made->digest = XXH3_64bits(made->bytes.data(), made->bytes.size());
  return made;
}

SharedDefinition Definition::decode(std::string_view bytes, std::string* error) {
  StoredWords stored;
  if (read_body(bytes, &stored)) return parse(stored.words, error);
  *error = "ERR the definition is malformed";
  return nullptr;
}

std::vector<std::string_view> Definition::command() const {
  StoredWords stored;
  (void)read_body(bytes, &stored);
  return stored.words;
}

SharedDefinition Definition::with(Args further, std::string* error) const {
  // By themselves first, or their first word could pass for an option of the last field.
  Arguments in(further, 0);
  Definition alone;
  alone.is_json = is_json;
  do {
    read_field(in, &alone);
  } while (in.has_more());
  *error = in.error();
  if (!error->empty()) return nullptr;
  std::vector<std::string_view> words = command();
  words.insert(words.end(), further.begin(), further.end());
  return parse(words, error);
}

SharedDefinition Definition::without_skipping() const {
  const std::vector<std::string_view> all = command();
  std::vector<std::string_view> words;
  for (size_t i = 0; i < all.size(); ++i) {
    if (!std::ranges::binary_search(skip_positions, i)) words.push_back(all[i]);
  }
  std::string error;
  return parse(words, &error);
}

bool Definition::is_of_rule(std::string_view identifier) const {
  const auto is_it = [&](const auto& field) { return field && field->identifier == identifier; };
  return is_it(score_field) || is_it(language_field) || is_it(payload_field);
}

std::optional<FieldId> Definition::find(std::string_view field_name) const {
  const auto found = std::ranges::find(fields, field_name, &Field::name);
  if (found == fields.end()) return std::nullopt;
  return static_cast<FieldId>(found - fields.begin());
}

}  // namespace dyno::search
