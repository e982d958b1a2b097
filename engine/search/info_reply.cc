// SPDX-License-Identifier: Apache-2.0
//
// The reply of FT.INFO. Libraries read parts of it by position, so the order is that of Redis.
#include "engine/search/replies.h"
#include "protocol/words.h"

namespace dyno::search {
namespace {

// They only hold the places of those that follow.
constexpr std::string_view kFiguresNotKept =
    "max_doc_id num_terms num_records inverted_sz_mb vector_index_sz_mb "
    "total_inverted_index_blocks offset_vectors_sz_mb doc_table_size_mb sortable_values_size_mb "
    "key_table_size_mb records_per_doc_avg bytes_per_record_avg offsets_per_term_avg "
    "offset_bits_per_record_avg";

// A map whose size is known at its end.
class Pairs {
 public:
  explicit Pairs(Reply& reply) : reply_(reply), begun_(reply.begin()) {}

  // The value follows.
  Reply& add(std::string_view name) {
    ++count_;
    reply_.simple(name);
    return reply_;
  }
  void add(std::string_view name, std::string_view text) { add(name).bulk(text); }
  void add(std::string_view name, uint64_t number) {
    add(name).integer(static_cast<int64_t>(number));
  }
  template <class Texts>
  void add_all(std::string_view name, const Texts& texts) {
    add(name).array(texts.size());
    for (const auto& text : texts) reply_.bulk(text);
  }
  // In RESP2 the flags follow the pairs.
  void finish(const std::vector<std::string_view>* flags = nullptr) {
    if (flags != nullptr && reply_.version() == 2) {
      for (const std::string_view flag : *flags) reply_.simple(flag);
      return reply_.finish_array(begun_, 2 * count_ + flags->size());
    }
    if (flags != nullptr) add_all("flags", *flags);
    reply_.finish_map(begun_, count_);
  }

 private:
  Reply& reply_;
  size_t begun_;
  size_t count_ = 0;
};

void add_vamana(const Field& field, const VamanaOptions& options, Pairs* pairs) {
  pairs->add("graph_max_degree", options.degree);
  pairs->add("construction_window_size", field.building_breadth);
  // RedisVL cannot read a schema that has Redis' NO_COMPRESSION.
  if (options.compression.empty()) return;
  pairs->add("compression", options.compression);
  if (options.reduced_dimensions != 0) pairs->add("reduced_dim", options.reduced_dimensions);
  pairs->add("training_threshold", options.training_threshold);
}

void reply_field(const Field& field, Reply& reply) {
  Pairs pairs(reply);
  pairs.add("identifier", field.identifier);
  pairs.add("attribute", field.name);
  pairs.add("type", kFieldKindNames[static_cast<size_t>(field.kind)]);
  if (field.kind == FieldKind::kText) pairs.add("WEIGHT").number(field.weight);
  if (field.kind == FieldKind::kTag) pairs.add("SEPARATOR", field.separator);
  if (field.kind == FieldKind::kGeoshape) {
    pairs.add("coord_system", field.is_spherical ? "SPHERICAL" : "FLAT");
  }
  if (field.kind == FieldKind::kVector) {
    pairs.add("algorithm", field.vamana ? "SVS-VAMANA" : field.has_graph ? "HNSW" : "FLAT");
    pairs.add("data_type", kComponentNames[static_cast<size_t>(field.shape.component)]);
    pairs.add("dim", field.shape.dimensions);
    pairs.add("distance_metric", kMetricNames[static_cast<size_t>(field.shape.metric)]);
  }
  if (field.vamana) {
    add_vamana(field, *field.vamana, &pairs);
  } else if (field.has_graph) {
    pairs.add("M", field.links);
    pairs.add("ef_construction", field.building_breadth);
  }
  std::vector<std::string_view> flags;
  if (field.is_case_sensitive) flags.emplace_back("CASESENSITIVE");
  if (field.is_sortable) flags.emplace_back("SORTABLE");
  if (field.is_sortable && field.sorts_as_written) flags.emplace_back("UNF");
  if (!field.is_stemmed) flags.emplace_back("NOSTEM");
  if (!field.is_indexed) flags.emplace_back("NOINDEX");
  if (field.has_suffix_trie) flags.emplace_back("WITHSUFFIXTRIE");
  if (field.indexes_empty) flags.emplace_back("INDEXEMPTY");
  if (field.indexes_missing) flags.emplace_back("INDEXMISSING");
  pairs.finish(&flags);
}

std::vector<std::string_view> options_of(const Definition& definition) {
  std::vector<std::string_view> options;
  if (!definition.has_frequencies) options.emplace_back("NOFREQS");
  if (!definition.tells_fields_apart) options.emplace_back("NOFIELDS");
  if (!definition.has_positions) options.emplace_back("NOOFFSETS");
  if (!definition.has_highlights) options.emplace_back("NOHL");
  if (definition.has_many_text_fields) options.emplace_back("MAXTEXTFIELDS");
  return options;
}

}  // namespace

void reply_info(const Definition& definition, const Part& whole, Reply& reply) {
  Pairs info(reply);
  info.add("index_name", definition.name);
  info.add_all("index_options", options_of(definition));
  Pairs rule(info.add("index_definition"));
  rule.add("key_type", definition.is_json ? "JSON" : "HASH");
  rule.add_all("prefixes", definition.prefixes);
  if (definition.filter) rule.add("filter", definition.filter_text);
  const std::string_view language = name_of(definition.language);
  if (language != "english") rule.add("default_language", language);
  if (definition.language_field) rule.add("language_field", definition.language_field->identifier);
  rule.add("default_score").number(definition.score);
  if (definition.score_field) rule.add("score_field", definition.score_field->identifier);
  if (definition.payload_field) rule.add("payload_field", definition.payload_field->identifier);
  rule.finish();
  info.add("attributes").array(definition.fields.size());
  for (const Field& field : definition.fields) reply_field(field, reply);
  info.add("num_docs", whole.total);
  for (const std::string_view name : plain_words(kFiguresNotKept)) {
    // With RESP2, node-redis fails on a null where Redis has a fraction.
    const bool is_fraction = name.ends_with("_mb") || name.ends_with("_avg");
    is_fraction&& reply.version() == 2 ? info.add(name, "nan") : info.add(name).null();
  }
  info.add("hash_indexing_failures", whole.unfit);
  info.add("indexing", uint64_t{whole.share_built < 1});
  info.add("percent_indexed").number(whole.share_built);
  info.add("gc_stats").map(0);
  info.add("cursor_stats").map(0);
  if (definition.has_own_stopwords) info.add_all("stopwords_list", definition.stopwords);
  info.add("vectors_awaiting_graph", whole.waiting_vectors);
  Pairs errors(info.add("Index Errors"));
  errors.add("indexing failures", whole.unfit);
  errors.add("last indexing error", whole.unfit == 0 ? "N/A" : whole.unfit_problem);
  errors.add("last indexing error key", whole.unfit == 0 ? "N/A" : whole.unfit_key);
  errors.finish();
  info.finish();
}

}  // namespace dyno::search
