// SPDX-License-Identifier: Apache-2.0
#include "engine/types/timeseries/replies.h"

#include <charconv>

#include "engine/execution/command.h"
#include "engine/types/timeseries/entry_form.h"
#include "protocol/number.h"

namespace dyno::timeseries {
namespace {

// As Redis writes a sample in RESP2: the fewest digits, with an exponent below 1 and from 10^16 on.
std::string value_text(double value) {
  if (std::isnan(value)) return "NaN";
  if (std::isinf(value)) return value > 0 ? "inf" : "-inf";
  char text[32];
  const bool is_plain = value == 0 || (std::fabs(value) >= 1 && std::fabs(value) < 1e16);
  const auto format = is_plain ? std::chars_format::fixed : std::chars_format::scientific;
  const std::string_view all(text, std::to_chars(text, std::end(text), value, format).ptr);
  if (is_plain) return std::string(all);
  const size_t e = all.find('e');
  return std::string(all.substr(0, e)) + (all[e + 1] == '-' ? "E-" : "E") +
         std::string(all.substr(all[e + 2] == '0' ? e + 3 : e + 2));
}

void reply_field(Reply& reply, std::string_view name, int64_t number) {
  reply.simple(name);
  reply.integer(number);
}

void reply_rules(Reply& reply, const std::vector<Rule>& rules) {
  const bool is_map = reply.version() == 3;
  is_map ? reply.map(rules.size()) : reply.array(rules.size());
  for (const Rule& rule : rules) {
    if (!is_map) reply.array(4);
    reply.bulk(rule.destination);
    if (is_map) reply.array(3);
    reply.integer(rule.buckets.duration);
    reply.simple(to_upper(name_of(rule.aggregator)));
    reply.integer(rule.buckets.alignment);
  }
}

void reply_chunks(Reply& reply, const Samples& samples) {
  const Chunk none{.times = {-1, -1}};
  reply.array(std::max<size_t>(samples.chunk_count(), 1));
  for (size_t i = 0; i < std::max<size_t>(samples.chunk_count(), 1); ++i) {
    const Chunk& chunk = samples.empty() ? none : samples.chunk(i);
    reply.map(5);
    reply_field(reply, "startTimestamp", chunk.times.first);
    reply_field(reply, "endTimestamp", chunk.times.last);
    reply_field(reply, "samples", chunk.count);
    reply_field(reply, "size", std::ssize(chunk.bytes));
    reply.simple("bytesPerSample");
    reply.number(static_cast<double>(chunk.bytes.size()) / std::max(chunk.count, 1U));
  }
}

}  // namespace

bool refuses(Context& context, Error error) {
  if (!error.empty()) context.error(error_text(error, context.spec->name));
  return !error.empty();
}

Series* existing_series(Key& key) {
  if (key.is(kTimeSeries)) return &series_in(key.entry());
  key.context().error(key.exists() ? kOtherType : kNoSeries);
  return nullptr;
}

void reply_value(Reply& reply, double value) {
  reply.version() == 3 ? reply.number(value) : reply.simple(value_text(value));
}

void reply_row(Reply& reply, const Rows& rows, size_t index) {
  const std::span<const double> values = rows.row(index);
  reply.array(1 + values.size());
  reply.integer(rows.times[index]);
  for (const double value : values) reply_value(reply, value);
}

void reply_rows(Reply& reply, const Rows& rows) {
  reply.array(rows.size());
  for (size_t i = 0; i < rows.size(); ++i) reply_row(reply, rows, i);
}

void reply_last(Reply& reply, const Rows& rows) {
  rows.size() == 0 ? reply.array(0) : reply_row(reply, rows, 0);
}

void reply_labels(Reply& reply, std::span<const Label> labels) {
  reply.version() == 3 ? reply.map(labels.size()) : reply.array(labels.size());
  for (const auto& [name, value] : labels) {
    if (reply.version() != 3) reply.array(2);
    reply.bulk(name);
    value.empty() ? reply.null() : reply.bulk(value);
  }
}

void reply_info(Key& key, const Links& links, bool is_debug) {
  Reply& reply = key.context().reply;
  const Series& series = series_in(key.entry());
  const Samples& samples = series.samples;
  const Settings& settings = series.settings();
  const Rows first = run_query(series, {.count = 1}, std::nullopt, 1).value();
  reply.map(is_debug ? 16 : 14);
  reply_field(reply, "totalSamples", static_cast<int64_t>(samples.count(series.retained())));
  reply_field(reply, "memoryUsage", static_cast<int64_t>(kValueOps.memory_bytes(key.entry(), 0)));
  reply_field(reply, "firstTimestamp", samples.empty() ? 0 : first.times.front());
  reply_field(reply, "lastTimestamp", samples.empty() ? 0 : samples.last().time);
  reply_field(reply, "retentionTime", settings.retention_ms);
  reply_field(reply, "chunkCount",
              std::max<int64_t>(static_cast<int64_t>(samples.chunk_count()), 1));
  reply_field(reply, "chunkSize", settings.chunk_bytes);
  reply.simple("chunkType");
  reply.simple(kEncodingNames[settings.is_uncompressed ? 1 : 0]);
  reply.simple("duplicatePolicy");
  reply.simple(kPolicyNames[static_cast<size_t>(settings.policy)]);
  reply.simple("labels");
  reply_labels(reply, labels_in(series.labels()));
  reply.simple("sourceKey");
  links.has_source ? reply.bulk(links.source) : reply.null();
  reply.simple("rules");
  reply_rules(reply, links.rules);
  reply_field(reply, "ignoreMaxTimeDiff", settings.ignore_ms);
  reply.simple("ignoreMaxValDiff");
  reply.number(settings.ignore_value);
  if (!is_debug) return;
  reply.simple("keySelfName");
  reply.bulk(key.name());
  reply.simple("Chunks");
  reply_chunks(reply, samples);
}

}  // namespace dyno::timeseries
