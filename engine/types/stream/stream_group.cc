// SPDX-License-Identifier: Apache-2.0
#include "engine/types/stream/stream_group.h"

#include <algorithm>
#include <utility>

#include "protocol/check.h"

namespace dyno {

void StreamGroup::copy_from(const StreamGroup& other) {
  position = other.position;
  late = other.late;
  for (const auto& [consumer_name, consumer] : other.consumers_) {
    StreamConsumer& copy = add_consumer(consumer_name, consumer.seen_ms);
    copy.active_ms = consumer.active_ms;
    for (const StreamId id : consumer.pending) {
      const PendingEntry& entry = *other.find_pending(id);
      put_pending(id, {&copy, entry.delivered_ms, entry.deliveries});
    }
  }
  for (const StreamId id : other.released_in_turn()) {
    put_pending(id, next_release(other.find_pending(id)->deliveries));
  }
}

std::vector<StreamId> StreamGroup::released_in_turn() const {
  std::vector<StreamId> ids(released().begin(), released().end());
  std::ranges::stable_sort(ids, {}, [this](StreamId id) { return find_pending(id)->delivered_ms; });
  return ids;
}

PendingEntry StreamGroup::next_release(uint64_t deliveries) {
  return {&nobody_, last_release_ + 1, deliveries};
}

StreamConsumer* StreamGroup::find_consumer(std::string_view consumer) {
  const auto found = consumers_.find(consumer);
  return found == consumers_.end() ? nullptr : &found->second;
}

StreamConsumer& StreamGroup::add_consumer(std::string_view consumer, int64_t seen_ms) {
  const auto [added, is_new] = consumers_.try_emplace(memory::Text(consumer));
  DYNO_CHECK(is_new);
  added->second.name = added->first;
  added->second.seen_ms = seen_ms;
  return added->second;
}

void StreamGroup::erase_consumer(const StreamConsumer& consumer) {
  DYNO_CHECK(consumer.pending.empty());
  consumers_.erase(consumers_.find(consumer.name));
}

const PendingEntry* StreamGroup::find_pending(StreamId id) const {
  const auto found = pending_.find(id);
  return found == pending_.end() ? nullptr : &found->second;
}

StreamConsumer* StreamGroup::put_pending(StreamId id, const PendingEntry& entry) {
  if (entry.is_released()) last_release_ = std::max(last_release_, entry.delivered_ms);
  PendingEntry& kept = pending_.try_emplace(pending_.end(), id)->second;
  StreamConsumer* const former = std::exchange(kept, entry).consumer;
  if (former == entry.consumer) return former;
  if (former != nullptr) former->pending.erase(id);
  entry.consumer->pending.insert(entry.consumer->pending.end(), id);
  return former;
}

StreamConsumer* StreamGroup::erase_pending(StreamId id) {
  const auto found = pending_.find(id);
  if (found == pending_.end()) return nullptr;
  StreamConsumer* const former = found->second.consumer;
  former->pending.erase(former->pending.find(id));
  pending_.erase(found);
  return former;
}

GroupPosition StreamGroup::position_before_late() const {
  return late.empty() ? position : GroupPosition{late.begin()->previous().value_or(StreamId{})};
}

bool StreamGroup::is_plain() const {
  return late.empty() && !is_implied && released().empty() &&
         std::ranges::none_of(consumers_, [](const auto& each) { return each.second.is_implied; });
}

size_t StreamGroup::memory_bytes() const {
  constexpr size_t kIdBytes = memory::kTreeNodeBytes + sizeof(StreamId);
  size_t bytes = pending_.size() * (2 * kIdBytes + sizeof(PendingEntry)) + late.size() * kIdBytes;
  for (const auto& each : consumers_) {
    bytes += memory::kTreeNodeBytes + sizeof(each) + each.first.size();
  }
  return bytes;
}

bool StreamGroup::destroy_some(size_t budget) {
  for (; budget > 0 && !pending_.empty(); --budget) erase_pending(pending_.begin()->first);
  return pending_.empty();
}

}  // namespace dyno
