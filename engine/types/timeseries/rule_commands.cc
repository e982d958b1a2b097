// SPDX-License-Identifier: Apache-2.0
//
// The commands of compaction rules, and the steps that they and others are made of (steps.h).
#include "engine/types/timeseries/commands.h"
#include "engine/types/timeseries/replies.h"
#include "engine/types/timeseries/series_writer.h"
#include "protocol/peer_codec.h"

namespace dyno::timeseries {
namespace {

void put_links(Steps& steps, std::string_view key, Links links, std::string_view event) {
  steps.call({"TS._TELL", key, "LINK", section_bytes(std::move(links)), event});
}

void ts_createrule(Context& c) {
  const std::string_view from = c.args[1];
  const std::string_view to = c.args[2];
  Rule rule{std::string(to)};
  if (refuses(c, read_rule(c.args.subspan(3), &rule))) return;
  if (from == to)
    return c.error("ERR TSDB: the source key and destination key should be different");
  Steps steps(c);
  std::optional<LinkState> source = steps.held_links_of(from);
  if (!source) return;
  if (source->links.has_source)
    return c.error("ERR TSDB: the source key already has a source rule");
  const std::optional<LinkState> destination = steps.held_links_of(to);
  if (!destination) return;
  if (!destination->links.rules.empty()) {
    return c.error("ERR TSDB: the destination key already has a dst rule");
  }
  if (destination->links.has_source) {
    return c.error("ERR TSDB: the destination key already has a src rule");
  }
  rule.since = source->next_time;
  source->links.drop_rule(to);
  source->links.rules.push_back(std::move(rule));
  put_links(steps, from, std::move(source->links), "ts.createrule:src");
  put_links(steps, to, {true, std::string(from)}, "ts.createrule:dest");
  if (!steps.have_failed()) c.reply.ok();
}

void ts_deleterule(Context& c) {
  Steps steps(c);
  std::optional<LinkState> source = steps.held_links_of(c.args[1]);
  if (!source) return;
  if (source->links.rule_for(c.args[2]) == nullptr) {
    return c.error("ERR TSDB: compaction rule does not exist");
  }
  source->links.drop_rule(c.args[2]);
  put_links(steps, c.args[1], std::move(source->links), "ts.deleterule:src");
  std::optional<LinkState> destination = steps.links_of(c.args[2], /*may_lack=*/true);
  if (destination && destination->links.comes_from(c.args[1])) {
    destination->links.has_source = false;
    put_links(steps, c.args[2], std::move(destination->links), "ts.deleterule:dest");
  }
  if (!steps.have_failed()) c.reply.ok();
}

// The debts end last, so that a failure in between repeats a payment and does not lose it.
void pay_debts(Steps& steps, std::string_view key) {
  const std::optional<std::string> bytes = steps.call({"TS._ASK", key, "DUE"}, /*may_lack=*/true);
  Payments payments;
  if (!bytes || bytes->empty() || !read_body(*bytes, &payments)) return;
  Words paid = {"TS._TELL", key, "PAID"};
  for (Payment& payment : payments.all) {
    const std::string& destination = payment.debt.destination;
    if (!steps.reach(destination, key)) return;
    if (steps.call({"TS._TELL", destination, "STORE", key, body_of(payment)}) == "0") {
      paid.push_back(destination);
    }
  }
  steps.call(paid);
}

void ts_compact(Context& c) {
  Steps steps(c);
  if (!steps.are_possible()) return;
  for (const std::string_view key : c.args.subspan(1)) pay_debts(steps, key);
  if (!steps.have_failed()) c.reply.ok();
}

// --- Steps --------------------------------------------------------------------------------------

// Each of these is false if its words are malformed.

bool ask_rows(Context& c, const Series& series, Args words) {
  Rows latest;
  if (words.size() < 2 || (!words[0].empty() && !read_body(words[0], &latest))) return false;
  Query query{.is_reverse = words[1] == "1"};
  if (!read_query(words.subspan(2), &query).empty()) return false;
  std::optional<Rows> rows = run_query(series, query, latest.first(), values_max_of(c.limits));
  rows ? c.reply.bulk(body_of(*rows)) : c.error(kTooManyValues);
  return true;
}

bool ask(Key& key, std::string_view verb, Args words) {
  Context& c = key.context();
  const Series& series = series_in(key.entry());
  if (verb == "ROWS") return ask_rows(c, series, words);
  if (verb == "LINKS") {
    const Time next = series.samples.empty() ? 0 : later_by(series.samples.last().time, 1);
    c.reply.bulk(body_bytes(LinkState{series.links(), next}));
  } else if (verb == "OPEN" && words.size() == 1) {
    c.reply.bulk(body_bytes(latest_for(series, words[0])));
  } else if (verb == "DUE") {
    Payments payments;
    for (const Debts debts = series.debts(); const Debt& debt : debts.all) {
      if (auto payment = payment_for(series, debt)) payments.all.push_back(std::move(*payment));
    }
    c.reply.bulk(series.has_debts() ? body_of(payments) : "");
  } else if (Links links; verb == "INFO" && words.size() == 2 && read_body(words[0], &links)) {
    reply_info(key, links, !words[1].empty());
  } else {
    return false;
  }
  return true;
}

void ts_ask(Context& c) {
  if (!is_internal_call(c)) return;
  Key key(c, c.args[1], Key::Use::kRead);
  if (existing_series(key) != nullptr && !ask(key, c.args[2], c.args.subspan(3))) {
    c.error(errors::kSyntax);
  }
}

bool tell_store(Key& key, Args words) {
  Payment payment;
  if (words.size() != 2 || !read_body(words[1], &payment)) return false;
  const bool is_linked = key.is(kTimeSeries) && series_in(key.entry()).links().comes_from(words[0]);
  if (is_linked) {
    SeriesWriter writer(key);
    writer.store(payment);
    key.changed({"ts.add:dest", kModuleEvent});
  }
  key.context().reply.integer(is_linked ? 1 : 0);
  return true;
}

bool tell(Key& key, std::string_view verb, Args words) {
  if (verb == "STORE") return tell_store(key, words);
  const Series* series = existing_series(key);
  if (series == nullptr) return true;
  if (verb == "LINK" && words.size() == 2 && Series().set_section(Section::kLinks, words[0])) {
    put_section(key, Section::kLinks, words[0]);
    key.changed({words[1], kModuleEvent});
  } else if (verb == "PAID") {
    Links links = series->links();
    for (const std::string_view destination : words) links.drop_rule(destination);
    if (!words.empty()) put_section(key, Section::kLinks, section_bytes(std::move(links)));
    put_section(key, Section::kDebts, {});
    key.changed();
  } else {
    return false;
  }
  key.context().reply.ok();
  return true;
}

void ts_tell(Context& c) {
  if (!is_internal_call(c)) return;
  Key key(c, c.args[1], Key::Use::kWrite);
  if (!tell(key, c.args[2], c.args.subspan(3))) c.error(errors::kSyntax);
}

constexpr uint32_t kOfStep = kNoMulti | kNoScript | kNoMonitor;

// clang-format off
const CommandSpec kRuleRows[] = {
    following({"TS.CREATERULE", -6, kWrite, {1, 2, 1}, kGroup, kSince, "O(N) for N rules",
     "Makes one time series the compaction of another.",
     "source-key destination-key AGGREGATION aggregator bucket-duration [align-timestamp]",
     ts_createrule}, always),
    following({"TS.DELETERULE", 3, kWrite, {1, 2, 1}, kGroup, kSince, "O(N) for N rules",
     "Removes a compaction rule.", "source-key destination-key", ts_deleterule}, always),
    following({"TS._COMPACT", -2, kWrite | kOfStep, {1, -1, 1}, kGroup, kSince,
     "O(N) for N samples in the buckets",
     "For the nodes of a ring: writes the buckets that rules have yet to write.", "key [key ...]",
     ts_compact}, always),
    {"TS._ASK", -3, kReadonly | kOfStep, kFirstKey, kGroup, kSince, "O(N) for N samples",
     "Only for the nodes of a ring: reads one of several linked series.", "key word [word ...]",
     ts_ask},
    {"TS._TELL", -3, kWrite | kOfStep, kFirstKey, kGroup, kSince, "O(N) for N samples",
     "Only for the nodes of a ring: changes one of several linked series.", "key word [word ...]",
     ts_tell},
};
// clang-format on

}  // namespace

const std::span<const CommandSpec> kRuleCommands = kRuleRows;

}  // namespace dyno::timeseries
