// SPDX-License-Identifier: Apache-2.0
//
// Tells monitors, the slow log, the latency monitor and the statistics of the commands that run.
// Thread-safe.
#pragma once

#include <cstdint>

#include "engine/execution/executor.h"
#include "src/clients/monitors.h"
#include "src/config/config.h"
#include "src/stats/command_stats.h"
#include "src/stats/hot_keys.h"
#include "src/stats/key_loads.h"
#include "src/stats/latency_events.h"
#include "src/stats/slow_log.h"

namespace dyno {

class Client;

class CommandReporter {
 public:
  CommandReporter(const Config& config, Executor& executor)
      : config_(config),
        limits_(executor.limits()),
        stats_(executor.commands()),
        key_loads_(executor.keyspace()),
        monitors_(executor) {}

  // A command is about to run, and there are monitors.
  void show(Client& client, Args args, bool in_script);
  void note_done(const Client& client, const CommandSpec& spec, Args args, uint64_t cycles,
                 size_t reply_bytes, bool failed);

  [[nodiscard]] CommandStats& stats() { return stats_; }
  [[nodiscard]] HotKeys& hot_keys() { return hot_keys_; }
  [[nodiscard]] KeyLoads& key_loads() { return key_loads_; }
  [[nodiscard]] LargeCommands& large_commands() { return large_commands_; }
  [[nodiscard]] SlowLog& slow_log() { return slow_log_; }
  // What has run here for the ring. The slow log of the client's node has it, too.
  [[nodiscard]] SlowLog& slow_runs() { return slow_runs_; }
  [[nodiscard]] LatencyEvents& latency_events() { return latency_events_; }
  [[nodiscard]] Monitors& monitors() { return monitors_; }

 private:
  const Config& config_;
  const Limits& limits_;
  CommandStats stats_;
  HotKeys hot_keys_;
  KeyLoads key_loads_;
  LargeCommands large_commands_;
  SlowLog slow_log_;
  SlowLog slow_runs_;
  LatencyEvents latency_events_;
  Monitors monitors_;
};

}  // namespace dyno
