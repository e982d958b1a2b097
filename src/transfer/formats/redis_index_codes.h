// SPDX-License-Identifier: Apache-2.0
//
// The numbers by which Redis' search module describes an index in RDB files. In the items of
// engine/types/rdb_module.h, its data is:
//
//   ft_index0 := when count index*
//   index     := name flags count field* rule stopwords? synonyms? timeout_ms count alias*
//   field     := name (0 | 1 path) type options sort_place (what the type has)
//   rule      := on count prefix* (0 | 1 text){4} score language index_all
//   synonyms  := count (term count group*)*
//   scdtype00 := when (count (name count (term score)*)*)?           the dictionaries
#pragma once

#include <cstdint>
#include <string_view>

namespace dyno::redis_index {

inline constexpr std::string_view kIndexesModule = "ft_index0";
inline constexpr std::string_view kDictionariesModule = "scdtype00";
enum When : uint8_t { kBeforeKeys = 1, kAfterKeys = 2 };

// Of ft_index0, each by what it has brought.
enum Version : uint8_t {
  kOldest = 17,  // RediSearch 2.0
  kWithPaths = 18,
  kWithVectorBytes = 20,
  kWithSeveralVectors = 21,
  kWithCoordinates = 23,
  kWithIndexAll = 24,  // Redis 8.0
  kWithVamana = 25,    // Redis 8.2. It also has EPSILON, and no capacities.
  kWithRerank = 27,
  kWithHnswCompression = 28,  // Redis 8.12
  kNewest = 29,
};

enum Flag : uint32_t {
  kHasOffsets = 0x1,
  kHasFields = 0x2,
  kHasStopwords = 0x8,
  kHasFrequencies = 0x10,
  kHasHighlights = 0x40,
  kIsWide = 0x80,
  kHasSynonyms = 0x100,
  kIsTemporary = 0x200,
  kHasPhonetics = 0x400,
  kHasFieldAlias = 0x4000,
  kHasVectors = 0x8000,
  kHasUndefinedOrder = 0x20000,
  kHasShapes = 0x40000,
  kSkipsEmpty = 0x80000,  // In some field.
};

enum Option : uint16_t {
  kSortable = 0x1,
  kNoStem = 0x2,
  kNoIndex = 0x4,
  kPhonetic = 0x8,
  kUnnormalized = 0x20,
  kSuffixTrie = 0x40,
  kUndefinedOrder = 0x80,
  kIndexEmpty = 0x100,
  kIndexMissing = 0x200,
};

enum Algorithm : uint8_t { kFlat, kHnsw, kTiered, kVamana };

struct Compression {
  uint64_t code;
  std::string_view name;
};
// Of SVS-VAMANA. The last is what Redis takes on a processor that lacks the others.
inline constexpr Compression kCompressions[] = {{4, "LVQ4"},
                                                {8, "LVQ8"},
                                                {0x404, "LVQ4x4"},
                                                {0x804, "LVQ4x8"},
                                                {0x10804, "LeanVec4x8"},
                                                {0x10808, "LeanVec8x8"},
                                                {1, "LVQ8"}};

// In the order of their numbers. A field's type is the bit with that number.
inline constexpr std::string_view kTypes = "TEXT NUMERIC GEO TAG VECTOR GEOSHAPE";
inline constexpr std::string_view kCoordinates = "FLAT SPHERICAL";
inline constexpr std::string_view kComponents = "FLOAT32 FLOAT64 BFLOAT16 FLOAT16 INT8 UINT8";
inline constexpr std::string_view kMetrics = "L2 IP COSINE";
inline constexpr std::string_view kLanguages =
    "english arabic basque catalan chinese danish dutch finnish french german greek hindi "
    "hungarian italian indonesian irish lithuanian nepali norwegian portuguese romanian "
    "russian spanish swedish tamil turkish armenian serbian yiddish";

}  // namespace dyno::redis_index
