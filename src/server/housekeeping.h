// SPDX-License-Identifier: Apache-2.0
//
// The work that keeps a node within its limits: when keys expire or are evicted, and the look at
// memory, disk and rates ten times a second. Network threads call it.
#pragma once

#include <cstdint>

#include "engine/maintenance/evictor.h"
#include "engine/maintenance/expirer.h"
#include "src/network/loop/network_context.h"
#include "src/os/late_pointer.h"
#include "src/stats/recent_rates.h"

namespace dyno {

class DiskTier;
class MemoryBudget;
class NetworkThreads;
class RingNode;
class Sentinel;

class Housekeeping final : public Chores {
 public:
  struct Parts {
    const Config& config;
    const Log& log;
    Executor& executor;
    Evictor& evictor;
    MemoryBudget& memory;
    ClientPause& pause;
    DiskTier& disks;
    NetworkThreads& threads;
    Sentinel& sentinel;
  };
  explicit Housekeeping(const Parts& parts) : parts_(parts), expirer_(parts.executor) {}

  // Before the threads start.
  void join_ring(RingNode& ring) { ring_.set(&ring); }

  // As Evictor::make_room(), but a node of a ring evicts only while it may write, and puts that off
  // during a backlog (src/peers/store/backlog.h). A durable node puts it off while it mends its
  // files, or its log is full.
  [[nodiscard]] bool make_room();
  [[nodiscard]] bool evict_on() override;
  [[nodiscard]] bool expire(uint32_t begin_slot, uint32_t end_slot, int64_t now_ms,
                            int64_t budget_us) override;
  void tick(int64_t now_ms) override;

  [[nodiscard]] RecentRates& rates() { return rates_; }

 private:
  const Parts parts_;
  LatePointer<RingNode> ring_;
  Expirer expirer_;
  RecentRates rates_;
};

}  // namespace dyno
