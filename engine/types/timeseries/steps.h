// SPDX-License-Identifier: Apache-2.0
//
// A command that follows the links between series is made of steps on one key each. On a single
// node a step runs inside the command, which locks the key's slot too. On a ring the command runs
// as a script does, and each step at the owner of its key.
//
//   TS._ASK key LINKS                            a LinkState
//   TS._ASK key OPEN destination                 Rows: what its rule makes of the open bucket
//   TS._ASK key ROWS latest reverse from to ...  Rows; `latest` is the reply of OPEN
//   TS._ASK key INFO links debug                 the reply of TS.INFO
//   TS._ASK key DUE                              Payments for all its debts
//   TS._ASK key MATCH command...                 only tells what a query by label needs in memory
//   TS._TELL key LINK links event                replaces its links
//   TS._TELL key STORE source payment            0 if that is not its source
//   TS._TELL key PAID [destination ...]          ends its debts, and the rules for those
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/execution/context.h"
#include "engine/types/timeseries/query.h"

namespace dyno::timeseries {

struct LinkState {
  Links links = {};
  Time next_time = 0;  // That behind the last sample.

  void visit(auto& codec) { codec(links, next_time); }
};

struct Payment {
  Debt debt = {};
  Rows rows = {};

  void visit(auto& codec) {
    codec(debt, rows);
    const auto is_outside = [this](Time time) { return !debt.times.contains(time); };
    codec.require(rows.values.size() == rows.size() &&
                  std::ranges::none_of(rows.times, is_outside));
  }
};
struct Payments {
  std::vector<Payment> all;

  void visit(auto& codec) { codec(all); }
};

using Words = std::vector<std::string_view>;

class Steps {
 public:
  explicit Steps(Context& context) : context_(context) {}

  // To be asked before the command changes or answers anything. If false, it must return, and runs
  // again with a set of locks that can grow.
  [[nodiscard]] bool are_possible();
  // Whether a step on that key can run. `own` is a key that the command has.
  [[nodiscard]] bool reach(std::string_view key, std::string_view own);

  // Returns the reply. REQUIRES: the command names the key, or reach() has agreed.
  [[nodiscard]] std::string run(const Words& words);

  // The following make the first error the command's reply, and do nothing after that.
  [[nodiscard]] bool have_failed() const { return context_.failed; }
  // The content of the reply. Nothing after an error, or if the key `may_lack` a series and does.
  std::optional<std::string> call(const Words& words, bool may_lack = false);
  [[nodiscard]] std::optional<LinkState> links_of(std::string_view key, bool may_lack = false);
  // The same without links whose other end is known to lack them.
  [[nodiscard]] std::optional<LinkState> held_links_of(std::string_view key);
  // `words` are those of a Query.
  [[nodiscard]] std::optional<Rows> rows_of(std::string_view key, Args words, const Query& query);

 private:
  [[nodiscard]] std::string latest_of(std::string_view key);

  Context& context_;
};

// Whether a reply says that the key has no series.
[[nodiscard]] bool lacks_series(std::string_view reply);
// False after an error, unless the command at hand is a step or a part of a client's.
[[nodiscard]] bool is_internal_call(Context& context);

}  // namespace dyno::timeseries
