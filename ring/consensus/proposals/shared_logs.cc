// SPDX-License-Identifier: Apache-2.0
#include "ring/consensus/proposals/shared_logs.h"

#include <algorithm>

#include "protocol/contains.h"
#include "ring/core/planted_fault.h"

namespace dyno {

void SharedLogs::add_undecided(const SharedLeaderState& leader_state) {
  if (!contains(summary_.undecided, leader_state)) summary_.undecided.push_back(leader_state);
}

void SharedLogs::note_opened(SharedLeaderState leader_state, Stamp stamp) {
  const std::lock_guard lock(mutex_);
  if (stamp != 0) oldest_written_ = std::min(oldest_written_, stamp);
  if (contains(written_, leader_state)) return;
  add_undecided(leader_state);
  written_.push_back(std::move(leader_state));
  has_written_.store(true);
  is_due_.store(true);
}

void SharedLogs::note_closed(GroupId group, const SharedEntry& entry) {
  if (!is_durable_ || !entry->has_writes()) return;
  const std::lock_guard lock(mutex_);
  unstored_.push_back({group, entry});
}

std::vector<GroupEntry> SharedLogs::take_entries() {
  std::unique_lock lock(mutex_);
  const std::vector<SharedLeaderState> leader_states = summary_.undecided;
  lock.unlock();
  for (const SharedLeaderState& leader_state : leader_states) leader_state->close_entry();
  lock.lock();
  return std::exchange(unstored_, {});
}

Stamp SharedLogs::limit_watermark(NodeIndex to, Stamp watermark) const {
  if (is_planted(PlantedFault::kMarksPassLog)) return watermark;
  const std::lock_guard lock(mutex_);
  const auto unsettled = summary_.unsettled.find(to);
  const Stamp oldest =
      std::min({oldest_written_, oldest_taken_, summary_.unshipped,
                unsettled == summary_.unsettled.end() ? kNoLimit : unsettled->second});
  return std::min(watermark, oldest - 1);
}

CommitWait SharedLogs::commit_wait_for(std::span<const TokenRange> ranges) const {
  CommitWait commit_wait;
  if (is_planted(PlantedFault::kExportsUncommitted)) return commit_wait;
  // First, since an intent that is committed leaves marks.
  const std::vector<SharedIntent> intents = intents_.all();
  std::unique_lock lock(mutex_);
  commit_wait.begin(std::make_shared<const LeaderStates>(LeaderStates{summary_.undecided}));
  for (const std::shared_ptr<const SlotSet>& dirty : summary_.dirty) {
    for (const TokenRange& range : ranges) {
      for (uint32_t slot = slot_of(range.first); slot <= slot_of(range.last); ++slot) {
        if (dirty->contains(static_cast<SlotIndex>(slot))) commit_wait.note_seen_dirty();
      }
    }
  }
  lock.unlock();
  for (const SharedIntent& intent : intents) {
    if (intent->touches(ranges) && !is_planted(PlantedFault::kExportsIntents))
      commit_wait.note_seen(intent);
  }
  for (const SharedLeaderState& leader_state : commit_wait.leader_states()->all) {
    for (const TokenRange& range : intersected(ranges, leader_state->group().ranges)) {
      const bool is_one_slot = slot_of(range.first) == slot_of(range.last);
      commit_wait.note_seen(
          *leader_state, is_one_slot ? leader_state->mark_of(range.first) : leader_state->last());
    }
  }
  return commit_wait;
}

std::vector<SharedLeaderState> SharedLogs::take_written() {
  const std::lock_guard lock(mutex_);
  oldest_taken_ = std::min(oldest_taken_, std::exchange(oldest_written_, kNoLimit));
  has_written_.store(false);
  is_due_.store(false);
  return std::exchange(written_, {});
}

void SharedLogs::publish(Summary summary) {
  const std::lock_guard lock(mutex_);
  std::swap(summary_, summary);
  for (const SharedLeaderState& leader_state : written_) add_undecided(leader_state);
  oldest_taken_ = kNoLimit;
}

std::vector<uint16_t> SharedLogs::note_move() {
  ++moves_;
  std::vector<uint16_t> lanes;
  for (size_t lane = 1; lane < waits_.size(); ++lane) {
    if (!waits_[lane].load()) continue;
    waits_[lane].store(false);
    lanes.push_back(static_cast<uint16_t>(lane));
  }
  return lanes;
}

}  // namespace dyno
