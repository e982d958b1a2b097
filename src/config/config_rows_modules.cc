// SPDX-License-Identifier: Apache-2.0
//
// The settings of search and of filters, under the names that Redis 8 gives them.
#include "engine/search/schema/settings.h"
#include "engine/types/cuckoo/cuckoo_filter.h"
#include "engine/types/timeseries/series.h"
#include "src/config/config_shapes.h"

namespace dyno {

void add_module_rows(std::vector<ConfigRow>& rows, ModuleLimits& limits) {
  const auto add = [&rows](std::string_view name, std::string_view alias, ConfigShape shape,
                           std::string_view fallback, Setting& setting, std::string_view doc) {
    rows.push_back({.name = name,
                    .alias = alias,
                    .shape = shape,
                    .fallback = fallback,
                    .change = ConfigChange::kLive,
                    .number = bind(setting),
                    .doc = doc});
  };
  const auto at_most = [](int64_t min, int64_t max) {
    return ConfigShape{.kind = ConfigKind::kInt, .min = min, .max = max, .lowers = true};
  };
  const ConfigShape time = duration(ConfigUnit::kMilliseconds, 0, kInt64Max);
  add("search.timeout", "search-timeout", time, "10s", limits.search_timeout_ms,
      "A search without TIMEOUT gets an error after this long. 0: after ten minutes.");
  add("search.default_dialect", "search-default-dialect", integer(1, 4), "1", limits.search_dialect,
      "The dialect of a query without DIALECT.");
  add("search.default_scorer", "search-default-scorer", one_of(search::kScoringNames), "BM25STD",
      limits.search_scorer, "The scorer of a query without SCORER.");
  add("search.bm25std_tanh_factor", "search-bm25std-tanh-factor", integer(1, 10'000), "4",
      limits.search_tanh_factor, "The scorer BM25STD.TANH divides by this before it takes tanh.");
  add("search.min_prefix", "search-min-prefix", integer(1, kInt64Max), "1",
      limits.search_prefix_letters,
      "A prefix, suffix or infix with fewer letters matches nothing.");
  add("search.max_prefix_expansions", "search-max-prefix-expansions", at_most(1, 100'000), "100000",
      limits.search_expansions, "A pattern that stands for more terms on a node gets an error.");
  add("search.max_search_results", "search-max-search-results", at_most(-1, 1'000'000), "1000000",
      limits.search_rows,
      "The most that the offset and the count of LIMIT may be together. -1: a million.");
  add("search.max_aggregate_results", "search-max-aggregate-results", integer(-1, kInt64Max), "-1",
      limits.search_aggregate_rows, "An aggregation with more rows gets an error. -1: none does.");
  add("search.cursor_max_idle", "search-cursor-max-idle",
      duration(ConfigUnit::kMilliseconds, 1, kInt64Max), "5m", limits.search_cursor_idle_ms,
      "A cursor that is not read for this long is closed.");
  add("search.index_cursor_limit", "search-index-cursor-limit", at_most(0, 1024), "1024",
      limits.search_cursors, "Cursors of one index that may be open at a node.");
  add("timeseries.retention", "ts-retention-policy", time, "0", limits.series_retention_ms,
      "A new series drops samples that are this much older than its newest. 0: it keeps all.");
  add("timeseries.duplicate_policy", "ts-duplicate-policy", one_of(timeseries::kPolicyNames),
      "block", limits.series_duplicate_policy,
      "What a new series does with a second sample for one timestamp.");
  add("timeseries.ignore_max_time_diff", "ts-ignore-max-time-diff", time, "0",
      limits.series_ignore_ms, "The first number of IGNORE for a new series.");
  add("timeseries.ignore_max_value_diff", "ts-ignore-max-val-diff", {.kind = ConfigKind::kFraction},
      "0", limits.series_ignore_bits, "The second number of IGNORE for a new series.");
  add("timeseries.chunk_size", "ts-chunk-size-bytes", bytes(48, kMegabyte), "4096",
      limits.series_chunk_bytes, "The bytes of samples in each chunk of a new series.");
  add("timeseries.encoding", "ts-encoding", one_of(timeseries::kEncodingNames), "compressed",
      limits.series_is_uncompressed,
      "The form of a new series in RDB files. In memory, samples are always compressed.");
  add("bloom.error_rate", "bf-error-rate", {.kind = ConfigKind::kFraction, .max = 1}, "0.01",
      limits.bloom_error_bits, "The error rate of a new filter. Above 0.25, it counts as that.");
  add("bloom.initial_size", "bf-initial-size", integer(1, int64_t{1} << 30), "100",
      limits.bloom_capacity, "The capacity of a new filter.");
  add("bloom.expansion_factor", "bf-expansion-factor", integer(0, 32768), "2",
      limits.bloom_expansion,
      "By this factor each layer of a filter exceeds the last. 0: it has only one.");
  add("cuckoo.initial_size", "cf-initial-size", integer(2, int64_t{1} << 30), "1024",
      limits.cuckoo_capacity,
      "The capacity of a new cuckoo filter. At least twice the bucket size.");
  add("cuckoo.bucket_size", "cf-bucket-size", integer(1, cuckoo::kBucketSizeMax), "2",
      limits.cuckoo_bucket_size, "The fingerprints in each bucket of a new cuckoo filter.");
  add("cuckoo.max_iterations", "cf-max-iterations", integer(1, cuckoo::kIterationsMax), "20",
      limits.cuckoo_iterations, "A new cuckoo filter grows if moving so many items makes no room.");
  add("cuckoo.expansion_factor", "cf-expansion-factor", integer(0, cuckoo::kExpansionMax), "1",
      limits.cuckoo_expansion,
      "By this factor each layer of a new cuckoo filter exceeds the last. 0: it has only one.");
  add("cuckoo.max_expansions", "cf-max-expansions", integer(1, cuckoo::kLayersMax), "32",
      limits.cuckoo_layers, "A cuckoo filter with so many layers refuses additions.");
}

}  // namespace dyno
