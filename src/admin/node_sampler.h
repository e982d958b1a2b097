// SPDX-License-Identifier: Apache-2.0
//
// This node's figures for the console, from the counters that it keeps anyway. Rates and
// percentiles are those of the time between two readings. Not thread-safe.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/figure_messages.h"
#include "src/admin/disk_space.h"
#include "src/os/late_pointer.h"
#include "src/stats/command_stats.h"

namespace dyno {

class Acl;
class Backups;
class Certificates;
class DiskTier;
class Executor;
class Info;
class MemoryBudget;
class NetworkThreads;
class PersistenceInfo;
class RingNode;
struct Config;

class NodeSampler {
 public:
  // The names are in node_sampler.cc. A figure that does not apply is left out.
  using Figures = std::map<std::string_view, double>;

  struct Parts {
    const Config& config;
    Executor& executor;
    CommandStats& stats;
    Acl& acl;
    MemoryBudget& memory;
    const DiskTier& disks;
    NetworkThreads& threads;
    Backups& backups;
    const Info& info;
    const PersistenceInfo& persistence;
    const Certificates& certificates;
    const LatePointer<RingNode>& ring;
  };
  explicit NodeSampler(const Parts& parts);

  // The figures since the last call, for a point of the history. If the process has run only for a
  // part of the step, its rates are still those over the whole.
  [[nodiscard]] Figures end_step();

  // Those of the last 5 to 15 seconds, up to at most a second ago.
  struct Recent {
    Figures figures;
    std::vector<Diagnosis::Command> commands;  // Those that took most time first.
    std::string disk_error;
  };
  [[nodiscard]] const Recent& recent();

 private:
  struct Reading {
    int64_t at_us = 0;
    Figures gauges;
    Figures counts;
    std::map<std::string_view, CommandStats::Sum> commands;  // Those that were used.
    std::vector<int64_t> commit_waits;
    std::string disk_error;
  };

  [[nodiscard]] Reading read();
  void add_crossings(const CommandSpec& spec, Figures* counts);
  void add_users(Reading* reading);
  void add_findings(Figures* gauges);
  [[nodiscard]] static Recent between(const Reading& from, const Reading& to, int64_t least_us = 1);

  const Parts parts_;
  const int64_t snapshot_ms_;  // The last one before the start.
  const double cores_;
  const std::unique_ptr<DiskSpace> disk_;  // Null if the node uses none.
  std::set<std::string> names_;            // Of the figures that are named after something.
  Reading step_;                           // At the end of the last step.
  Reading former_step_;                    // And of the one before.
  Recent recent_;
  int64_t recent_until_us_ = 0;
};

}  // namespace dyno
