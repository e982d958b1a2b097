// SPDX-License-Identifier: Apache-2.0
//
// A consumer group of a stream: how far it has read, its consumers, and the entries that were
// delivered to them and are not acknowledged yet.
//
// Always true: each pending entry is in the list of exactly one consumer. One that XNACK has
// *released* belongs to nobody(), which is not among consumers().
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "engine/memory/containers.h"
#include "engine/types/stream/stream_id.h"

namespace dyno {

struct StreamConsumer {
  std::string_view name;
  int64_t seen_ms = 0;     // When it last asked for entries.
  int64_t active_ms = -1;  // When it last got some; -1: never.
  // A replica knows of the consumer only through its pending entries, and it goes with the last.
  bool is_implied = false;
  bool is_nobody = false;
  memory::Set<StreamId> pending;  // Changed only by its group.
};

struct PendingEntry {
  StreamConsumer* consumer = nullptr;
  int64_t delivered_ms = 0;  // Of a released entry: a number that orders the releases.
  uint64_t deliveries = 0;

  [[nodiscard]] bool is_released() const { return consumer->is_nobody; }
};

// For counts that clients may set to any number.
[[nodiscard]] inline uint64_t one_more(uint64_t count) {
  return count < INT64_MAX ? count + 1 : count;
}

struct GroupPosition {
  static constexpr int64_t kUnknown = -1;

  StreamId last_id;  // The highest that was delivered.
  int64_t entries_read = kUnknown;
};

// Not thread-safe. Pointers to consumers stay valid until these are erased.
class StreamGroup {
 public:
  using Consumers = memory::NameMap<StreamConsumer>;
  using Pending = memory::Map<StreamId, PendingEntry>;

  StreamGroup() { nobody_.is_nobody = true; }
  StreamGroup(const StreamGroup&) = delete;
  StreamGroup& operator=(const StreamGroup&) = delete;

  // REQUIRES: this group is new.
  void copy_from(const StreamGroup& other);

  [[nodiscard]] const Consumers& consumers() const { return consumers_; }
  [[nodiscard]] StreamConsumer* find_consumer(std::string_view consumer);
  // REQUIRES: there is none of that name.
  StreamConsumer& add_consumer(std::string_view consumer, int64_t seen_ms);
  // REQUIRES: it has no pending entries.
  void erase_consumer(const StreamConsumer& consumer);

  [[nodiscard]] StreamConsumer& nobody() { return nobody_; }
  [[nodiscard]] const memory::Set<StreamId>& released() const { return nobody_.pending; }
  // In the order of their release.
  [[nodiscard]] std::vector<StreamId> released_in_turn() const;
  // The entry for one that is released now.
  [[nodiscard]] PendingEntry next_release(uint64_t deliveries);

  [[nodiscard]] const Pending& pending() const { return pending_; }
  [[nodiscard]] const PendingEntry* find_pending(StreamId id) const;
  // These return the consumer that had the entry, or null.
  StreamConsumer* put_pending(StreamId id, const PendingEntry& entry);
  StreamConsumer* erase_pending(StreamId id);

  // The position of a copy that cannot have late entries: it repeats some rather than skip any.
  [[nodiscard]] GroupPosition position_before_late() const;
  // Whether it has no state that only replicas have: late entries, the turns of releases, or
  // anything implied.
  [[nodiscard]] bool is_plain() const;

  [[nodiscard]] size_t memory_bytes() const;
  // Frees about `budget` pending entries; true when none is left. The group is useless afterwards.
  bool destroy_some(size_t budget);

  std::string_view name;
  GroupPosition position;
  // Entries that came from another replica when the group had passed their IDs. They are delivered
  // first.
  memory::Set<StreamId> late;
  // A replica knows of the group only through its consumers and pending entries, and it goes with
  // the last.
  bool is_implied = false;

 private:
  Consumers consumers_;
  Pending pending_;
  StreamConsumer nobody_;
  int64_t last_release_ = 0;
};

}  // namespace dyno
