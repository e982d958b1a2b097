// SPDX-License-Identifier: Apache-2.0
//
// While an Uncounted lives, its thread's work is left out of the engine's counters (stats.h), which
// are the process's. Values that return from disk are built in a separate keyspace
// (disk/state_loader.h) and must not count as the node's own.
#pragma once

#include "engine/base/stats.h"

namespace dyno {

// One at a time for each thread; created and destroyed on that thread.
class Uncounted {
 public:
  Uncounted();
  ~Uncounted();
  Uncounted(const Uncounted&) = delete;
  Uncounted& operator=(const Uncounted&) = delete;

 private:
  ThreadStats* counted_;
};

}  // namespace dyno
