// SPDX-License-Identifier: Apache-2.0
//
// SLOWLOG, COMMANDLOG and LATENCY: which commands took long, and how long all of them take.
#include <algorithm>
#include <cmath>

#include "engine/execution/subcommands.h"
#include "protocol/number.h"
#include "protocol/words.h"
#include "src/commands/families.h"
#include "src/stats/command_stats.h"
#include "src/stats/latency_events.h"
#include "src/stats/slow_log.h"

namespace dyno {
namespace {

// The log that the subcommand is about; null after an error reply.
SlowLog* chosen_log(Context& c) {
  const auto& parts = parts_of<SlowLogFamily>(c);
  const std::string_view type = c.args.back();
  if (c.spec->name.starts_with("SLOWLOG") || is_word(type, "SLOW")) return &parts.slow_log;
  if (is_word(type, "LARGE-REQUEST")) return &parts.large.requests;
  if (is_word(type, "LARGE-REPLY")) return &parts.large.replies;
  c.error("ERR type should be one of the following: slow, large-request, large-reply");
  return nullptr;
}

void slowlog_get(Context& c) {
  constexpr int64_t kCountDefault = 10;
  if (c.args.size() > 3 && c.spec->name == "SLOWLOG|GET") return c.error(wrong_subcommand(c.args));
  const int64_t count = c.args.size() == 2 ? kCountDefault : parse_int64(c.args[2]).value_or(-2);
  if (count < -1) return c.error("ERR count should be greater than or equal to -1");
  const SlowLog* log = chosen_log(c);
  if (log == nullptr) return;
  auto items = log->newest(count);
  c.reply.array(items.size());
  for (const SlowLog::Item& item : items) {
    c.reply.array(6);
    c.reply.integer(item.id);
    c.reply.integer(item.unix_s);
    c.reply.integer(item.duration_us);
    c.reply.array(item.args.size());
    for (const std::string& arg : item.args) c.reply.bulk(arg);
    c.reply.bulk(item.address);
    c.reply.bulk(item.name);
  }
}

void slowlog_len(Context& c) {
  if (const SlowLog* log = chosen_log(c)) c.reply.integer(static_cast<int64_t>(log->size()));
}

void slowlog_reset(Context& c) {
  SlowLog* log = chosen_log(c);
  if (log == nullptr) return;
  log->reset();
  const auto& parts = parts_of<SlowLogFamily>(c);
  if (log == &parts.slow_log) parts.slow_runs.reset();
  c.reply.ok();
}

void latency_latest(Context& c) {
  auto events = parts_of<LatencyFamily>(c).latency_events.all();
  c.reply.array(events.size());
  for (const auto& event : events) {
    c.reply.array(4);
    c.reply.bulk(event.name);
    c.reply.integer(event.samples.back().unix_s);
    c.reply.integer(event.samples.back().ms);
    c.reply.integer(event.max_ms);
  }
}

void latency_history(Context& c) {
  auto events = parts_of<LatencyFamily>(c).latency_events.all();
  for (const auto& event : events) {
    if (event.name != c.args[2]) continue;
    c.reply.array(event.samples.size());
    for (const auto& sample : event.samples) {
      c.reply.array(2);
      c.reply.integer(sample.unix_s);
      c.reply.integer(sample.ms);
    }
    return;
  }
  c.reply.array(0);
}

void latency_reset(Context& c) {
  std::vector<std::string> names(c.args.begin() + 2, c.args.end());
  c.reply.integer(static_cast<int64_t>(parts_of<LatencyFamily>(c).latency_events.reset(names)));
}

void latency_graph(Context& c) {
  constexpr int64_t kRows = 4;
  auto events = parts_of<LatencyFamily>(c).latency_events.all();
  auto event = std::find_if(events.begin(), events.end(),
                            [&](const auto& e) { return e.name == c.args[2]; });
  if (event == events.end()) {
    return c.error("ERR No samples available for event '" + std::string(c.args[2].substr(0, 128)) +
                   "'");
  }
  int64_t low = event->max_ms;
  int64_t high = 0;
  for (const auto& sample : event->samples) {
    low = std::min(low, sample.ms);
    high = std::max(high, sample.ms);
  }
  std::string text = event->name + " - high " + std::to_string(high) + " ms, low " +
                     std::to_string(low) + " ms (all time high " + std::to_string(event->max_ms) +
                     " ms)\n";
  for (int64_t row = kRows; row >= 1; --row) {
    for (const auto& sample : event->samples) {
      int64_t height = high == 0 ? 0 : (sample.ms * kRows + high - 1) / high;
      text += height > row ? '|' : height == row ? '#' : ' ';
    }
    text += '\n';
  }
  c.reply.verbatim(text);
}

void latency_doctor(Context& c) {
  const auto& parts = parts_of<LatencyFamily>(c);
  auto events = parts.latency_events.all();
  std::string text;
  if (c.limits.latency_threshold_ms <= 0) {
    text =
        "Latency is not monitored. CONFIG SET latency-monitor-threshold <milliseconds> turns it "
        "on; "
        "LATENCY HISTOGRAM works without.\n";
  } else if (events.empty()) {
    text = "No event passed the threshold of " +
           std::to_string(static_cast<int64_t>(c.limits.latency_threshold_ms)) + " ms.\n";
  }
  for (const auto& event : events) {
    text += event.name + ": " + std::to_string(event.samples.size()) + " spikes, worst " +
            std::to_string(event.max_ms) +
            " ms. SLOWLOG GET names the commands; those that walk a "
            "whole collection or data set are best replaced by their SCAN forms.\n";
  }
  c.reply.verbatim(text);
}

// One command's histogram as Redis shows it: cumulative counts by powers of two of microseconds.
void reply_histogram(Context& c, const CommandSpec& spec, const CommandStats::Sum& sum) {
  c.reply.bulk(to_lower(spec.name));
  c.reply.map(2);
  c.reply.bulk("calls");
  c.reply.integer(sum.calls);
  c.reply.bulk("histogram_usec");
  size_t begun = c.reply.begin();
  size_t pairs = 0;
  int64_t seen = 0;
  int64_t total = 0;
  for (int64_t count : sum.histogram) total += count;
  int bucket = 0;
  for (int64_t us = 1; seen < total; us *= 2) {
    int64_t before = seen;
    while (bucket < LatencyHistogram::kBuckets &&
           LatencyHistogram::upper_ns(bucket) / 1000 < static_cast<uint64_t>(us)) {
      seen += sum.histogram[static_cast<size_t>(bucket++)];
    }
    if (bucket == LatencyHistogram::kBuckets) seen = total;
    if (seen == before) continue;
    c.reply.integer(us);
    c.reply.integer(seen);
    ++pairs;
  }
  c.reply.finish_map(begun, pairs);
}

void latency_histogram(Context& c) {
  const auto& parts = parts_of<LatencyFamily>(c);
  std::vector<const CommandSpec*> specs;
  if (c.args.size() == 2) {
    for (const CommandSpec& spec : c.executor.commands().all()) specs.push_back(&spec);
  }
  for (std::string_view name : c.args.subspan(2)) {
    const CommandSpec* named = c.executor.commands().find_name(name);
    if (named == nullptr) continue;
    if (named->body != nullptr) specs.push_back(named);
    std::string prefix = std::string(named->name) + "|";
    for (const CommandSpec& spec : c.executor.commands().all()) {
      if (spec.name.starts_with(prefix)) specs.push_back(&spec);
    }
  }
  size_t begun = c.reply.begin();
  size_t pairs = 0;
  for (const CommandSpec* spec : specs) {
    CommandStats::Sum sum = parts.stats.sum(*spec, true);
    if (sum.calls == 0) continue;
    reply_histogram(c, *spec, sum);
    ++pairs;
  }
  c.reply.finish_map(begun, pairs);
}

namespace latency_table {

constexpr auto kGroup = CommandGroup::kServer;
constexpr uint32_t kPower = kAdmin | kLoading | kStale | kDangerous;

// clang-format off
const CommandSpec kSlowLogRows[] = {
    {"SLOWLOG", -2, 0, {}, kGroup, "2.2.12", "Depends on the subcommand.",
     "Commands about the slow log.", "", nullptr},
    {"SLOWLOG|GET", -2, kPower, {}, kGroup, "2.2.12", "O(N) with N the entries returned",
     "Returns the newest slow commands.", "[count]", slowlog_get},
    {"SLOWLOG|LEN", 2, kPower, {}, kGroup, "2.2.12", "O(1)", "Counts the entries of the slow log.",
     "", slowlog_len},
    {"SLOWLOG|RESET", 2, kPower, {}, kGroup, "2.2.12", "O(N) with N the entries",
     "Empties the slow log.", "", slowlog_reset},
    {"COMMANDLOG", -2, 0, {}, kGroup, "8.1.0", "Depends on the subcommand.",
     "Commands about the logs of slow and large commands. A command of Valkey.", "", nullptr},
    {"COMMANDLOG|GET", 4, kPower, {}, kGroup, "8.1.0", "O(N) with N the entries returned",
     "Returns the newest entries of a log.", "count <SLOW | LARGE-REQUEST | LARGE-REPLY>",
     slowlog_get},
    {"COMMANDLOG|LEN", 3, kPower, {}, kGroup, "8.1.0", "O(1)", "Counts the entries of a log.",
     "<SLOW | LARGE-REQUEST | LARGE-REPLY>", slowlog_len},
    {"COMMANDLOG|RESET", 3, kPower, {}, kGroup, "8.1.0", "O(N) with N the entries",
     "Empties a log.", "<SLOW | LARGE-REQUEST | LARGE-REPLY>", slowlog_reset},
};
// clang-format on

const CommandSpec kLatencyRows[] = {
    {"LATENCY",
     -2,
     0,
     {},
     kGroup,
     "2.8.13",
     "Depends on the subcommand.",
     "Commands about latency.",
     "",
     nullptr},
    {"LATENCY|LATEST",
     2,
     kPower | kNoScript,
     {},
     kGroup,
     "2.8.13",
     "O(1)",
     "Returns the latest sample of every event.",
     "",
     latency_latest},
    {"LATENCY|HISTORY",
     3,
     kPower | kNoScript,
     {},
     kGroup,
     "2.8.13",
     "O(1)",
     "Returns the samples of an event.",
     "event",
     latency_history},
    {"LATENCY|RESET",
     -2,
     kPower | kNoScript,
     {},
     kGroup,
     "2.8.13",
     "O(1)",
     "Forgets the samples of events.",
     "[event [event ...]]",
     latency_reset},
    {"LATENCY|GRAPH",
     3,
     kPower | kNoScript,
     {},
     kGroup,
     "2.8.13",
     "O(1)",
     "Draws the samples of an event.",
     "event",
     latency_graph},
    {"LATENCY|DOCTOR",
     2,
     kPower | kNoScript,
     {},
     kGroup,
     "2.8.13",
     "O(1)",
     "Says what the samples mean.",
     "",
     latency_doctor},
    {"LATENCY|HISTOGRAM",
     -2,
     kPower | kNoScript,
     {},
     kGroup,
     "7.0.0",
     "O(N) with N the commands that have run",
     "Returns the distribution of commands' latencies.",
     "[command [command ...]]",
     latency_histogram},
};

}  // namespace latency_table
}  // namespace

const std::span<const CommandSpec> kSlowLogCommands{latency_table::kSlowLogRows};
const std::span<const CommandSpec> kLatencyCommands{latency_table::kLatencyRows};

}  // namespace dyno
