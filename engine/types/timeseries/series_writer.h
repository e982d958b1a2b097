// SPDX-License-Identifier: Apache-2.0
//
// Changes the samples of one series for a command, with all that follows from that: retention, and
// compaction rules.
//
// A rule keeps no running totals. A change notes which closed buckets it concerns, as a debt, and
// finish() computes those from the samples and writes them. If the destination is out of reach, as
// on a ring when it has another token, the debt stays in the series, and is replicated and stored
// with the change. The ring then pays it with TS._COMPACT before the client gets its reply.
#pragma once

#include <cstdint>
#include <optional>

#include "engine/types/timeseries/arguments.h"
#include "engine/types/timeseries/entry_form.h"
#include "engine/types/timeseries/steps.h"

namespace dyno::timeseries {

class SeriesWriter {
 public:
  // REQUIRES: the key has a series.
  explicit SeriesWriter(Key& key) : key_(key), series_(series_in(key.entry())) {}

  // Whether a sample at that time may lead to steps. Then, and before erase() on a series with
  // rules, Steps::are_possible() must have agreed.
  [[nodiscard]] bool may_take_steps(Time time) const;

  // If the sample is too close to the last one to be added, it gets that one's time.
  [[nodiscard]] Error add(Sample* sample, Policy policy);
  // For a destination: no policy and no rule applies, and finish() is not needed.
  void store(const Payment& payment);
  // Counts only the samples that the retention has let clients see.
  [[nodiscard]] Error erase(TimeRange range, uint64_t* count);
  // Frees whole chunks that neither the retention nor a rule keeps.
  void trim();

  // Reports the change, if there was one, and pays the debts. Other Key objects are then stale.
  void finish(const KeyEvent& event);

 private:
  [[nodiscard]] bool is_ignored(Sample sample) const;
  void put(Sample sample, std::optional<double> before);
  void owe(const Rule& rule, TimeRange buckets, bool erases);
  void owe_for_addition(Time time);
  // Lets the rules count older samples of the buckets in which they began, if those are concerned.
  void widen_rules(TimeRange changed);
  void pay();

  Key& key_;
  Series& series_;
  std::optional<Debts> debts_;  // Once there are new ones: all.
  bool is_changed_ = false;
};

// While one exists, the writes of its thread neither follow rules nor end them. It is for replaying
// recorded changes key by key: a destination has changes of its own, and may be absent.
class RulesSuspended {
 public:
  RulesSuspended();
  ~RulesSuspended();
  RulesSuspended(const RulesSuspended&) = delete;
  RulesSuspended& operator=(const RulesSuspended&) = delete;
};

// What the destination is to get for a debt of the series. Nothing if the rule is gone.
[[nodiscard]] std::optional<Payment> payment_for(const Series& series, const Debt& debt);

}  // namespace dyno::timeseries
