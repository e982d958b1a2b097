// SPDX-License-Identifier: Apache-2.0
//
// What the network threads use of the rest of the process. All of it outlives them.
#pragma once

#include <cstdint>

#include "engine/execution/executor.h"
#include "src/clients/client_log.h"
#include "src/clients/client_pause.h"
#include "src/clients/client_registry.h"
#include "src/clients/replica_mode.h"
#include "src/clients/resume_fence.h"
#include "src/config/config.h"
#include "src/stats/log.h"

namespace dyno {

class Acl;
class Channels;
class CommandStats;
struct LargeCommands;
class Monitors;
class SearchHost;
class SlowLog;
class Tracking;

// The work for the whole process that the threads do between requests.
class Chores {
 public:
  // For each turn of a loop: continues an eviction that has run out of time. False if none has.
  [[nodiscard]] virtual bool evict_on() = 0;
  // A thread's share of expiring keys. True when there is more to do at once.
  [[nodiscard]] virtual bool expire(uint32_t begin_slot, uint32_t end_slot, int64_t now_ms,
                                    int64_t budget_us) = 0;
  // Every 100 ms, by the first thread.
  virtual void tick(int64_t now_ms) = 0;

 protected:
  ~Chores() = default;
};

struct NetworkContext {
  const Config& config;
  const Log& log;
  Executor& executor;
  Acl& acl;
  ClientRegistry& clients;
  ClientLog& client_log;
  const ClientPause& pause;
  Channels& channels;
  Monitors& monitors;
  CommandStats& stats;
  SlowLog& slow_log;
  LargeCommands& large_commands;
  Tracking& tracking;
  Chores& chores;
  const ReplicaMode& replica_mode;
  ResumeFence& fence;
  const SwitchHold& switch_hold;
  SearchHost* search;
};

}  // namespace dyno
