// SPDX-License-Identifier: Apache-2.0
#include "engine/types/timeseries/series_writer.h"

#include "protocol/peer_codec.h"

namespace dyno::timeseries {
namespace {

constexpr size_t kDebtsPerRuleMax = 64;
constexpr Error kDuplicateRefused =
    "ERR TSDB: Error at upsert, update is not supported when DUPLICATE_POLICY is set to BLOCK "
    "mode, or either current or new value is NaN and DUPLICATE_POLICY is MAX/MIN/SUM";

thread_local int rule_suspensions = 0;

// Nothing if the policy refuses. A number is not replaced by NaN, nor kept out by it.
std::optional<double> merged_value(double old, double value, Policy policy) {
  if (policy == Policy::kBlock) return std::nullopt;
  if (policy == Policy::kLast) return std::isnan(value) ? old : value;
  if (policy == Policy::kFirst) return std::isnan(old) ? value : old;
  if (std::isnan(old) != std::isnan(value)) return std::nullopt;
  if (policy == Policy::kSum) return old + value;
  return policy == Policy::kMin ? std::min(old, value) : std::max(old, value);
}

}  // namespace

RulesSuspended::RulesSuspended() {
  ++rule_suspensions;
}

RulesSuspended::~RulesSuspended() {
  --rule_suspensions;
}

std::optional<Payment> payment_for(const Series& series, const Debt& debt) {
  const Rule* rule = series.links().rule_for(debt.destination);
  if (rule == nullptr) return std::nullopt;
  return Payment{debt, compact(series, *rule, debt.times)};
}

bool SeriesWriter::may_take_steps(Time time) const {
  if (series_.has_debts()) return true;
  if (series_.samples.empty()) return false;
  return std::ranges::any_of(series_.links().rules, [&](const Rule& rule) {
    return !rule.buckets.of(series_.samples.last().time).contains(time);
  });
}

bool SeriesWriter::is_ignored(Sample sample) const {
  const Sample last = series_.samples.last();
  return sample.time >= last.time && sample.time - last.time <= series_.settings().ignore_ms &&
         std::fabs(sample.value - last.value) <= series_.settings().ignore_value;
}

Error SeriesWriter::add(Sample* sample, Policy policy) {
  const Samples& samples = series_.samples;
  std::optional<double> before;
  if (!samples.empty()) {
    if (policy == Policy::kLast && is_ignored(*sample)) {
      sample->time = samples.last().time;
      return {};
    }
    if (sample->time <= samples.last().time) [[unlikely]] {
      if (!series_.retained().contains(sample->time)) {
        return "ERR TSDB: Timestamp is older than retention";
      }
      before = SampleFinder(samples).find(sample->time);
      const auto value = before ? merged_value(*before, sample->value, policy) : sample->value;
      if (!value) return kDuplicateRefused;
      sample->value = *value;
    }
    if (!series_.links().rules.empty()) owe_for_addition(sample->time);
  }
  put(*sample, before);
  return {};
}

void SeriesWriter::put(Sample sample, std::optional<double> before) {
  const size_t chunks = series_.samples.chunk_count();
  put_sample(key_, sample, before);
  is_changed_ = true;
  if (series_.samples.chunk_count() > chunks) trim();
}

void SeriesWriter::store(const Payment& payment) {
  if (payment.debt.erases && series_.samples.count(payment.debt.times) != 0) {
    erase_samples(key_, payment.debt.times, Change::kErased);
    is_changed_ = true;
  }
  for (size_t i = 0; i < payment.rows.size(); ++i) {
    const Sample sample{payment.rows.times[i], payment.rows.values[i]};
    if (!series_.retained().contains(sample.time)) continue;
    put(sample, SampleFinder(series_.samples).find(sample.time));
  }
}

Error SeriesWriter::erase(TimeRange range, uint64_t* count) {
  const std::vector<Rule>& rules = series_.links().rules;
  if (std::ranges::any_of(rules, [&](const Rule& rule) {
        return !series_.retained().contains(rule.buckets.of(range.first).first);
      })) {
    return "ERR TSDB: When a series has compactions, deleting samples or compaction buckets beyond "
           "the series retention period is not possible";
  }
  if (series_.samples.count(range) == 0) return {};
  *count = series_.samples.count(range.within(series_.retained()));
  for (const Rule& rule : rules) {
    const TimeRange closed{0, rule.buckets.of(series_.samples.last().time).first - 1};
    owe(rule, closed.within({rule.buckets.of(range.first).first, rule.buckets.of(range.last).last}),
        /*erases=*/true);
  }
  erase_samples(key_, range, Change::kErased);
  widen_rules(range);
  is_changed_ = true;
  return {};
}

void SeriesWriter::trim() {
  const Samples& samples = series_.samples;
  if (series_.settings().retention_ms == 0 || samples.chunk_count() < 2) return;
  Time kept = series_.retained().first;
  for (const Rule& rule : series_.links().rules) {
    kept = std::min(kept, rule.buckets.of(samples.last().time).first);
  }
  const Debts debts = debts_.value_or(series_.debts());
  for (const Debt& debt : debts.all) kept = std::min(kept, debt.times.first);
  // A time-weighted average needs the sample before its bucket.
  if (!series_.links().rules.empty()) kept = samples.chunk(samples.chunk_at(kept - 1)).times.first;
  size_t count = 0;
  while (samples.chunk(count).times.last < kept && !samples.chunk(count).is_away) ++count;
  if (count != 0) erase_samples(key_, {0, samples.chunk(count - 1).times.last}, Change::kTrimmed);
}

void SeriesWriter::owe(const Rule& rule, TimeRange buckets, bool erases) {
  if (buckets.empty()) return;
  if (!debts_) debts_ = series_.debts();
  size_t count = 0;
  for (Debt& debt : debts_->all) {
    if (debt.destination != rule.destination || debt.erases != erases) continue;
    const bool touches =
        debt.times.first - 1 <= buckets.last && buckets.first - 1 <= debt.times.last;
    if (!touches && ++count < kDebtsPerRuleMax) continue;
    debt.times = {std::min(debt.times.first, buckets.first),
                  std::max(debt.times.last, buckets.last)};
    return;
  }
  debts_->all.push_back({rule.destination, buckets, erases});
}

void SeriesWriter::owe_for_addition(Time time) {
  const Time last = series_.samples.last().time;
  if (time <= last) widen_rules({time, time});
  for (const Rule& rule : series_.links().rules) {
    const TimeRange open = rule.buckets.of(last);
    if (time < open.first) {
      owe(rule, rule.buckets.of(time), /*erases=*/false);
    } else if (time > open.last && last >= rule.since) {
      // With the empty buckets that follow, so that the next debt joins this one.
      owe(rule, {open.first, rule.buckets.of(time).first - 1}, /*erases=*/false);
    }
  }
}

void SeriesWriter::widen_rules(TimeRange changed) {
  const Time next = series_.samples.empty() ? 0 : later_by(series_.samples.last().time, 1);
  const auto widened = [&](const Rule& rule) {
    const TimeRange first = rule.buckets.of(rule.since);
    return std::min(first.within(changed).empty() ? rule.since : first.first, next);
  };
  const auto stays = [&](const Rule& rule) { return widened(rule) == rule.since; };
  if (std::ranges::all_of(series_.links().rules, stays)) return;
  Links links = series_.links();
  for (Rule& rule : links.rules) rule.since = widened(rule);
  put_section(key_, Section::kLinks, section_bytes(std::move(links)));
}

void SeriesWriter::finish(const KeyEvent& event) {
  if (!is_changed_) return;
  key_.changed(event);
  if (debts_ || series_.has_debts()) [[unlikely]]
    pay();
}

void SeriesWriter::pay() {
  if (rule_suspensions != 0) return;
  Context& context = key_.context();
  Steps steps(context);
  Links links = series_.links();
  Debts left;
  const Debts debts = debts_.value_or(series_.debts());
  for (const Debt& debt : debts.all) {
    const bool is_here =
        series_.samples.in_memory(debt.times, Samples::Order::kForward) == debt.times;
    if (!is_here || !steps.reach(debt.destination, key_.name())) {
      left.all.push_back(debt);
    } else if (std::optional<Payment> payment = payment_for(series_, debt)) {
      const std::string reply =
          steps.run({"TS._TELL", debt.destination, "STORE", key_.name(), body_of(*payment)});
      if (reply.starts_with('-')) left.all.push_back(debt);
      if (reply.starts_with(":0")) links.drop_rule(debt.destination);
    }
  }
  key_.find();
  if (links.rules.size() != series_.links().rules.size()) {
    put_section(key_, Section::kLinks, section_bytes(std::move(links)));
  }
  if (left.all != series_.debts().all) put_section(key_, Section::kDebts, section_bytes(left));
  if (left.all.empty() || !context.session.is_routed) return;
  context.session.due_compactions.push_back({context.session.db, std::string(key_.name())});
}

}  // namespace dyno::timeseries
