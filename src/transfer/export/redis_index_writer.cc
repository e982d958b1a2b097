// SPDX-License-Identifier: Apache-2.0
#include "src/transfer/export/redis_index_writer.h"

#include <algorithm>
#include <map>
#include <vector>

#include "engine/search/schema/definition.h"
#include "engine/types/rdb_module.h"
#include "protocol/quote.h"
#include "protocol/words.h"
#include "src/peers/serving/request_text.h"
#include "src/transfer/formats/rdb_reader.h"
#include "src/transfer/formats/redis_index_codes.h"

namespace dyno::redis_index {
namespace {

using search::Definition;
using search::Field;
using search::FieldKind;
using TextLists = std::map<std::string, std::vector<std::string>>;

struct Exported {
  search::SharedDefinition definition;
  TextLists synonyms;  // The groups of each term.
  std::vector<std::string> aliases;
};

std::optional<uint64_t> number_of(std::string_view names, std::string_view name) {
  const std::vector<std::string_view> all = plain_words(names);
  const auto found = std::ranges::find(all, name);
  if (found == all.end()) return std::nullopt;
  return static_cast<uint64_t>(found - all.begin());
}

bool is_indexed_text(const Field& field) {
  return field.kind == FieldKind::kText && field.is_indexed;
}

bool has_several_values(const Field& field) {
  return field.path && !field.path->is_static();
}

// Empty if Redis can have it.
std::string obstacle_to(const Definition& definition) {
  constexpr int kTextFieldsMax = 128;
  constexpr int kSortableFieldsMax = 255;
  if (!number_of(kLanguages, name_of(definition.language))) return "Redis lacks its language";
  if (std::ranges::count_if(definition.fields, is_indexed_text) > kTextFieldsMax) {
    return "Redis has at most 128 text fields";
  }
  if (std::ranges::count_if(definition.fields, &Field::is_sortable) > kSortableFieldsMax) {
    return "Redis has at most 255 sortable fields";
  }
  return "";
}

uint64_t flags_of(const Exported& index) {
  constexpr int kNarrowTextFieldsMax = 32;
  const Definition& definition = *index.definition;
  uint64_t flags = 0;
  const auto set = [&](Flag flag, bool holds) { flags |= holds ? uint64_t{flag} : 0; };
  set(kHasOffsets, definition.has_positions);
  set(kHasFields, definition.tells_fields_apart);
  set(kHasStopwords, definition.has_own_stopwords);
  set(kHasFrequencies, definition.has_frequencies);
  set(kHasHighlights, definition.has_highlights);
  set(kIsWide,
      definition.tells_fields_apart &&
          (definition.has_many_text_fields ||
           std::ranges::count_if(definition.fields, is_indexed_text) > kNarrowTextFieldsMax));
  set(kIsTemporary, definition.idle_s != 0);
  set(kHasSynonyms, !index.synonyms.empty());
  for (const Field& field : definition.fields) {
    set(kHasFieldAlias, field.name != field.identifier);
    set(kHasPhonetics, field.is_phonetic);
    set(kHasShapes, field.kind == FieldKind::kGeoshape);
    set(kHasVectors, field.kind == FieldKind::kVector);
    set(kHasUndefinedOrder, is_indexed_text(field) && has_several_values(field));
    set(kSkipsEmpty, field.has_terms() && !field.indexes_empty);
  }
  return flags;
}

uint64_t options_of(const Field& field) {
  uint64_t options = 0;
  const auto set = [&](Option option, bool holds) { options |= holds ? uint64_t{option} : 0; };
  set(kSortable, field.is_sortable);
  set(kNoStem, field.kind == FieldKind::kText && !field.is_stemmed);
  set(kPhonetic, field.is_phonetic);
  set(kNoIndex, !field.is_indexed);
  set(kUnnormalized, field.is_sortable && field.sorts_as_written);
  set(kSuffixTrie, field.has_suffix_trie);
  set(kUndefinedOrder, is_indexed_text(field) && has_several_values(field));
  set(kIndexEmpty, field.indexes_empty);
  set(kIndexMissing, field.indexes_missing);
  return options;
}

class Writer {
 public:
  Writer(std::string_view module, uint16_t version, When when)
      : version_(version), out_(module, version, &object_) {
    out_.put_unsigned(when);
  }

  std::string write_indexes(const std::map<std::string, Exported>& indexes) {
    out_.put_unsigned(indexes.size());
    for (const auto& [name, index] : indexes) put_index(index);
    return finish();
  }

  std::string write_dictionaries(const TextLists& dictionaries) {
    out_.put_unsigned(dictionaries.size());
    for (const auto& [name, terms] : dictionaries) {
      out_.put_c_string(name);
      out_.put_unsigned(terms.size());
      for (const std::string& term : terms) {
        out_.put_c_string(term);
        out_.put_double(1);
      }
    }
    return finish();
  }

 private:
  std::string finish() {
    (void)out_.finish();
    object_.front() = static_cast<char>(kRdbOpModule);
    return object_;
  }
  void put_numbers(std::initializer_list<uint64_t> numbers) {
    for (const uint64_t number : numbers) out_.put_unsigned(number);
  }
  void put_list(const std::vector<std::string>& texts) {
    out_.put_unsigned(texts.size());
    for (const std::string& text : texts) out_.put_c_string(text);
  }
  void put_unless_empty(std::string_view text) {
    out_.put_unsigned(!text.empty());
    if (!text.empty()) out_.put_c_string(text);
  }

  void put_vector(const Field& field) {
    constexpr uint64_t kCapacity = 1024;
    const auto& shape = field.shape;
    const std::string_view component =
        vectors::kComponentNames[static_cast<size_t>(shape.component)];
    const std::string_view metric = vectors::kMetricNames[static_cast<size_t>(shape.metric)];
    out_.put_unsigned(shape.blob_bytes());
    if (field.vamana) {
      put_numbers({kTiered, kVamana, field.vamana->training_threshold});
    } else {
      field.has_graph ? put_numbers({kTiered, kHnsw, 0}) : put_numbers({kFlat});
    }
    put_numbers({number_of(kComponents, component).value(), shape.dimensions,
                 number_of(kMetrics, metric).value(), has_several_values(field)});
    if (version_ < kWithVamana) out_.put_unsigned(kCapacity);
    if (field.vamana) {
      const auto* compression =
          std::ranges::find(kCompressions, field.vamana->compression, &Compression::name);
      put_numbers({compression == std::end(kCompressions) ? 0 : compression->code,
                   field.vamana->degree, field.building_breadth, field.vamana->reduced_dimensions,
                   field.breadth});
      out_.put_double(field.epsilon);
    } else if (field.has_graph) {
      put_numbers({field.links, field.building_breadth, field.breadth});
      if (version_ >= kWithVamana) out_.put_double(field.epsilon);
    } else if (version_ < kWithVamana) {
      out_.put_unsigned(kCapacity);
    }
  }

  void put_fields(const std::vector<Field>& fields) {
    uint64_t texts = 0;
    uint64_t sortables = 0;
    out_.put_unsigned(fields.size());
    for (const Field& field : fields) {
      const std::string_view type = search::kFieldKindNames[static_cast<size_t>(field.kind)];
      out_.put_c_string(field.name);
      put_unless_empty(field.identifier == field.name ? std::string_view() : field.identifier);
      put_numbers({uint64_t{1} << number_of(kTypes, type).value(), options_of(field),
                   field.is_sortable ? sortables++ : UINT64_MAX});
      if (field.kind == FieldKind::kText) {
        out_.put_unsigned(field.is_indexed ? texts++ : UINT16_MAX);
        out_.put_double(field.weight);
      } else if (field.kind == FieldKind::kTag) {
        out_.put_unsigned(field.is_case_sensitive);
        out_.put_string(field.separator.empty() ? std::string(1, '\0') : field.separator);
      } else if (field.kind == FieldKind::kVector) {
        put_vector(field);
      } else if (field.kind == FieldKind::kGeoshape) {
        out_.put_unsigned(field.is_spherical);
      }
    }
  }

  void put_rule(const Definition& definition) {
    out_.put_c_string(definition.is_json ? "JSON" : "HASH");
    put_list(definition.prefixes);
    put_unless_empty(definition.filter_text);
    for (const auto* field :
         {&definition.language_field, &definition.score_field, &definition.payload_field}) {
      put_unless_empty(*field ? (*field)->identifier : "");
    }
    out_.put_double(definition.score);
    put_numbers({number_of(kLanguages, name_of(definition.language)).value(), /*INDEXALL*/ 0});
  }

  void put_index(const Exported& index) {
    const Definition& definition = *index.definition;
    out_.put_c_string(definition.name);
    out_.put_unsigned(flags_of(index));
    put_fields(definition.fields);
    put_rule(definition);
    if (definition.has_own_stopwords) {
      out_.put_unsigned(definition.stopwords.size());
      for (const std::string& word : definition.stopwords) out_.put_string(word);
    }
    if (!index.synonyms.empty()) out_.put_unsigned(index.synonyms.size());
    for (const auto& [term, groups] : index.synonyms) {
      out_.put_c_string(term);
      put_list(groups);
    }
    out_.put_unsigned(static_cast<uint64_t>(definition.idle_s) * 1000);
    put_list(index.aliases);
  }

  const uint16_t version_;
  std::string object_;
  ModuleWriter out_;
};

}  // namespace

std::string records_of(std::string_view commands, const Warn& warn) {
  std::map<std::string, Exported> indexes;
  TextLists dictionaries;
  uint16_t version = kWithIndexAll;
  // Each index comes before its synonyms and aliases.
  for_each_request(commands, [&](std::span<const std::string_view> words) {
    const std::string name(words[words[0] == "FT._ALIASADDIFNX" ? 2 : 1]);
    const auto index = indexes.find(name);
    if (words[0] == "FT.DICTADD") {
      dictionaries[name].insert(dictionaries[name].end(), words.begin() + 2, words.end());
    } else if (words[0] == "FT._CREATEIFNX") {
      std::string problem;
      const search::SharedDefinition definition = Definition::parse(words, &problem);
      if (definition != nullptr) problem = obstacle_to(*definition);
      if (!problem.empty()) {
        return warn("rdb.redis_indexes leaves out the index " + quoted_bytes(name) + ": " +
                    problem);
      }
      indexes[name].definition = definition;
      for (const Field& field : definition->fields) {
        if (field.vamana || field.epsilon != Field().epsilon) version = kWithVamana;
      }
    } else if (index != indexes.end() && words[0] == "FT._SYNADD") {
      for (const std::string_view term : words.subspan(3)) {
        index->second.synonyms[std::string(term)].emplace_back(words[2]);
      }
    } else if (index != indexes.end() && words[0] == "FT._ALIASADDIFNX") {
      index->second.aliases.emplace_back(words[1]);
    }
  });
  std::string records;
  if (!indexes.empty())
    records += Writer(kIndexesModule, version, kBeforeKeys).write_indexes(indexes);
  if (!dictionaries.empty()) {
    records += Writer(kDictionariesModule, 1, kAfterKeys).write_dictionaries(dictionaries);
  }
  return records;
}

}  // namespace dyno::redis_index
