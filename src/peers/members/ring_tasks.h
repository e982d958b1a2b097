// SPDX-License-Identifier: Apache-2.0
//
// Long work of a node that operators watch: what RING TASKS, the console and the metrics show.
#pragma once

#include <cstdint>
#include <deque>
#include <span>
#include <string>
#include <vector>

#include "ring/core/topology.h"

namespace dyno {

struct RingTask {
  std::string what;    // One word, such as "bootstrap" or "repair". A node has one task of each.
  std::string phase;   // In plain words: "copying from replicas".
  uint64_t done = 0;   // In any unit.
  uint64_t total = 0;  // 0: unknown.
  uint64_t keys_per_second = 0;
  uint64_t bytes_per_second = 0;
  int64_t seconds_left = -1;  // -1: unknown.
  std::vector<NodeIndex> waits_for = {};
};

// The reply of RING TASKS, a line for each task. `addresses` are by node.
[[nodiscard]] std::string describe_tasks(std::span<const RingTask> tasks,
                                         std::span<const PeerAddress> addresses);

// Derives the rates and the time left of one task from its last seconds. Not thread-safe.
class TaskMeter {
 public:
  static constexpr int64_t kWindowUs = 10'000'000;

  // Reads `done` and `total`. `keys` and `bytes` are counts that only grow.
  void measure(int64_t now_us, uint64_t keys, uint64_t bytes, RingTask* task);
  // The task is over.
  void reset() { samples_.clear(); }

 private:
  struct Sample {
    int64_t at_us = 0;
    uint64_t done = 0;
    uint64_t keys = 0;
    uint64_t bytes = 0;
  };
  std::deque<Sample> samples_;
};

}  // namespace dyno
