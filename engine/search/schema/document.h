// SPDX-License-Identifier: Apache-2.0
//
// Reads hashes and JSON documents: what an index needs of them, and what a reply shows. The entry's
// slot is locked, and what is read of its value is in memory.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "engine/keyspace/entry.h"
#include "engine/search/schema/definition.h"
#include "engine/types/zset/commands/geohash.h"
#include "protocol/token.h"

namespace dyno::search {

inline constexpr int64_t kNeverDue = INT64_MAX;

// A copy of the indexed values of a key. It is saved on disk: see src/search/saved_form.cc before
// you change what it has.
struct Document {
  enum class State : uint8_t { kGone, kUnfit, kFit };
  struct Values {
    std::vector<std::string> texts;
    std::vector<double> numbers;  // Or geohashes, or one Geoshape.
    VectorBytes vector;           // Or several, one after another.
  };

  std::string key;
  Token token = 0;
  State state = State::kGone;
  std::string problem = {};    // Why it is unfit.
  int64_t due_ms = kNeverDue;  // When the key, or one of its fields, expires.
  double score = 1;
  std::optional<Language> language = {};  // Unless it is that of the index.
  std::optional<std::string> payload = {};
  std::vector<Values> fields = {};
};

// It has not expired, and is of the index's type.
[[nodiscard]] bool is_document(const Definition& definition, const Entry* entry, int64_t now_ms);
// The others REQUIRE that.

// Fills in all but the key and its token. It stays gone unless it passes the index's filter.
void read_document(const Definition& definition, Entry* entry, int64_t now_ms, Document* document);

// A value that a reply is to show.
struct Shown {
  std::string identifier;
  std::string name;
  std::optional<json::Path> path = {};
  // The field whose sort value is meant, in place of the value as it is written.
  std::optional<FieldId> sorted = {};
};
struct Cell {
  enum class Kind : uint8_t { kText, kNumber, kNull, kJson };

  std::string name;
  std::string text;
  Kind kind = Kind::kText;  // A hash has only texts.

  void visit(auto& codec) { codec(name, text); }
};
// With `as_arrays`, all matches of a path, in JSON; else the first.
[[nodiscard]] std::optional<Cell> read_shown(const Shown& shown, Entry* entry, int64_t now_ms,
                                             bool as_arrays);
// What expressions compute with. `is_numeric` makes a number of a text that is one. Of an array of
// matches it is the first.
[[nodiscard]] Value value_of(Cell cell, bool is_numeric, bool is_array_of_matches = false);
// All fields of a hash, or `$`.
void read_all(Entry* entry, int64_t now_ms, bool as_arrays, std::vector<Cell>* cells);

// "longitude,latitude"
[[nodiscard]] std::optional<geohash::Point> parse_place(std::string_view text);

}  // namespace dyno::search
