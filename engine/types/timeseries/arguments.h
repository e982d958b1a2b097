// SPDX-License-Identifier: Apache-2.0
//
// Reads the arguments of the commands. Each function returns Redis' error, or nothing. As in Redis,
// a word that is no option is passed over.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/execution/session.h"
#include "engine/types/timeseries/query.h"

namespace dyno::timeseries {

using Error = std::string_view;

// Stands for the error of a wrong number of arguments, which names the command.
inline constexpr Error kWrongArity = "ERR wrong number of arguments";
[[nodiscard]] std::string error_text(Error error, std::string_view command);

// The words behind the first that is this keyword; nothing if none is.
[[nodiscard]] std::optional<Args> words_after(Args words, std::string_view keyword);
[[nodiscard]] std::optional<Time> parse_time(std::string_view text);
// A finite number, or NaN.
[[nodiscard]] std::optional<double> parse_value(std::string_view text);
// Of a new sample, which may be "*".
[[nodiscard]] Error read_sample_time(std::string_view text, Time now, Time* time);
[[nodiscard]] Error read_policy(Args options, std::string_view keyword, Policy* policy);

// The options of TS.CREATE. They change `settings`, and set `labels` if they have any. Options are
// also found behind LABELS, where clients put some.
[[nodiscard]] Error read_creation(Args options, Settings* settings,
                                  std::optional<std::string>* labels);
[[nodiscard]] Settings default_settings(const Limits& limits);

// "from to"
[[nodiscard]] Error read_times(Args words, TimeRange* times);
// "from to [option ...]"
[[nodiscard]] Error read_query(Args words, Query* query);
// "AGGREGATION aggregator duration [alignment]"
[[nodiscard]] Error read_rule(Args words, Rule* rule);

// Reads "from to" and the options of a Query, between those of others.
class QueryReader {
 public:
  explicit QueryReader(Query* query) : query_(*query) {}

  [[nodiscard]] static bool is_option(std::string_view word);
  // Each takes from the front of `words`; the second at least one.
  [[nodiscard]] Error take_times(Args* words);
  [[nodiscard]] Error take_option(Args* words);
  [[nodiscard]] Error finish();

 private:
  [[nodiscard]] Error take_count(Args* words);
  [[nodiscard]] Error take_only_times(Args* words);
  [[nodiscard]] Error take_only_values(Args* words);
  [[nodiscard]] Error take_bucket_time(Args* words);

  Query& query_;
  bool has_start_ = false;
  bool has_end_ = false;
  std::optional<std::string_view> alignment_;
};

// TS.READ key time [BLOCK milliseconds min_count] [MAX_COUNT max_count]
struct TailRead {
  // REQUIRES: there are at least three.
  [[nodiscard]] Error read(Args args);
  // "+" and "$" mean another time with each sample, so they are resolved once.
  [[nodiscard]] bool is_resolved() const { return cursor != "+" && cursor != "$"; }
  void resolve(std::optional<Time> last);
  // REQUIRES: is_resolved().
  [[nodiscard]] Query query() const;
  // The command, with another timeout or without BLOCK.
  [[nodiscard]] std::vector<std::string> words(std::optional<int64_t> timeout_ms) const;

  std::string key;
  std::string cursor;
  std::optional<int64_t> block_ms;
  int64_t min_count = 1;
  int64_t max_count = INT64_MAX;
};

}  // namespace dyno::timeseries
