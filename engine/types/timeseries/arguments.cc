// SPDX-License-Identifier: Apache-2.0
#include "engine/types/timeseries/arguments.h"

#include "protocol/words.h"

namespace dyno::timeseries {
namespace {

constexpr size_t kAggregatorsMax = 16;
constexpr Error kBadAggregation = "ERR TSDB: Couldn't parse AGGREGATION";

// Empty at the end.
std::string_view take_word(Args* words) {
  if (words->empty()) return {};
  const std::string_view word = words->front();
  *words = words->subspan(1);
  return word;
}

Error read_labels(Args words, std::string* labels) {
  for (; words.size() >= 2; words = words.subspan(2)) {
    if (words[0].empty() || words[1].empty() || words[1].find_first_of("(),") != words[1].npos) {
      return "ERR TSDB: Couldn't parse LABELS";
    }
    append_label(labels, {words[0], words[1]});
  }
  return {};
}

Error read_sizes(Args options, Settings* settings) {
  if (std::optional<Args> words = words_after(options, "RETENTION")) {
    const std::optional<int64_t> ms = parse_int64(take_word(&*words));
    if (!ms) return "ERR TSDB: Couldn't parse RETENTION";
    if (*ms < 0) return "TSDB: Couldn't parse RETENTION";
    settings->retention_ms = *ms;
  }
  if (std::optional<Args> words = words_after(options, "CHUNK_SIZE")) {
    const std::optional<int64_t> bytes = parse_int64(take_word(&*words));
    if (!bytes) return "ERR TSDB: Couldn't parse CHUNK_SIZE";
    if (*bytes < kChunkBytesMin || *bytes > kChunkBytesMax || *bytes % 8 != 0) {
      return "ERR TSDB: CHUNK_SIZE value must be a multiple of 8 in the range [48 .. 1048576]";
    }
    settings->chunk_bytes = static_cast<uint32_t>(*bytes);
  }
  return {};
}

Error read_encoding(Args options, Settings* settings) {
  std::optional<Args> words = words_after(options, "ENCODING");
  if (words && words->empty()) return kWrongArity;
  const Args named = words ? words->first(1) : options;
  if (words_after(named, "COMPRESSED")) {
    settings->is_uncompressed = false;
  } else if (words_after(named, "UNCOMPRESSED")) {
    settings->is_uncompressed = true;
  } else if (words) {
    return "ERR TSDB: unknown ENCODING parameter";
  }
  return {};
}

Error read_ignore(Args options, Settings* settings) {
  std::optional<Args> words = words_after(options, "IGNORE");
  if (!words) return {};
  const std::optional<int64_t> ms = parse_int64(take_word(&*words));
  const std::optional<double> value = parse_double(take_word(&*words));
  if (!ms || !value) return "ERR TSDB: Couldn't parse IGNORE";
  if (*ms < 0 || *value < 0) return "ERR TSDB: IGNORE arguments cannot be negative";
  settings->ignore_ms = *ms;
  settings->ignore_value = *value;
  return {};
}

// "aggregator[,aggregator...] duration"
Error take_aggregation(Args* words, std::vector<Aggregator>* aggregators, Buckets* buckets) {
  std::string_view names = take_word(words);
  const std::optional<int64_t> duration = parse_int64(take_word(words));
  if (!duration) return kBadAggregation;
  aggregators->clear();
  for (size_t comma = 0; comma != names.npos; names.remove_prefix(comma + 1)) {
    comma = names.find(',');
    if (comma == 0 || names.empty()) return "ERR TSDB: Empty aggregation type in list";
    if (aggregators->size() == kAggregatorsMax) return "ERR TSDB: Too many aggregation types";
    const std::optional<Aggregator> next = aggregator_named(names.substr(0, comma));
    if (!next) return "ERR TSDB: Unknown aggregation type";
    aggregators->push_back(*next);
  }
  buckets->duration = *duration;
  return *duration > 0 ? "" : "ERR TSDB: bucketDuration must be greater than zero";
}

}  // namespace

std::string error_text(Error error, std::string_view command) {
  std::string text(error);
  return error == kWrongArity ? text + " for '" + to_lower(command) + "' command" : text;
}

std::optional<Args> words_after(Args words, std::string_view keyword) {
  while (!words.empty()) {
    if (is_word(take_word(&words), keyword)) return words;
  }
  return std::nullopt;
}

std::optional<Time> parse_time(std::string_view text) {
  const std::optional<int64_t> number = parse_int64(text);
  return number && *number >= 0 ? number : std::nullopt;
}

std::optional<double> parse_value(std::string_view text) {
  if (const std::optional<double> value = parse_double(text)) {
    return std::isfinite(*value) ? value : std::nullopt;
  }
  if (text.starts_with('-') || text.starts_with('+')) text.remove_prefix(1);
  return is_word(text, "nan") ? std::optional<double>(NAN) : std::nullopt;
}

Error read_sample_time(std::string_view text, Time now, Time* time) {
  const std::optional<int64_t> number = text == "*" ? now : parse_int64(text);
  if (!number) return "ERR TSDB: invalid timestamp";
  *time = *number;
  return *number >= 0 ? "" : "ERR TSDB: invalid timestamp, must be a nonnegative integer";
}

Error read_policy(Args options, std::string_view keyword, Policy* policy) {
  const std::optional<Args> words = words_after(options, keyword);
  if (!words) return {};
  if (words->empty()) return "ERR TSDB: Couldn't parse DUPLICATE_POLICY";
  for (size_t i = 0; i < std::size(kPolicyNames); ++i) {
    if (!is_word(words->front(), kPolicyNames[i])) continue;
    *policy = static_cast<Policy>(i);
    return {};
  }
  return "ERR TSDB: Unknown DUPLICATE_POLICY";
}

Error read_creation(Args options, Settings* settings, std::optional<std::string>* labels) {
  Error error;
  if (const std::optional<Args> words = words_after(options, "LABELS")) {
    error = read_labels(*words, &labels->emplace());
  }
  if (error.empty()) error = read_sizes(options, settings);
  if (error.empty()) error = read_encoding(options, settings);
  if (error.empty()) error = read_policy(options, "DUPLICATE_POLICY", &settings->policy);
  return error.empty() ? read_ignore(options, settings) : error;
}

Settings default_settings(const Limits& limits) {
  const ModuleLimits& given = limits.modules;
  return {.retention_ms = given.series_retention_ms,
          .ignore_ms = given.series_ignore_ms,
          .ignore_value = std::bit_cast<double>(static_cast<int64_t>(given.series_ignore_bits)),
          .chunk_bytes = static_cast<uint32_t>(given.series_chunk_bytes / 8 * 8),
          .policy = static_cast<Policy>(static_cast<int64_t>(given.series_duplicate_policy)),
          .is_uncompressed = given.series_is_uncompressed != 0};
}

Error read_times(Args words, TimeRange* times) {
  const std::optional<Time> first = words[0] == "-" ? 0 : parse_time(words[0]);
  const std::optional<Time> last = words[1] == "+" ? kTimeMax : parse_time(words[1]);
  if (!first) return "ERR TSDB: wrong fromTimestamp";
  if (!last) return "ERR TSDB: wrong toTimestamp";
  *times = {*first, *last};
  return {};
}

Error read_query(Args words, Query* query) {
  QueryReader reader(query);
  Error error = reader.take_times(&words);
  while (error.empty() && !words.empty()) error = reader.take_option(&words);
  return error.empty() ? reader.finish() : error;
}

Error read_rule(Args words, Rule* rule) {
  if (words.size() > 4 || !is_word(take_word(&words), "AGGREGATION")) return kWrongArity;
  std::vector<Aggregator> aggregators;
  const Error error = take_aggregation(&words, &aggregators, &rule->buckets);
  if (!error.empty()) return error;
  const std::optional<Time> alignment = words.empty() ? 0 : parse_time(words[0]);
  if (!alignment) return "ERR TSDB: Couldn't parse alignTimestamp";
  rule->aggregator = aggregators.front();
  rule->buckets.alignment = *alignment;
  return aggregators.size() == 1 ? ""
                                 : "ERR TSDB: CREATERULE requires exactly one aggregation type";
}

bool QueryReader::is_option(std::string_view word) {
  static constexpr std::string_view kOptions[] = {"LATEST",          "COUNT", "FILTER_BY_TS",
                                                  "FILTER_BY_VALUE", "ALIGN", "BUCKETTIMESTAMP",
                                                  "AGGREGATION",     "EMPTY"};
  return words_after(kOptions, word).has_value();
}

Error QueryReader::take_times(Args* words) {
  if (words->size() < 2) return kWrongArity;
  const Args times = words->first(2);
  *words = words->subspan(2);
  has_start_ = times[0] != "-";
  has_end_ = times[1] != "+";
  return read_times(times, &query_.times);
}

Error QueryReader::take_option(Args* words) {
  const std::string_view word = take_word(words);
  if (is_word(word, "COUNT")) return take_count(words);
  if (is_word(word, "FILTER_BY_TS")) return take_only_times(words);
  if (is_word(word, "FILTER_BY_VALUE")) return take_only_values(words);
  if (is_word(word, "BUCKETTIMESTAMP")) return take_bucket_time(words);
  if (is_word(word, "AGGREGATION")) {
    return take_aggregation(words, &query_.aggregators, &query_.buckets);
  }
  if (is_word(word, "ALIGN")) {
    if (words->empty()) return kWrongArity;
    alignment_ = take_word(words);
  } else if (is_word(word, "EMPTY")) {
    query_.reports_empty = true;
    if (query_.aggregators.empty()) {
      return "ERR TSDB: EMPTY flag should be the 3rd or 5th flag after AGGREGATION flag";
    }
  }
  query_.wants_latest |= is_word(word, "LATEST");
  return {};
}

Error QueryReader::take_count(Args* words) {
  if (words->empty()) return "ERR TSDB: COUNT argument is missing";
  const std::optional<int64_t> count = parse_int64(take_word(words));
  if (!count) return "ERR TSDB: Couldn't parse COUNT";
  query_.count = static_cast<uint64_t>(*count);
  return *count > 0 ? "" : "ERR TSDB: Invalid COUNT value";
}

Error QueryReader::take_only_times(Args* words) {
  std::vector<Time>& times = query_.only_times;
  times.clear();
  while (!words->empty() && parse_time(words->front())) {
    times.push_back(parse_time(take_word(words)).value());
  }
  std::ranges::sort(times);
  times.erase(std::unique(times.begin(), times.end()), times.end());
  return times.empty() ? "ERR TSDB: FILTER_BY_TS one or more arguments are missing" : "";
}

Error QueryReader::take_only_values(Args* words) {
  if (words->size() < 2) return "ERR TSDB: FILTER_BY_VALUE one or more arguments are missing";
  const std::optional<double> min = parse_double(take_word(words));
  const std::optional<double> max = parse_double(take_word(words));
  if (!min || !max) return min ? "ERR TSDB: Couldn't parse MAX" : "ERR TSDB: Couldn't parse MIN";
  query_.only_values = {*min, *max};
  return {};
}

Error QueryReader::take_bucket_time(Args* words) {
  static constexpr std::string_view kNames[][3] = {
      {"-", "start", "low"}, {"~", "mid", "~"}, {"+", "end", "high"}};
  if (query_.aggregators.empty()) {
    return "ERR TSDB: BUCKETTIMESTAMP flag should be the 3rd or 4th flag after AGGREGATION flag";
  }
  if (words->empty()) return kWrongArity;
  const std::string_view word = take_word(words);
  for (size_t i = 0; i < std::size(kNames); ++i) {
    if (!words_after(kNames[i], word)) continue;
    query_.bucket_time = static_cast<BucketTime>(i);
    return {};
  }
  return "ERR TSDB: unknown BUCKETTIMESTAMP parameter";
}

Error QueryReader::finish() {
  if (!alignment_) return {};
  const bool is_start = *alignment_ == "-" || is_word(*alignment_, "start");
  const bool is_end = *alignment_ == "+" || is_word(*alignment_, "end");
  const std::optional<Time> time = is_start ? query_.times.first
                                   : is_end ? query_.times.last
                                            : parse_time(*alignment_);
  if (!time) return "ERR TSDB: unknown ALIGN parameter";
  if (query_.aggregators.empty())
    return "ERR TSDB: ALIGN parameter can only be used with AGGREGATION";
  if (is_start && !has_start_) {
    return "ERR TSDB: start alignment can only be used with explicit start timestamp";
  }
  if (is_end && !has_end_) {
    return "ERR TSDB: end alignment can only be used with explicit end timestamp";
  }
  query_.buckets.alignment = *time;
  return {};
}

Error TailRead::read(Args args) {
  key = args[1];
  cursor = args[2] == "-" ? "0" : args[2];
  bool has_max = false;
  for (Args words = args.subspan(3); !words.empty();) {
    const std::string_view word = take_word(&words);
    if (is_word(word, "BLOCK") && !block_ms && words.size() >= 2) {
      block_ms = parse_time(take_word(&words));
      if (!block_ms) return "TSDB: BLOCK milliseconds must be a non-negative integer";
      min_count = parse_int64(take_word(&words)).value_or(0);
      if (min_count <= 0) return "TSDB: BLOCK min_count must be a positive integer";
    } else if (is_word(word, "MAX_COUNT") && !std::exchange(has_max, true) && !words.empty()) {
      max_count = parse_int64(take_word(&words)).value_or(0);
      if (max_count <= 0) return "TSDB: MAX_COUNT must be a positive integer";
    } else {
      return kWrongArity;
    }
  }
  if (min_count > max_count) return "TSDB: BLOCK min_count must be <= MAX_COUNT";
  return !is_resolved() || parse_time(cursor) ? "" : "TSDB: invalid timestamp";
}

void TailRead::resolve(std::optional<Time> last) {
  if (!is_resolved()) cursor = std::to_string(last ? later_by(*last, cursor == "$" ? 1 : 0) : 0);
}

Query TailRead::query() const {
  return {.times = {parse_time(cursor).value()}, .count = static_cast<uint64_t>(max_count)};
}

std::vector<std::string> TailRead::words(std::optional<int64_t> timeout_ms) const {
  std::vector<std::string> all = {"TS.READ", key, cursor, "MAX_COUNT", std::to_string(max_count)};
  if (timeout_ms) {
    all.insert(all.end(), {"BLOCK", std::to_string(*timeout_ms), std::to_string(min_count)});
  }
  return all;
}

}  // namespace dyno::timeseries
