// SPDX-License-Identifier: Apache-2.0
//
// What the parts of storage use of the rest of the process. DiskTier owns it; all of it outlives
// them.
#pragma once

#include <atomic>
#include <functional>
#include <string>
#include <string_view>

#include "engine/execution/executor.h"
#include "engine/maintenance/evictor.h"
#include "src/config/config.h"
#include "src/os/late_pointer.h"
#include "src/stats/log.h"
#include "src/storage/host/memory_budget.h"
#include "src/storage/host/ring_listener.h"
#include "src/storage/host/write_refusals.h"

namespace dyno {

struct StorageContext {
  Config& config;
  const Log& log;
  Executor& executor;
  Keyspace& keyspace;
  Evictor& evictor;
  const MemoryBudget& memory;
  WriteRefusals& refusals;
  // Set when the process is about to end.
  const std::atomic<bool>& stopping;
  // These may be called by any thread.
  // Evicts keys, as far as the node may at present. False if memory stays full.
  std::function<bool()> make_room;
  // The disk has finished a read or a write that clients may wait for.
  std::function<void()> disk_moved;
  // Ends the process, for this reason.
  std::function<void(std::string_view why)> fail;

  // Null on a node without a ring. Set before the disk is opened, or when it founds one.
  LatePointer<RingListener> ring = {};

  // False while a node of a ring forwards or refuses the writes of its clients.
  [[nodiscard]] bool runs_writes() const { return ring == nullptr || ring->may_write(); }
  // Makes commands that write fail, because the disk cannot store data for the reason `why`. If
  // `why` is empty, writes succeed again.
  void refuse_writes(const std::string& why) const {
    refusals.set_for_disk(
        why.empty() ? why
                    : "MISCONF Errors writing to disk: " + why +
                          ". Commands that write are refused until the disk takes them again.",
        /*spares_removals=*/config.storage.mode != StorageMode::kDurable);
    if (ring != nullptr) ring->refuse_writes(RingListener::Refusal::kDisk, !why.empty());
  }
};

}  // namespace dyno
