// SPDX-License-Identifier: Apache-2.0
//
// The commands that create and change a series.
#include "engine/types/timeseries/commands.h"
#include "engine/types/timeseries/replies.h"
#include "engine/types/timeseries/series_writer.h"
#include "protocol/check.h"
#include "protocol/peer_codec.h"

namespace dyno::timeseries {
namespace {

constexpr Error kNotASeries = "ERR TSDB: the key is not a TSDB key";
constexpr KeyEvent kAddEvent{"ts.add", kModuleEvent};

// Null after an error.
std::unique_ptr<Series> series_of_options(Context& c, Args options) {
  Settings settings = default_settings(c.limits);
  std::optional<std::string> labels;
  if (refuses(c, read_creation(options, &settings, &labels))) return nullptr;
  auto series = std::make_unique<Series>();
  DYNO_CHECK(series->set_section(Section::kSettings, body_of(settings)) &&
             series->set_section(Section::kLabels, labels.value_or("")));
  return series;
}

bool create_with(Key& key, Args options) {
  std::unique_ptr<Series> series = series_of_options(key.context(), options);
  if (series == nullptr || !may_create(key.context(), kTimeSeries)) return false;
  create_series(key, std::move(series));
  return true;
}

void ts_create(Context& c) {
  Key key(c, c.args[1], Key::Use::kWrite);
  if (key.exists()) {
    if (series_of_options(c, c.args.subspan(2))) c.error("ERR TSDB: key already exists");
  } else if (create_with(key, c.args.subspan(2))) {
    key.changed({"ts.create", kModuleEvent});
    c.reply.ok();
  }
}

void ts_alter(Context& c) {
  Key key(c, c.args[1], Key::Use::kWrite);
  Settings settings = key.is(kTimeSeries) ? series_in(key.entry()).settings() : Settings();
  std::optional<std::string> labels;
  if (refuses(c, read_creation(c.args.subspan(2), &settings, &labels))) return;
  const Series* series = existing_series(key);
  if (series == nullptr) return;
  settings.is_uncompressed = series->settings().is_uncompressed;
  if (const std::string bytes = body_of(settings); bytes != series->section(Section::kSettings)) {
    put_section(key, Section::kSettings, bytes);
  }
  if (labels) put_section(key, Section::kLabels, *labels);
  SeriesWriter(key).trim();
  key.changed({"ts.alter", kModuleEvent});
  c.reply.ok();
}

// "time value"
Error read_sample(const Context& c, Args words, Sample* sample) {
  const std::optional<double> value = parse_value(words[1]);
  if (!value) return "ERR TSDB: invalid value";
  sample->value = *value;
  return read_sample_time(words[0], c.now_ms, &sample->time);
}

// Answers, unless it returns an error or the command begins anew.
Error add_sample(Key& key, Sample sample, Policy policy, const KeyEvent& event) {
  SeriesWriter writer(key);
  if (writer.may_take_steps(sample.time) && !Steps(key.context()).are_possible()) return {};
  if (const Error error = writer.add(&sample, policy); !error.empty()) return error;
  writer.finish(event);
  key.context().reply.integer(sample.time);
  return {};
}

void ts_add(Context& c) {
  Sample sample{0, 0};
  if (refuses(c, read_sample(c, c.args.subspan(2), &sample))) return;
  const Args options = c.args.subspan(4);
  Key key(c, c.args[1], Key::Use::kWrite);
  Policy policy = Policy::kBlock;
  if (!key.exists()) {
    if (!create_with(key, options)) return;
  } else if (key.is(kTimeSeries)) {
    policy = series_in(key.entry()).settings().policy;
    if (!options.empty() && refuses(c, read_policy(options, "ON_DUPLICATE", &policy))) return;
  } else {
    return c.error(kNotASeries);
  }
  refuses(c, add_sample(key, sample, policy, kAddEvent));
}

void ts_madd(Context& c) {
  if ((c.args.size() - 1) % 3 != 0) return void(refuses(c, kWrongArity));
  // It cannot begin anew after its first sample.
  if (c.args.size() > 4 && !Steps(c).are_possible()) return;
  const size_t begun = c.reply.begin();
  c.reply.array(c.args.size() / 3);
  for (Args words = c.args.subspan(1); !words.empty(); words = words.subspan(3)) {
    Sample sample{0, 0};
    Key key(c, words[0], Key::Use::kWrite);
    Error error = read_sample(c, words.subspan(1), &sample);
    if (error.empty() && !key.is(kTimeSeries)) error = kNotASeries;
    if (error.empty()) {
      error = add_sample(key, sample, series_in(key.entry()).settings().policy, kAddEvent);
    }
    if (!error.empty()) c.reply.error(error);
  }
  if (c.begins_anew) c.reply.rewind(begun);
}

void increment(Context& c, double sign, const KeyEvent& event) {
  Key key(c, c.args[1], Key::Use::kWrite);
  if (key.exists() && !key.is(kTimeSeries)) return c.error(kOtherType);
  const std::optional<double> amount = parse_value(c.args[2]);
  if (!amount || std::isnan(*amount)) return c.error("ERR TSDB: invalid increase/decrease value");
  const Args options = c.args.subspan(3);
  Time time = c.now_ms;
  if (const std::optional<Args> words = words_after(options, "TIMESTAMP")) {
    if (refuses(c, read_sample_time(words->empty() ? "" : words->front(), c.now_ms, &time))) return;
  }
  if (!key.exists() && !create_with(key, options)) return;
  const Samples& samples = series_in(key.entry()).samples;
  const Sample last = samples.empty() ? Sample{0, 0} : samples.last();
  if (time < last.time) {
    return c.error(
        "TSDB: timestamp must be equal to or higher than the maximum existing timestamp");
  }
  if (std::isnan(last.value)) return c.error("ERR TSDB: cannot increment/decrement NaN value");
  refuses(c, add_sample(key, {time, last.value + sign * *amount}, Policy::kLast, event));
}

void ts_incrby(Context& c) {
  increment(c, 1, {"ts.incrby", kGenericEvent});
}

void ts_decrby(Context& c) {
  increment(c, -1, {"ts.decrby", kGenericEvent});
}

void ts_del(Context& c) {
  TimeRange range;
  if (refuses(c, read_times(c.args.subspan(2), &range)) || !Steps(c).are_possible()) return;
  Key key(c, c.args[1], Key::Use::kWrite);
  if (existing_series(key) == nullptr) return;
  SeriesWriter writer(key);
  uint64_t count = 0;
  if (refuses(c, writer.erase(range, &count))) return;
  writer.finish({"ts.del", kModuleEvent});
  c.reply.integer(static_cast<int64_t>(count));
}

constexpr uint32_t kAdds = kWrite | kDenyOom;
constexpr std::string_view kPerSample = "O(1) at the end of the series, else O(N) for a chunk of N";

#define DYNO_SERIES_OPTIONS                                                                     \
  "[RETENTION retention-period] [ENCODING <COMPRESSED | UNCOMPRESSED>] [CHUNK_SIZE size] "      \
  "[DUPLICATE_POLICY policy] [IGNORE max-time-diff max-value-diff] [LABELS label value [label " \
  "value ...]]"

// clang-format off
const CommandSpec kWriteRows[] = {
    {"TS.CREATE", -2, kAdds | kFast, kFirstKey, kGroup, kSince, "O(1)",
     "Creates an empty time series.", "key " DYNO_SERIES_OPTIONS, ts_create},
    {"TS.ALTER", -2, kAdds, kFirstKey, kGroup, kSince, "O(N) for N labels",
     "Changes the settings or the labels of a time series.",
     "key [RETENTION retention-period] [CHUNK_SIZE size] [DUPLICATE_POLICY policy] "
     "[IGNORE max-time-diff max-value-diff] [LABELS label value [label value ...]]", ts_alter},
    {"TS.ADD", -4, kAdds, kFirstKey, kGroup, kSince, kPerSample,
     "Adds a sample to a time series, which it creates if need be.",
     "key timestamp value [ON_DUPLICATE policy] " DYNO_SERIES_OPTIONS, ts_add},
    {"TS.MADD", -4, kAdds, {1, -1, 3}, kGroup, kSince, "As TS.ADD, for each sample",
     "Adds samples to existing time series.", "key timestamp value [key timestamp value ...]",
     ts_madd},
    {"TS.INCRBY", -3, kAdds, kFirstKey, kGroup, kSince, "O(1)",
     "Adds a sample that exceeds the last one of a time series by a number.",
     "key addend [TIMESTAMP timestamp] " DYNO_SERIES_OPTIONS, ts_incrby},
    {"TS.DECRBY", -3, kAdds, kFirstKey, kGroup, kSince, "O(1)",
     "Adds a sample that falls short of the last one of a time series by a number.",
     "key subtrahend [TIMESTAMP timestamp] " DYNO_SERIES_OPTIONS, ts_decrby},
    {"TS.DEL", 4, kWrite, kFirstKey, kGroup, kSince, "O(N) for N samples in the range",
     "Removes the samples of a range of time.", "key from-timestamp to-timestamp", ts_del},
};
// clang-format on
#undef DYNO_SERIES_OPTIONS

}  // namespace

const std::span<const CommandSpec> kWriteCommands = kWriteRows;

}  // namespace dyno::timeseries
