// SPDX-License-Identifier: Apache-2.0
#include "src/peers/members/change_tasks.h"

#include <algorithm>
#include <string>

#include "ring/change/change_text.h"
#include "ring/change/layout.h"

namespace dyno {
namespace {

std::string phase_in_words(const RingDocument& document) {
  if (document.is_aborting) return "going back to the old layout";
  switch (document.phase) {
    case ChangePhase::kPrepare:
      return "step 1 of 4: preparing";
    case ChangePhase::kCopy:
      return "step 2 of 4: copying keys";
    case ChangePhase::kJoint:
      return "step 3 of 4: comparing the copies";
    default:
      return "step 4 of 4: handing over";
  }
}

void measure_copy(int64_t now_us, const CopyCounts& copied, TaskMeter& meter, RingTask* task) {
  task->total = copied.slots;
  task->done = task->total - std::min(copied.slots_left, task->total);
  meter.measure(now_us, copied.keys, copied.bytes, task);
}

}  // namespace

void ChangeTasks::follow(const RingDocument& document) {
  epoch_ = document.epoch;
  if (document.phase != ChangePhase::kCopy) {
    meter_.reset();
    own_meter_.reset();
  }
  target_ =
      document.phase == ChangePhase::kStable ? target_layout(document) : document.next_layout();
  moves_ = describe_moves(document.layout(), target_);
}

void ChangeTasks::look(int64_t now_us, const Topology& topology, const Facts& facts,
                       std::vector<RingTask>* tasks) {
  const RingDocument& document = topology.document();
  if (document.epoch == 0) return;
  if (document.epoch != epoch_) follow(document);
  if (document.phase != ChangePhase::kStable) {
    tasks->push_back(running(now_us, document, facts));
  } else if (!moves_.empty()) {
    tasks->push_back(waiting(document, facts));
  }
  if (document.phase == ChangePhase::kCopy && !document.is_aborting && facts.copied.slots != 0) {
    tasks->push_back({.what = "copy", .phase = "fetching its new keys"});
    measure_copy(now_us, facts.copied, own_meter_, &tasks->back());
  }
  if (facts.is_erasing && document.phase == ChangePhase::kStable) {
    tasks->push_back({.what = "cleanup", .phase = "erasing keys that other nodes have taken over"});
  }
  if (const std::vector<NodeIndex> spares = spares_of_new_racks(document); !spares.empty()) {
    const RingDocument::Rack& rack = document.racks[document.members[spares.front()].rack - 1];
    tasks->push_back(
        {.what = "spares",
         .phase = std::to_string(spares.size()) +
                  " in racks without data; to use them, begin with RING PLAN ADD RACK " +
                  document.dcs[rack.dc] + ":" + rack.name});
  }
}

RingTask ChangeTasks::running(int64_t now_us, const RingDocument& document, const Facts& facts) {
  const std::string moves = moves_.empty() ? "no keys move" : moves_;
  RingTask task{.what = "change", .phase = moves + ", " + phase_in_words(document)};
  const ChangeSummary& summary = facts.summary;
  for (NodeIndex node = 0; node < facts.is_up.size(); ++node) {
    if (!facts.is_up[node] && document.votes(node)) task.waits_for.push_back(node);
  }
  const bool is_stalled = !task.waits_for.empty();
  if (is_stalled) task.phase += ", stalled while a node is down";
  if (!is_stalled && summary.wait != ChangeSummary::Wait::kNone) task.waits_for = {summary.node};
  if (document.phase != ChangePhase::kCopy || document.is_aborting) return task;
  measure_copy(now_us, summary.copied, meter_, &task);
  if (is_stalled) task.seconds_left = -1;
  return task;
}

RingTask ChangeTasks::waiting(const RingDocument& document, const Facts& facts) const {
  RingTask task{.what = "change"};
  for (NodeIndex node = 0; node < facts.is_up.size(); ++node) {
    const bool is_needed = document.votes(node) || !target_[node].empty();
    if (is_needed && !facts.is_up[node]) task.waits_for.push_back(node);
  }
  task.phase = moves_ + (task.waits_for.empty() ? ", about to begin"
                                                : ", cannot begin while a node is down");
  return task;
}

}  // namespace dyno
