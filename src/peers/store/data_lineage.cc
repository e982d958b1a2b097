// SPDX-License-Identifier: Apache-2.0
#include "src/peers/store/data_lineage.h"

#include <algorithm>
#include <mutex>

#include "engine/replica/missing_values.h"
#include "engine/replica/unlogged_stamps.h"
#include "engine/types/redis_bloom.h"
#include "protocol/check.h"

namespace dyno {
namespace {

// How much old data is dropped at a time: takes some milliseconds.
constexpr uint32_t kSlotsDropped = 4096;
constexpr size_t kKeysDropped = 16384;
// How many slots that are to be dropped have their values read ahead.
constexpr uint32_t kSlotsAskedAhead = 256;

Stamp limit_of_fact(const DropLimits& limits, const Fact& fact) {
  Stamp limit = limits.limit;
  if (fact.stamp > limits.unlogged_after && is_unlogged_stamp(fact.stamp)) {
    limit = std::min(limit, limits.unlogged_after);
  }
  // A part of a filter or a sketch has the writes of all racks under one stamp. Rack 0 has written
  // nothing.
  const bool is_blended = fact.kind == FactKind::kPart && is_of_redis_bloom(fact.type);
  const uint8_t rack = stamp_rack(fact.stamp);
  const bool is_known = !is_blended && (rack == 0 || limits.parting.known[rack]);
  if (fact.stamp > limits.parting.after && !is_known) limit = std::min(limit, limits.parting.after);
  return limit;
}

}  // namespace

Stamp DataLineage::keep_known(Stamp known, Stamp horizon) {
  FrameLog* log = replica_.log();
  return log == nullptr ? known : log->keep_known(known, horizon);
}

void DataLineage::keep_lineage(const Lineage& lineage) {
  if (FrameLog* log = replica_.log()) log->keep_lineage(lineage);
}

// Restores the data of a dropped slot that is to stay. False if that must wait: a client may
// receive some of it, and move it to a list that is on disk.
bool DataLineage::merge_later() {
  // The data may be ahead of this node's clock, if that has been set back since.
  const int64_t now_ms = replica_.clock().now_ms(context_.unix_ms());
  const MergeStore::Refusal refusal = merger_.put_back(later_, now_ms);
  if (refusal == MergeStore::Refusal::kNotYet) return false;
  DYNO_CHECK(refusal == MergeStore::Refusal::kNone);
  later_.clear();
  later_.shrink_to_fit();
  return true;
}

// Drops only some slots at a time, so that other work can continue.
bool DataLineage::drop_until(const DropLimits& limits, const SlotSet& spared) {
  const Stamp limit = limits.least();
  dropped_until_ = std::max(dropped_until_, std::min(limits.limit, limits.parting.after));
  if (dropping_ != limits) {
    next_dropped_ = 0;
    slot_drop_.reset();
    replica_.become_new_actor();
  }
  dropping_ = limits;
  const auto limit_of = [this](const Fact& fact) { return limit_of_fact(*dropping_, fact); };
  size_t keys = 0;
  if (!merge_later()) return false;
  for (uint32_t end = next_dropped_ + kSlotsDropped;
       next_dropped_ < std::min<uint32_t>(end, kSlotCount) && keys < kKeysDropped;
       ++next_dropped_) {
    auto index = static_cast<SlotIndex>(next_dropped_);
    if (spared.contains(index)) continue;
    {
      std::lock_guard lock(replica_.keyspace().slot(index).lock);
      if (!slot_drop_) slot_drop_.emplace(index, limit, limit_of);
      if (!slot_drop_->save(replica_, context_.unix_ms())) break;
      keys += slot_drop_->drop(replica_, &later_);
      slot_drop_.reset();
      if (replica_.log() != nullptr) replica_.log()->replace_slot(index, later_);
    }
    if (!merge_later()) {
      ++next_dropped_;
      return false;
    }
  }
  if (next_dropped_ < kSlotCount) {
    // A slot that has begun requests only what it has not saved.
    ask_for_slots(next_dropped_ + (slot_drop_ ? 1 : 0), limit);
    return false;
  }
  dropping_.reset();
  return true;
}

void DataLineage::ask_for_slots(uint32_t first, Stamp limit) {
  if (!replica_.keyspace().has_chilled()) return;
  for (uint32_t i = first; i < std::min<uint32_t>(first + kSlotsAskedAhead, kSlotCount); ++i) {
    auto index = static_cast<SlotIndex>(i);
    std::lock_guard lock(replica_.keyspace().slot(index).lock);
    ask_for_later(replica_, index, limit);
  }
}

}  // namespace dyno
