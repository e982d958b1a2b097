// SPDX-License-Identifier: Apache-2.0
#include "ring/consensus/proposals/shared_logs.h"

#include <algorithm>

#include "protocol/contains.h"
#include "ring/core/planted_fault.h"

namespace dyno {

void SharedLogs::add_undecided(const SharedTenure& tenure) {
  if (!contains(summary_.undecided, tenure)) summary_.undecided.push_back(tenure);
}

void SharedLogs::note_opened(SharedTenure tenure, Stamp stamp) {
  const std::lock_guard lock(mutex_);
  if (stamp != 0) oldest_written_ = std::min(oldest_written_, stamp);
  if (contains(written_, tenure)) return;
  add_undecided(tenure);
  written_.push_back(std::move(tenure));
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
  const std::vector<SharedTenure> tenures = summary_.undecided;
  lock.unlock();
  for (const SharedTenure& tenure : tenures) tenure->close_entry();
  lock.lock();
  return std::exchange(unstored_, {});
}

Stamp SharedLogs::limit_watermark(NodeIndex to, Stamp watermark) const {
  if (is_planted(PlantedFault::kMarksPassLog)) return watermark;
  const std::lock_guard lock(mutex_);
  const auto owed = summary_.owed.find(to);
  const Stamp oldest = std::min({oldest_written_, oldest_taken_, summary_.unshipped,
                                 owed == summary_.owed.end() ? kNoLimit : owed->second});
  return std::min(watermark, oldest - 1);
}

Receipt SharedLogs::receipt_for(std::span<const TokenRange> ranges) const {
  Receipt receipt;
  if (is_planted(PlantedFault::kExportsUncommitted)) return receipt;
  // First, since a draft that is committed leaves marks.
  const std::vector<SharedDraft> drafts = drafts_.all();
  std::unique_lock lock(mutex_);
  receipt.begin(std::make_shared<const Tenures>(Tenures{summary_.undecided}));
  for (const std::shared_ptr<const SlotSet>& dirty : summary_.dirty) {
    for (const TokenRange& range : ranges) {
      for (uint32_t slot = slot_of(range.first); slot <= slot_of(range.last); ++slot) {
        if (dirty->contains(static_cast<SlotIndex>(slot))) receipt.note_seen_dirty();
      }
    }
  }
  lock.unlock();
  for (const SharedDraft& draft : drafts) {
    if (draft->touches(ranges) && !is_planted(PlantedFault::kExportsDrafts))
      receipt.note_seen(draft);
  }
  for (const SharedTenure& tenure : receipt.tenures()->all) {
    for (const TokenRange& range : intersected(ranges, tenure->group().ranges)) {
      const bool is_one_slot = slot_of(range.first) == slot_of(range.last);
      receipt.note_seen(*tenure, is_one_slot ? tenure->mark_of(range.first) : tenure->last());
    }
  }
  return receipt;
}

std::vector<SharedTenure> SharedLogs::take_written() {
  const std::lock_guard lock(mutex_);
  oldest_taken_ = std::min(oldest_taken_, std::exchange(oldest_written_, kNoLimit));
  has_written_.store(false);
  is_due_.store(false);
  return std::exchange(written_, {});
}

void SharedLogs::publish(Summary summary) {
  const std::lock_guard lock(mutex_);
  std::swap(summary_, summary);
  for (const SharedTenure& tenure : written_) add_undecided(tenure);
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
