// SPDX-License-Identifier: Apache-2.0
#include "src/peers/members/pull_tasks.h"

#include <algorithm>
#include <utility>

namespace dyno {
namespace {

// A node pulls from all its donors at once, and each pull begins at another place. So it has the
// data when they have together got through its slots; the rest finds no difference.
void describe_bootstrap(const Steward& steward, const Topology::Node& own, bool is_pulling,
                        RingTask* task) {
  task->what = "bootstrap";
  task->total = slots_in(own.ranges);
  task->done = std::min(task->done, task->total);
  if (steward.is_dropping()) {
    task->phase = "dropping stale data";
  } else if (is_pulling) {
    task->phase = task->done < task->total ? "copying from replicas" : "comparing with replicas";
  } else if (steward.anti_entropy().takes_hints()) {
    task->phase = "taking the writes that it has missed";
  } else {
    task->phase = "looking for replicas that have its data";
  }
  if (is_pulling) return;
  task->total = 0;
  task->waits_for = steward.bootstrap().awaited();
}

}  // namespace

std::optional<RingTask> PullTasks::look(int64_t now_us, const Steward& steward,
                                        const Topology::Node& own) {
  const bool is_filled = steward.bootstrap().is_filled();
  const std::vector<AntiEntropy::Demand> demands = steward.anti_entropy().demands();
  // The pulls of ranges that it is to get are a task of the change.
  const bool is_idle = is_filled && (demands.empty() || own.held != own.complete);
  if (std::exchange(was_filled_, is_filled) != is_filled || is_idle) {
    slots_.clear();
    meter_.reset();
  }
  if (is_idle) return std::nullopt;

  RingTask task;
  uint64_t left = 0;
  bool is_pulling = false;
  for (const AntiEntropy::Demand& demand : demands) {
    slots_[demand.node] = std::max(slots_[demand.node], demand.slots_left);
    left += demand.slots_left;
    is_pulling |= demand.can_run;
    if (!demand.can_run) task.waits_for.push_back(demand.node);
  }
  for (const auto& [node, slots] : slots_) task.total += slots;
  task.done = task.total - left;
  if (is_filled) {
    task.what = "repair";
    task.phase = is_pulling ? "comparing with replicas" : "paused";
  } else {
    describe_bootstrap(steward, own, is_pulling, &task);
  }
  const AntiEntropyCounts& counts = steward.anti_entropy().counts();
  meter_.measure(now_us, counts.keys_pulled, counts.bytes_pulled, &task);
  if (!is_pulling) task.seconds_left = -1;
  return task;
}

}  // namespace dyno
