// SPDX-License-Identifier: Apache-2.0
#include "src/feed/batch_order.h"

#include <algorithm>
#include <utility>

#include "src/feed/slot_digests.h"

namespace dyno {

bool BatchOrder::add(size_t source, std::string batches, int64_t offset_us) {
  if (batches.empty()) return true;
  Fetched& fetched = queues_[source].emplace_back(Fetched{rounds_ + 1, std::move(batches)});
  std::string_view rest = fetched.bytes;
  while (std::optional<FeedBatch> batch = FeedBatch::take(&rest)) {
    if (batch->is_aborted) continue;
    batch->time_us += offset_us;
    if (batch->part_of) ++parts_[*batch->part_of];
    fetched.batches.push_back(*batch);
  }
  if (fetched.batches.empty()) queues_[source].pop_back();
  return rest.empty();
}

bool BatchOrder::end_round(const Sink& sink) {
  ++rounds_;
  const auto time_of = [](const std::deque<Fetched>& queue) {
    return queue.empty() ? INT64_MAX : queue.front().batches[queue.front().next].time_us;
  };
  for (;;) {
    std::deque<Fetched>& queue = *std::ranges::min_element(queues_, {}, time_of);
    if (queue.empty()) return true;
    Fetched& fetched = queue.front();
    const FeedBatch& batch = fetched.batches[fetched.next];
    const bool waits = queues_.size() > 1 || batch.part_of;
    if (waits && fetched.round + kRoundsApart > rounds_) return true;
    if (!pass(batch, fetched.round, sink)) return false;
    if (++fetched.next == fetched.batches.size()) queue.pop_front();
  }
}

bool BatchOrder::pass(const FeedBatch& batch, uint64_t round, const Sink& sink) {
  if (!batch.part_of && open_.empty()) return sink(batch);
  Open joined{.round = round};
  bool has_all_keys = false;
  for (std::string_view rest = batch.changes; const auto change = FeedChange::take(&rest);) {
    has_all_keys |= change->kind >= FeedChange::Kind::kFlush;
    joined.keys.insert(std::hash<std::string_view>()(change->key));
  }
  for (std::string_view rest = batch.notes; const auto note = SlotDigests::Note::take(&rest);) {
    joined.keys.insert(size_t{note->slot} + 1);
  }
  // Whatever comes after a flush must stay behind it.
  constexpr size_t kAllKeys = 0;
  if (has_all_keys) joined.keys.insert(kAllKeys);
  const std::set<size_t> own_keys = joined.keys;
  open_.remove_if([&](Open& each) {
    const auto is_shared = [&](size_t key) { return each.keys.contains(key); };
    if (!has_all_keys && !is_shared(kAllKeys) && std::ranges::none_of(own_keys, is_shared) &&
        !(batch.part_of && each.awaited.contains(*batch.part_of))) {
      return false;
    }
    joined.round = std::min(joined.round, each.round);
    joined.changes += each.changes;
    joined.notes += each.notes;
    joined.keys.merge(each.keys);
    joined.awaited.merge(each.awaited);
    return true;
  });
  joined.changes += batch.changes;
  joined.notes += batch.notes;
  if (batch.part_of && --parts_[*batch.part_of] != 0) {
    joined.awaited.insert(*batch.part_of);
  } else if (batch.part_of) {
    parts_.erase(*batch.part_of);
    joined.awaited.erase(*batch.part_of);
  }
  if (joined.awaited.empty()) {
    return sink({.time_us = batch.time_us, .changes = joined.changes, .notes = joined.notes});
  }
  open_.push_back(std::move(joined));
  return true;
}

uint64_t BatchOrder::passed() const {
  uint64_t first_left = rounds_ + 1;
  for (const std::deque<Fetched>& queue : queues_) {
    if (!queue.empty()) first_left = std::min(first_left, queue.front().round);
  }
  for (const Open& each : open_) first_left = std::min(first_left, each.round);
  return first_left - 1;
}

}  // namespace dyno
