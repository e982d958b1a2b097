// SPDX-License-Identifier: Apache-2.0
//
// The state of the server in the text format of Prometheus, version 0.0.4: the numbers of INFO,
// and labelled series for what INFO sums up or cannot show. See docs/operating/monitoring.md.
#pragma once

#include <cstdint>
#include <string>

#include "src/os/late_pointer.h"

namespace dyno {

class Acl;
class Certificates;
class CommandStats;
class DiskTier;
class Executor;
class Info;
class MemoryBudget;
class RingNode;
struct Config;

struct MetricSources {
  const Config& config;
  Executor& executor;
  CommandStats& stats;
  Acl& acl;
  MemoryBudget& memory;
  const DiskTier& disks;
  const Certificates& certificates;
  const Info& info;
  const LatePointer<RingNode>& ring;
  int64_t started_ms;
};

// Any thread.
[[nodiscard]] std::string metrics_text(const MetricSources& sources);
// The few that are known while the node reads its disk, so that it does not look dead.
[[nodiscard]] std::string loading_metrics_text(const MetricSources& sources);

}  // namespace dyno
