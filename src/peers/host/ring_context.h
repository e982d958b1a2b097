// SPDX-License-Identifier: Apache-2.0
//
// What a node's ring uses of the rest of the process. All of it outlives the RingNode.
#pragma once

#include <functional>
#include <string_view>

#include "engine/execution/executor.h"
#include "ring/core/topology.h"
#include "src/config/config.h"
#include "src/stats/log.h"

namespace dyno {

class Acl;
class Certificates;
class Channels;
class DiskTier;
class Evictor;
class MemoryBudget;
class WriteRefusals;
class Tracking;

struct RingContext {
  Config& config;
  const Log& log;
  Executor& executor;
  Keyspace& keyspace;
  Evictor& evictor;
  const MemoryBudget& memory;
  const DiskTier& disks;  // Opened after the node is made, and before its lanes run.
  Certificates& certificates;
  Acl& acl;
  Channels& channels;
  WriteRefusals& refusals;
  Tracking& tracking;
  // Any thread: ends the process, for this reason.
  std::function<void(std::string_view why, int exit_code)> fail;
  // Called at the start, and by the steward's thread before any lane knows another epoch.
  std::function<void(const Topology&, NodeIndex self)> follow;
};

}  // namespace dyno
