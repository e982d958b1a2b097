// SPDX-License-Identifier: Apache-2.0
//
// The commands that read series by their keys.
#include "engine/execution/blocking.h"
#include "engine/types/timeseries/commands.h"
#include "engine/types/timeseries/replies.h"
#include "engine/types/timeseries/steps.h"
#include "protocol/peer_codec.h"
#include "protocol/words.h"

namespace dyno::timeseries {
namespace {

bool has_latest(Args args) {
  return words_after(args.subspan(2), "LATEST").has_value();
}

// Nothing after an error.
std::optional<Rows> rows_here(Context& c, const Series& series, const Query& query) {
  std::optional<Rows> rows = run_query(series, query, std::nullopt, values_max_of(c.limits));
  if (!rows) c.error(kTooManyValues);
  return rows;
}

void ts_get(Context& c) {
  if (c.args.size() > 3) return void(refuses(c, kWrongArity));
  if (has_latest(c.args)) {
    Steps steps(c);
    if (!steps.are_possible()) return;
    Query query = Query::of_last();
    query.wants_latest = true;
    const auto rows = steps.rows_of(c.args[1], Words{"-", "+", "COUNT", "1"}, query);
    return rows ? reply_last(c.reply, *rows) : void();
  }
  Key key(c, c.args[1], Key::Use::kRead);
  const Series* series = existing_series(key);
  if (series == nullptr) return;
  if (c.args.size() == 3) return c.error("ERR TSDB: wrong 3rd argument");
  if (series->samples.empty()) return c.reply.array(0);
  c.reply.array(2);
  c.reply.integer(series->samples.last().time);
  reply_value(c.reply, series->samples.last().value);
}

template <bool kIsReverse>
void ts_range(Context& c) {
  Query query{.is_reverse = kIsReverse};
  const Error error = read_query(c.args.subspan(2), &query);
  std::optional<Rows> rows;
  if (has_latest(c.args)) {
    Steps steps(c);
    if (refuses(c, error) || !steps.are_possible()) return;
    rows = steps.rows_of(c.args[1], c.args.subspan(2), query);
  } else {
    Key key(c, c.args[1], Key::Use::kRead);
    const Series* series = existing_series(key);
    if (series != nullptr && !refuses(c, error)) rows = rows_here(c, *series, query);
  }
  if (rows) reply_rows(c.reply, *rows);
}

// The words of the query for each key of TS.NRANGE, whose AGGREGATION has a word for each.
Error split_by_key(Args words, size_t keys, std::vector<Words>* each) {
  const Args rest = words_after(words, "AGGREGATION").value_or(Args());
  const Args head = words.first(words.size() - rest.size());
  const auto is_number = [](std::string_view word) { return parse_int64(word).has_value(); };
  const auto named = static_cast<size_t>(std::ranges::find_if(rest, is_number) - rest.begin());
  if (!rest.empty() && named != keys) {
    return "ERR TSDB: the number of AGGREGATION arguments must be equal to numkeys";
  }
  for (size_t i = 0; i < keys; ++i) {
    Words& one = each->emplace_back(head.begin(), head.end());
    if (!rest.empty()) one.push_back(rest[i]);
    one.insert(one.end(), rest.begin() + static_cast<ptrdiff_t>(named), rest.end());
  }
  return {};
}

struct Column {
  Query query;
  Rows rows = {};
  size_t next = 0;
};

// A row for each time that any column has, with NaN for the others.
void reply_joined(Context& c, std::vector<Column>& columns) {
  const Query& query = columns.front().query;
  size_t width = 0;
  for (const Column& column : columns) width += column.query.width();
  const size_t begun = c.reply.begin();
  size_t count = 0;
  for (; count < query.count; ++count) {
    std::optional<Time> time;
    for (const Column& column : columns) {
      if (column.next == column.rows.size()) continue;
      const Time own = column.rows.times[column.next];
      if (!time || (query.is_reverse ? own > *time : own < *time)) time = own;
    }
    if (!time) break;
    if (count * width > values_max_of(c.limits)) {
      c.reply.rewind(begun);
      return c.error(kTooManyValues);
    }
    c.reply.array(2);
    c.reply.integer(*time);
    c.reply.array(width);
    for (Column& column : columns) {
      const bool has = column.next < column.rows.size() && column.rows.times[column.next] == *time;
      for (size_t i = 0; i < column.query.width(); ++i) {
        reply_value(c.reply, has ? column.rows.row(column.next)[i] : NAN);
      }
      column.next += has ? 1 : 0;
    }
  }
  c.reply.finish_array(begun, count);
}

template <bool kIsReverse>
void ts_nrange(Context& c) {
  const auto keys = static_cast<size_t>(parse_time(c.args[1]).value_or(0));
  if (keys == 0) return c.error("ERR TSDB: numkeys must be a positive integer");
  if (keys > c.args.size() - 4) return void(refuses(c, kWrongArity));
  std::vector<Words> words;
  if (refuses(c, split_by_key(c.args.subspan(2 + keys), keys, &words))) return;
  std::vector<Column> columns(keys, {{.is_reverse = kIsReverse}});
  for (size_t i = 0; i < keys; ++i) {
    if (refuses(c, read_query(words[i], &columns[i].query))) return;
  }
  Steps steps(c);
  uint64_t values = 0;
  for (size_t i = 0; i < keys; ++i) {
    std::optional<Rows> rows = steps.rows_of(c.args[2 + i], words[i], columns[i].query);
    if (!rows) return;
    values += rows->values.size();
    if (values > values_max_of(c.limits)) return c.error(kTooManyValues);
    columns[i].rows = std::move(*rows);
  }
  reply_joined(c, columns);
}

void ts_info(Context& c) {
  if (c.args.size() > 3) return void(refuses(c, kWrongArity));
  Steps steps(c);
  if (!steps.are_possible()) return;
  std::optional<LinkState> state = steps.held_links_of(c.args[1]);
  if (!state) return;
  const bool is_debug = c.args.size() == 3 && is_word(c.args[2], "DEBUG");
  c.reply.raw(
      steps.run({"TS._ASK", c.args[1], "INFO", body_of(state->links), is_debug ? "DEBUG" : ""}));
}

// --- TS.READ ------------------------------------------------------------------------------------

TailRead tail_read_of(Args args) {
  TailRead read;
  (void)read.read(args);
  return read;
}

bool has_enough(const Series& series, const TailRead& read) {
  const TimeRange times = read.query().times.within(series.retained());
  return std::cmp_greater_equal(series.samples.count(times), read.min_count);
}

void answer_tail(Key& key, const TailRead& read) {
  Context& c = key.context();
  if (!key.exists()) return c.reply.array(0);
  if (!key.allows(kTimeSeries)) return;
  const std::optional<Rows> rows = rows_here(c, series_in(key.entry()), read.query());
  if (rows) reply_rows(c.reply, *rows);
}

void await_samples(Context& c, const TailRead& read) {
  constexpr int64_t kEndlessMs = int64_t{1} << 42;
  const int64_t timeout_ms = read.block_ms >= kEndlessMs ? 0 : read.block_ms.value_or(0);
  const std::vector<std::string> words = read.words(timeout_ms);
  const Words args(words.begin(), words.end());
  // When the time is up, the command runs again without BLOCK. For a slice of a ring's wait, the
  // client's node sees to that.
  const bool is_slice = c.session.is_forwarded;
  block(c, {.keys = c.args.subspan(1, 1),
            .type = kTimeSeries,
            .timeout_s = is_slice ? static_cast<double>(timeout_ms) / 1000 : 0,
            .serve =
                [](Context& served, Args) {
                  Key key(served, served.args[1], Key::Use::kRead);
                  answer_tail(key, tail_read_of(served.args));
                },
            .is_ready =
                [](const Waiter& waiter, std::string_view, const Entry* entry) {
                  if (entry == nullptr || entry->type() != kTimeSeries) return true;
                  return entry->encoding() != Encoding::kCold &&
                         has_enough(series_in(entry), tail_read_of(waiter.args));
                },
            .args = args,
            .retry_after_ms = is_slice ? 0 : timeout_ms});
}

void ts_read(Context& c) {
  TailRead read;
  if (refuses(c, read.read(c.args))) return;
  Key key(c, c.args[1], Key::Use::kRead);
  if (!key.allows(kTimeSeries)) return;
  const Series* series = key.exists() ? &series_in(key.entry()) : nullptr;
  const bool has_any = series != nullptr && !series->samples.empty();
  read.resolve(has_any ? std::optional(series->samples.last().time) : std::nullopt);
  if (!read.block_ms || (has_any && has_enough(*series, read))) return answer_tail(key, read);
  if (!c.in_exec) return await_samples(c, read);
  c.error(
      "TSDB: blocking TS.READ (with BLOCK) is not allowed inside MULTI, EVAL, or a deny-blocking "
      "context");
}

constexpr std::string_view kPerRange = "O(N) for N samples in the range";
constexpr std::string_view kRangeSyntax =
    "key from-timestamp to-timestamp [LATEST] [FILTER_BY_TS timestamp [timestamp ...]] "
    "[FILTER_BY_VALUE min max] [COUNT count] [ALIGN align] [AGGREGATION aggregators "
    "bucket-duration [BUCKETTIMESTAMP bucket-timestamp] [EMPTY]]";
constexpr std::string_view kJoinSyntax =
    "numkeys key [key ...] from-timestamp to-timestamp [LATEST] [FILTER_BY_TS timestamp "
    "[timestamp ...]] [FILTER_BY_VALUE min max] [COUNT count] [ALIGN align] [AGGREGATION "
    "aggregators [aggregators ...] bucket-duration [BUCKETTIMESTAMP bucket-timestamp] [EMPTY]]";

// clang-format off
const CommandSpec kReadRows[] = {
    following({"TS.GET", -2, kReadonly | kFast, kFirstKey, kGroup, kSince, "O(1)",
     "Returns the last sample of a time series.", "key [LATEST]", ts_get}, has_latest),
    following({"TS.RANGE", -4, kReadonly, kFirstKey, kGroup, kSince, kPerRange,
     "Returns or aggregates the samples of a range of time.", kRangeSyntax, ts_range<false>},
     has_latest),
    following({"TS.REVRANGE", -4, kReadonly, kFirstKey, kGroup, kSince, kPerRange,
     "As TS.RANGE, from the latest sample on.", kRangeSyntax, ts_range<true>}, has_latest),
    following({"TS.NRANGE", -5, kReadonly | kMovableKeys, {}, kGroup, "8.10.0", kPerRange,
     "As TS.RANGE for several series, with a row for each time.", kJoinSyntax, ts_nrange<false>,
     keys_counted_at<1>}, has_latest),
    following({"TS.NREVRANGE", -5, kReadonly | kMovableKeys, {}, kGroup, "8.10.0", kPerRange,
     "As TS.NRANGE, from the latest time on.", kJoinSyntax, ts_nrange<true>, keys_counted_at<1>},
     has_latest),
    following({"TS.INFO", -2, kReadonly, kFirstKey, kGroup, kSince, "O(N) for N chunks",
     "Returns the settings, labels, rules and figures of a time series.", "key [DEBUG]", ts_info},
     always),
    {"TS.READ", -3, kReadonly | kBlocking, kFirstKey, kGroup, "8.10.0", kPerRange,
     "Returns the samples from a time on, and may wait for them.",
     "key timestamp [BLOCK milliseconds min-count] [MAX_COUNT max-count]", ts_read},
};
// clang-format on

}  // namespace

const std::span<const CommandSpec> kReadCommands = kReadRows;

}  // namespace dyno::timeseries
