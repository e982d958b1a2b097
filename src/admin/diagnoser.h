// SPDX-License-Identifier: Apache-2.0
//
// Gathers what may explain why this node is slow. It samples hot keys and searches for large ones
// only while it is asked. Not thread-safe.
#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "src/admin/large_keys.h"
#include "src/admin/node_sampler.h"

namespace dyno {

class ConfigTable;
class HotKeys;
class RecentRates;
class SlowLog;

class Diagnoser {
 public:
  // It goes on for so long after the last question.
  static constexpr int64_t kLingerUs = 30'000'000;
  // Of each second, for the search: half a percent of a processor.
  static constexpr int64_t kSearchUs = 5000;

  struct Parts {
    ConfigTable& config_table;
    Executor& executor;
    SlowLog& slow_log;
    SlowLog& slow_runs;
    HotKeys& hot_keys;
    RecentRates& rates;
  };
  Diagnoser(const Parts& parts, NodeSampler& sampler);

  // The body of a Diagnosis.
  [[nodiscard]] std::string diagnose();
  // Once a second.
  void look();

 private:
  void work(int64_t search_us);

  const Parts parts_;
  NodeSampler& sampler_;
  LargeKeys large_keys_;
  std::set<std::string> private_settings_;  // Found when first needed.
  int64_t works_until_us_ = 0;              // 0: it rests.
  int64_t worked_us_ = 0;
};

}  // namespace dyno
