// SPDX-License-Identifier: Apache-2.0
#include "src/transfer/formats/index_records.h"

#include <bit>
#include <map>

#include "engine/types/rdb_module.h"
#include "protocol/contains.h"
#include "protocol/number.h"
#include "protocol/quote.h"
#include "protocol/words.h"
#include "src/peers/serving/request_text.h"
#include "src/transfer/formats/redis_index_codes.h"

namespace dyno {
namespace redis_index {
namespace {

class Reader {
 public:
  explicit Reader(std::string_view* object) : in_(object, kTextBytesMax) {}

  IndexCommands read_indexes() {
    (void)in_.take_unsigned();  // When.
    const uint64_t count = in_.take_unsigned();
    if (count != 0 && (in_.version() < kOldest || in_.version() > kNewest)) {
      return {{},
              "the index " + quoted_bytes(text()) + " and " + std::to_string(count - 1) +
                  " others have the unknown version " + std::to_string(in_.version())};
    }
    for (uint64_t left = count; left != 0 && is_good(); --left) read_index();
    return finish("index");
  }

  IndexCommands read_dictionaries() {
    const uint64_t count = in_.take_unsigned() == kBeforeKeys ? 0 : in_.take_unsigned();
    for (uint64_t left = count; left != 0 && is_good(); --left) {
      Command command = {"FT.DICTADD", name_ = text()};
      for (uint64_t terms = in_.take_unsigned(); terms != 0 && is_good(); --terms) {
        command.push_back(text());
        (void)in_.take_double();
      }
      if (command.size() > 2 && is_good()) found_.all.push_back(std::move(command));
    }
    return finish("dictionary");
  }

 private:
  using Command = std::vector<std::string>;
  static constexpr uint64_t kTextBytesMax = 1 << 20;

  [[nodiscard]] bool is_good() const { return in_.is_good() && is_understood_; }
  IndexCommands finish(const std::string& what) {
    if (!is_understood_ || !in_.finish()) {
      found_.problem =
          "the " + what + " " + quoted_bytes(name_) + " and any after it cannot be read";
    }
    return std::move(found_);
  }

  std::string text() { return in_.take_c_string(); }
  std::string optional_text() { return in_.take_unsigned() != 0 ? text() : ""; }
  std::string number() { return std::to_string(in_.take_unsigned()); }
  void skip_numbers(int count) {
    for (; count != 0; --count) (void)in_.take_unsigned();
  }
  // An unknown number gives a word that FT.CREATE refuses.
  static std::string named(std::string_view names, uint64_t number) {
    const std::vector<std::string_view> all = plain_words(names);
    return number < all.size() ? std::string(all[number]) : std::to_string(number);
  }
  void add_list(std::string_view word, Command* command) {
    uint64_t left = in_.take_unsigned();
    command->insert(command->end(), {std::string(word), std::to_string(left)});
    for (; left != 0 && is_good(); --left) command->push_back(text());
  }

  void read_hnsw(Command* options) {
    const bool is_old = in_.version() < kWithVamana;
    if (is_old) skip_numbers(1);  // INITIAL_CAP
    options->insert(options->end(),
                    {"M", number(), "EF_CONSTRUCTION", number(), "EF_RUNTIME", number(), "EPSILON",
                     is_old ? "0.01" : format_double(in_.take_double())});
    if (in_.version() >= kWithHnswCompression) skip_numbers(2);
    if (in_.version() >= kWithRerank) skip_numbers(1);
  }

  void read_vamana(uint64_t training_threshold, Command* options) {
    const uint64_t compression = in_.take_unsigned();
    options->insert(options->end(),
                    {"GRAPH_MAX_DEGREE", number(), "CONSTRUCTION_WINDOW_SIZE", number()});
    const uint64_t reduced = in_.take_unsigned();
    options->insert(options->end(),
                    {"SEARCH_WINDOW_SIZE", number(), "EPSILON", format_double(in_.take_double())});
    for (const auto& [code, name] : kCompressions) {
      if (code != compression) continue;
      options->insert(options->end(), {"COMPRESSION", std::string(name)});
      if (training_threshold != 0) {
        options->insert(options->end(), {"TRAINING_THRESHOLD", std::to_string(training_threshold)});
      }
      if (name.starts_with("Lean") && reduced != 0) {
        options->insert(options->end(), {"REDUCE", std::to_string(reduced)});
      }
    }
  }

  void read_vector(Command* schema) {
    if (in_.version() >= kWithVectorBytes) skip_numbers(1);
    uint64_t algorithm = in_.take_unsigned();
    uint64_t threshold = 0;
    if (algorithm == kTiered) {
      algorithm = in_.take_unsigned();
      threshold = in_.take_unsigned();
    }
    Command options = {"TYPE",
                       named(kComponents, in_.take_unsigned()),
                       "DIM",
                       number(),
                       "DISTANCE_METRIC",
                       named(kMetrics, in_.take_unsigned())};
    if (in_.version() >= kWithSeveralVectors) skip_numbers(1);  // Its path tells that, too.
    if (algorithm == kHnsw) {
      read_hnsw(&options);
    } else if (algorithm == kVamana) {
      read_vamana(threshold, &options);
    } else if (algorithm != kFlat) {
      is_understood_ = false;
    } else if (in_.version() < kWithVamana) {
      skip_numbers(2);  // INITIAL_CAP and BLOCK_SIZE
    }
    schema->insert(schema->end(),
                   {named("FLAT HNSW - SVS-VAMANA", algorithm), std::to_string(options.size())});
    schema->insert(schema->end(), options.begin(), options.end());
  }

  void read_field(Command* schema) {
    static constexpr std::pair<uint64_t, std::string_view> kOptions[] = {
        {kNoStem, "NOSTEM"},         {kSuffixTrie, "WITHSUFFIXTRIE"},
        {kIndexEmpty, "INDEXEMPTY"}, {kIndexMissing, "INDEXMISSING"},
        {kSortable, "SORTABLE"},     {kUnnormalized, "UNF"},
        {kNoIndex, "NOINDEX"}};
    const std::string name = text();
    const std::string path = in_.version() >= kWithPaths ? optional_text() : "";
    const auto kind = static_cast<uint64_t>(std::countr_zero(in_.take_unsigned()));
    const uint64_t options = in_.take_unsigned();
    skip_numbers(1);  // Its place among those that are sortable.
    if (!path.empty()) schema->insert(schema->end(), {path, "AS"});
    const std::string type = named(kTypes, kind);
    schema->insert(schema->end(), {name, type});
    if (type == "TEXT") {
      skip_numbers(1);
      schema->insert(schema->end(), {"WEIGHT", format_double(in_.take_double())});
      // Redis has one algorithm for all languages, and does not save which was named.
      if ((options & kPhonetic) != 0) schema->insert(schema->end(), {"PHONETIC", "dm:en"});
    } else if (type == "TAG") {
      if ((in_.take_unsigned() & 1) != 0) schema->emplace_back("CASESENSITIVE");
      schema->insert(schema->end(), {"SEPARATOR", text()});
    } else if (type == "VECTOR") {
      read_vector(schema);
    } else if (type == "GEOSHAPE") {
      const bool has_coordinates = in_.version() >= kWithCoordinates;
      schema->push_back(named(kCoordinates, has_coordinates ? in_.take_unsigned() : 0));
    }
    for (const auto& [bit, word] : kOptions) {
      if ((options & bit) != 0) schema->emplace_back(word);
    }
  }

  void read_rule(Command* command) {
    const std::string type = text();
    command->insert(command->end(), {"ON", type});
    add_list("PREFIX", command);
    for (const char* option : {"FILTER", "LANGUAGE_FIELD", "SCORE_FIELD", "PAYLOAD_FIELD"}) {
      const std::string value = optional_text();
      // Older versions name these unasked, though in a JSON document they are no paths.
      const bool is_void =
          type == "JSON" && (value == "__language" || value == "__score" || value == "__payload");
      if (!value.empty() && !is_void) command->insert(command->end(), {option, value});
    }
    command->insert(command->end(), {"SCORE", format_double(in_.take_double()), "LANGUAGE",
                                     named(kLanguages, in_.take_unsigned())});
    if (in_.version() >= kWithIndexAll) skip_numbers(1);
  }

  // The terms of each group.
  std::map<std::string, Command> read_synonyms() {
    std::map<std::string, Command> groups;
    for (uint64_t left = in_.take_unsigned(); left != 0 && is_good(); --left) {
      const std::string term = text();
      for (uint64_t count = in_.take_unsigned(); count != 0 && is_good(); --count) {
        groups[text()].push_back(term);
      }
    }
    return groups;
  }

  void read_index() {
    static constexpr std::pair<uint64_t, std::string_view> kOptionsIfUnset[] = {
        {kHasOffsets, "NOOFFSETS"},
        {kHasFields, "NOFIELDS"},
        {kHasFrequencies, "NOFREQS"},
        {kHasHighlights, "NOHL"}};
    if (std::string name = text(); is_good()) name_ = std::move(name);
    Command command = {"FT._CREATEIFNX", name_};
    const uint64_t flags = in_.take_unsigned();
    Command schema = {"SCHEMA"};
    for (uint64_t left = in_.take_unsigned(); left != 0 && is_good(); --left) read_field(&schema);
    read_rule(&command);
    for (const auto& [bit, word] : kOptionsIfUnset) {
      if ((flags & bit) == 0) command.emplace_back(word);
    }
    if ((flags & kIsWide) != 0) command.emplace_back("MAXTEXTFIELDS");
    if ((flags & kHasStopwords) != 0) add_list("STOPWORDS", &command);
    std::map<std::string, Command> synonyms;
    if ((flags & kHasSynonyms) != 0) synonyms = read_synonyms();
    const uint64_t timeout_ms = in_.take_unsigned();
    if ((flags & kIsTemporary) != 0) {
      command.insert(command.end(), {"TEMPORARY", std::to_string(timeout_ms / 1000)});
    }
    if (!is_good()) return;
    command.insert(command.end(), schema.begin(), schema.end());
    found_.all.push_back(command);
    for (auto& [group, terms] : synonyms) {
      terms.insert(terms.begin(), {"FT._SYNADD", name_, group});
      found_.all.push_back(std::move(terms));
    }
    for (uint64_t left = in_.take_unsigned(); left != 0 && is_good(); --left) {
      const std::string alias = text();
      if (is_good()) found_.all.push_back({"FT._ALIASADDIFNX", alias, name_});
    }
  }

  ModuleReader in_;
  IndexCommands found_;
  std::string name_;  // Of the last index or dictionary that has begun.
  bool is_understood_ = true;
};

}  // namespace
}  // namespace redis_index

std::optional<IndexCommands> index_commands_of(const RdbRecord& record) {
  const bool has_indexes = record.name == redis_index::kIndexesModule;
  if (record.kind == RdbRecord::Kind::kModuleData &&
      (has_indexes || record.name == redis_index::kDictionariesModule)) {
    const std::string object = char{kRdbModuleValue} + std::string(record.body);
    std::string_view rest = object;
    redis_index::Reader reader(&rest);
    return has_indexes ? reader.read_indexes() : reader.read_dictionaries();
  }
  if (record.kind != RdbRecord::Kind::kAux || record.name != kIndexAuxName) return std::nullopt;
  IndexCommands found;
  // A file is data, and must not be able to run other commands.
  const std::vector<std::string_view> allowed = {"FT._CREATEIFNX", "FT._ALIASADDIFNX", "FT._SYNADD",
                                                 "FT.DICTADD"};
  for_each_request(record.body, [&](std::span<const std::string_view> words) {
    if (words.size() < 3 || !contains(allowed, words[0])) return;
    found.all.emplace_back(words.begin(), words.end());
  });
  if (found.all.empty()) found.problem = "the definitions of indexes cannot be read";
  return found;
}

std::optional<std::string> create_indexes(const IndexCommands& commands, const CallNode& call,
                                          Omissions& omissions) {
  for (const std::vector<std::string>& words : commands.all) {
    const std::optional<std::string> reply = call({words.begin(), words.end()});
    if (!reply) return std::nullopt;
    if (!reply->starts_with('-')) continue;
    const std::string name = to_upper(words[0]);
    const auto says = [&](std::string_view part) { return name.find(part) != name.npos; };
    const std::string problem = std::string(says("ALIAS")  ? "the alias "
                                            : says("DICT") ? "the dictionary "
                                                           : "the index ") +
                                quoted_bytes(words[1]) + ": " + reply->substr(1, reply->size() - 3);
    // What is to be removed may have been left out.
    const bool removes = says("DROP") || says("DEL");
    std::string error = omissions.leave_out_definition(problem, /*is_harmless=*/removes);
    if (!error.empty()) return error;
  }
  return commands.problem.empty() ? "" : omissions.leave_out_definition(commands.problem, false);
}

}  // namespace dyno
