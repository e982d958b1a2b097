// SPDX-License-Identifier: Apache-2.0
#include "src/transfer/formats/index_records.h"

#include <bit>

#include "engine/types/rdb_module.h"
#include "protocol/number.h"
#include "protocol/quote.h"
#include "protocol/words.h"
#include "src/peers/serving/request_text.h"

namespace dyno {
namespace {

class RedisIndexReader {
 public:
  explicit RedisIndexReader(std::string_view* object) : in_(object, kTextBytesMax) {}

  IndexCommands read() {
    if (in_.version() < 21 || in_.version() > 27) {
      return {{}, "their version " + std::to_string(in_.version()) + " is unknown"};
    }
    (void)in_.take_unsigned();  // Whether it stands before the keys.
    for (uint64_t left = in_.take_unsigned(); left != 0 && is_good(); --left) read_index();
    if (found_.problem.empty() && !in_.finish()) return {{}, "they cannot be read"};
    return std::move(found_);
  }

 private:
  using Command = std::vector<std::string>;
  static constexpr uint64_t kTextBytesMax = 1 << 20;

  [[nodiscard]] bool is_good() const { return in_.is_good() && found_.problem.empty(); }
  // Most end with a zero.
  std::string text() {
    std::string bytes = in_.take_string();
    if (bytes.ends_with('\0')) bytes.pop_back();
    return bytes;
  }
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

  void read_vector(Command* schema) {
    enum : uint8_t { kFlat, kGraph, kTiered, kVamana };
    skip_numbers(1);  // The bytes of one.
    uint64_t algorithm = in_.take_unsigned();
    if (algorithm == kTiered) {
      algorithm = in_.take_unsigned();
      skip_numbers(1);
    }
    if (algorithm == kVamana) {
      skip_numbers(9);
      (void)in_.take_double();
      schema->emplace_back("SVS-VAMANA");
      return;
    }
    if (algorithm > kGraph) {
      found_.problem = "one has vectors of an unknown algorithm";
      return;
    }
    const bool has_graph = algorithm == kGraph;
    // Older versions have INITIAL_CAP and BLOCK_SIZE, and no EPSILON.
    const bool is_old = in_.version() < 25;
    schema->insert(
        schema->end(),
        {has_graph ? "HNSW" : "FLAT", has_graph ? "14" : "6", "TYPE",
         named("FLOAT32 FLOAT64 BFLOAT16 FLOAT16 INT8 UINT8", in_.take_unsigned()), "DIM", number(),
         "DISTANCE_METRIC", named("L2 IP COSINE", in_.take_unsigned())});
    skip_numbers(1);  // Whether a document has several, which its path tells.
    if (is_old) skip_numbers(has_graph ? 1 : 2);
    if (!has_graph) return;
    schema->insert(schema->end(),
                   {"M", number(), "EF_CONSTRUCTION", number(), "EF_RUNTIME", number(), "EPSILON",
                    is_old ? "0.01" : format_double(in_.take_double())});
    if (in_.version() >= 27) skip_numbers(1);
  }

  void read_field(Command* schema) {
    static constexpr std::pair<uint64_t, std::string_view> kOptions[] = {
        {2, "NOSTEM"},   {8, "PHONETIC"}, {256, "INDEXEMPTY"}, {512, "INDEXMISSING"},
        {1, "SORTABLE"}, {32, "UNF"},     {4, "NOINDEX"}};
    const std::string name = text();
    const std::string path = optional_text();
    const auto kind = static_cast<uint64_t>(std::countr_zero(in_.take_unsigned()));
    const uint64_t options = in_.take_unsigned();
    (void)in_.take_unsigned();  // Its place among those that are sortable.
    if (!path.empty()) schema->insert(schema->end(), {path, "AS"});
    const std::string type = named("TEXT NUMERIC GEO TAG VECTOR GEOSHAPE", kind);
    schema->insert(schema->end(), {name, type});
    if (type == "TEXT") {
      (void)in_.take_unsigned();
      schema->insert(schema->end(), {"WEIGHT", format_double(in_.take_double())});
    } else if (type == "TAG") {
      if ((in_.take_unsigned() & 1) != 0) schema->emplace_back("CASESENSITIVE");
      schema->insert(schema->end(), {"SEPARATOR", text()});
    } else if (type == "VECTOR") {
      read_vector(schema);
    } else if (type == "GEOSHAPE" && in_.version() >= 23) {
      (void)in_.take_unsigned();
    }
    for (const auto& [bit, word] : kOptions) {
      if ((options & bit) != 0) schema->emplace_back(word);
    }
  }

  void read_rule(Command* command) {
    constexpr std::string_view kLanguages =
        "english arabic basque catalan chinese danish dutch finnish french german greek hindi "
        "hungarian italian indonesian irish lithuanian nepali norwegian portuguese romanian "
        "russian spanish swedish tamil turkish armenian serbian yiddish";
    command->insert(command->end(), {"ON", text()});
    add_list("PREFIX", command);
    for (const char* option : {"FILTER", "LANGUAGE_FIELD", "SCORE_FIELD", "PAYLOAD_FIELD"}) {
      const std::string value = optional_text();
      const bool is_default = value == "__language" || value == "__score" || value == "__payload";
      if (!value.empty() && !is_default) command->insert(command->end(), {option, value});
    }
    command->insert(command->end(), {"SCORE", format_double(in_.take_double()), "LANGUAGE",
                                     named(kLanguages, in_.take_unsigned())});
    if (in_.version() >= 24) (void)in_.take_unsigned();
  }

  void read_index() {
    enum : uint16_t { kHasStopwords = 8, kHasSynonyms = 256, kIsTemporary = 512 };
    Command command = {"FT._CREATEIFNX", text()};
    const uint64_t flags = in_.take_unsigned();
    Command schema = {"SCHEMA"};
    for (uint64_t left = in_.take_unsigned(); left != 0 && is_good(); --left) read_field(&schema);
    if ((flags & kHasSynonyms) != 0) found_.problem = "one has synonyms";
    if (!is_good()) return;
    read_rule(&command);
    static constexpr std::pair<uint64_t, std::string_view> kOptionsIfUnset[] = {
        {1, "NOOFFSETS"}, {2, "NOFIELDS"}, {16, "NOFREQS"}, {64, "NOHL"}};
    for (const auto& [bit, word] : kOptionsIfUnset) {
      if ((flags & bit) == 0) command.emplace_back(word);
    }
    if ((flags & kHasStopwords) != 0) add_list("STOPWORDS", &command);
    const std::string timeout = number();
    if ((flags & kIsTemporary) != 0) command.insert(command.end(), {"TEMPORARY", timeout});
    command.insert(command.end(), schema.begin(), schema.end());
    found_.all.push_back(command);
    for (uint64_t left = in_.take_unsigned(); left != 0 && is_good(); --left) {
      found_.all.push_back({"FT._ALIASADDIFNX", text(), command[1]});
    }
  }

  ModuleReader in_;
  IndexCommands found_;
};

}  // namespace

std::optional<IndexCommands> index_commands_of(const RdbRecord& record) {
  if (record.kind == RdbRecord::Kind::kModuleData && record.name == "ft_index0") {
    const std::string object = char{kRdbModuleValue} + std::string(record.body);
    std::string_view rest = object;
    return RedisIndexReader(&rest).read();
  }
  if (record.kind != RdbRecord::Kind::kAux || record.name != kIndexAuxName) return std::nullopt;
  IndexCommands found;
  // A file is data, and must not be able to run other commands.
  for_each_request(record.body, [&](std::span<const std::string_view> words) {
    if (words.size() < 3 || (words[0] != "FT._CREATEIFNX" && words[0] != "FT._ALIASADDIFNX"))
      return;
    found.all.emplace_back(words.begin(), words.end());
  });
  if (found.all.empty()) found.problem = "they cannot be read";
  return found;
}

bool create_indexes(const IndexCommands& commands, const CallNode& call,
                    const std::function<void(const std::string&)>& warn) {
  for (const std::vector<std::string>& words : commands.all) {
    const std::optional<std::string> reply = call({words.begin(), words.end()});
    if (!reply) return false;
    if (!reply->starts_with('-')) continue;
    warn("left out: the index or alias " + quoted_bytes(words[1]) + ": " +
         reply->substr(1, reply->size() - 3));
  }
  if (!commands.problem.empty())
    warn("left out: definitions of indexes, since " + commands.problem);
  return true;
}

}  // namespace dyno
