// SPDX-License-Identifier: Apache-2.0
#include "src/feed/unit_order.h"

#include <algorithm>
#include <utility>

#include "src/feed/slot_digests.h"

namespace dyno {

bool UnitOrder::add(size_t source, std::string units, int64_t offset_us) {
  if (units.empty()) return true;
  Batch& batch = queues_[source].emplace_back(Batch{rounds_ + 1, std::move(units)});
  std::string_view rest = batch.bytes;
  while (std::optional<FeedUnit> unit = FeedUnit::take(&rest)) {
    if (unit->is_aborted) continue;
    unit->time_us += offset_us;
    if (unit->part_of) ++parts_[*unit->part_of];
    batch.units.push_back(*unit);
  }
  if (batch.units.empty()) queues_[source].pop_back();
  return rest.empty();
}

bool UnitOrder::end_round(const Sink& sink) {
  ++rounds_;
  const auto time_of = [](const std::deque<Batch>& queue) {
    return queue.empty() ? INT64_MAX : queue.front().units[queue.front().next].time_us;
  };
  for (;;) {
    std::deque<Batch>& queue = *std::ranges::min_element(queues_, {}, time_of);
    if (queue.empty()) return true;
    Batch& batch = queue.front();
    const FeedUnit& unit = batch.units[batch.next];
    const bool waits = queues_.size() > 1 || unit.part_of;
    if (waits && batch.round + kRoundsApart > rounds_) return true;
    if (!pass(unit, batch.round, sink)) return false;
    if (++batch.next == batch.units.size()) queue.pop_front();
  }
}

bool UnitOrder::pass(const FeedUnit& unit, uint64_t round, const Sink& sink) {
  if (!unit.part_of && open_.empty()) return sink(unit);
  Open joined{.round = round};
  bool has_all_keys = false;
  for (std::string_view rest = unit.changes; const auto change = FeedChange::take(&rest);) {
    has_all_keys |= change->kind >= FeedChange::Kind::kFlush;
    joined.keys.insert(std::hash<std::string_view>()(change->key));
  }
  for (std::string_view rest = unit.notes; const auto note = SlotDigests::Note::take(&rest);) {
    joined.keys.insert(size_t{note->slot} + 1);
  }
  // Whatever comes after a flush must stay behind it.
  constexpr size_t kAllKeys = 0;
  if (has_all_keys) joined.keys.insert(kAllKeys);
  const std::set<size_t> own_keys = joined.keys;
  open_.remove_if([&](Open& each) {
    const auto is_shared = [&](size_t key) { return each.keys.contains(key); };
    if (!has_all_keys && !is_shared(kAllKeys) && std::ranges::none_of(own_keys, is_shared) &&
        !(unit.part_of && each.awaited.contains(*unit.part_of))) {
      return false;
    }
    joined.round = std::min(joined.round, each.round);
    joined.changes += each.changes;
    joined.notes += each.notes;
    joined.keys.merge(each.keys);
    joined.awaited.merge(each.awaited);
    return true;
  });
  joined.changes += unit.changes;
  joined.notes += unit.notes;
  if (unit.part_of && --parts_[*unit.part_of] != 0) {
    joined.awaited.insert(*unit.part_of);
  } else if (unit.part_of) {
    parts_.erase(*unit.part_of);
    joined.awaited.erase(*unit.part_of);
  }
  if (joined.awaited.empty()) {
    return sink({.time_us = unit.time_us, .changes = joined.changes, .notes = joined.notes});
  }
  open_.push_back(std::move(joined));
  return true;
}

uint64_t UnitOrder::passed() const {
  uint64_t first_left = rounds_ + 1;
  for (const std::deque<Batch>& queue : queues_) {
    if (!queue.empty()) first_left = std::min(first_left, queue.front().round);
  }
  for (const Open& each : open_) first_left = std::min(first_left, each.round);
  return first_left - 1;
}

}  // namespace dyno
