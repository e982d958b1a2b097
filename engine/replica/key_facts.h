// SPDX-License-Identifier: Apache-2.0
//
// Writes what a node knows of a key as facts: everything at once, part by part, or only some
// elements. The facts describe the present state and may be merged in any parts.
//
//   state    := header element* gone* shelved* counter* items_gone
//   element  := its value or its counter, then its deadline, since merging the value ends an older
//               deadline
//   gone     := when an element was removed
//   shelved  := a shelved deadline of a field (key_record.h)
//   counter  := the counter of an element that does not exist
//
// REQUIRES: the slot is locked for the lifetime of KeyFacts.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/execution/live_key.h"
#include "engine/keyspace/value.h"
#include "engine/paging/reach.h"
#include "engine/replica/delta/delta.h"
#include "engine/replica/key_history.h"
#include "engine/replica/key_state.h"
#include "engine/types/hash/hash.h"

namespace dyno {

// Where the next part of a state begins. Meaningful only to the node that issued it.
struct StatePlace {
  enum Step : uint8_t { kElements, kGone, kShelved, kCounters, kDead, kDying, kEnd };

  uint8_t step = kElements;
  uint64_t position = 0;  // In the table of the step.
  bool is_head = false;   // These five: identity of a list's next element, or removed one.
  uint32_t index = 0;
  uint64_t stamp = 0;
  int64_t offset = 0;
  uint64_t inserted = 0;
  // The PartCursor of a type with parts is {index, stamp, inserted, name}.
  // A paged table is written in the order of its pages: up to {position, name}, or for a sorted set
  // {stamp, name}. The position of a sorted set is then 1, and is_head is set.
  std::string_view name;

  bool has_gaps = false;  // The step kElements may have passed over some that were incremented.
  Stamp latest = 0;       // Of the key, when its first part was written.

  void visit(auto& codec) {
    codec(step, position, is_head, index, stamp, offset, inserted, name, has_gaps, latest);
  }
};

class KeyFacts {
 public:
  KeyFacts(Replica& replica, int db, std::string_view name, FrameWriter* frame)
      : replica_(replica),
        own_state_(std::in_place, replica, replica.keyspace().hash(name).slot(), db, name),
        state_(*own_state_),
        live_(replica.executor(), db, name, INT64_MIN),
        frame_(frame) {}
  // For a key whose state is open.
  KeyFacts(Replica& replica, KeyState& state, FrameWriter* frame)
      : replica_(replica),
        state_(state),
        live_(replica.executor(), state->db, state.name(), INT64_MIN),
        frame_(frame) {}

  // Leaves out what writes up to `since` have told of the elements of a collection.
  void write_all(int64_t now_ms, Stamp since = 0);
  // Writes from `*place` on until the frame has about `bytes_max`, but always makes progress. Then
  // moves `*place`, whose name points into `*name`, to where the next part begins.
  void write_part(int64_t now_ms, size_t bytes_max, StatePlace* place, std::string* name);
  // Writes the elements that the history has from `begin` on. Returns false and writes nothing if
  // the history lacks some of a string's changes.
  [[nodiscard]] bool write_latest(const KeyHistory& history, uint64_t begin);

  // Writes all that is known of one element. Unless it `may_exist`, the value is not looked at.
  void element(std::string_view name, bool may_exist = true);
  // REQUIRES: the set has it.
  void member(std::string_view name);

  // What write_part() and write_latest() need of a paged value.
  void add_part(const StatePlace& place, Reach* reach);
  void add_latest(const KeyHistory& history, uint64_t begin, Reach* reach);

  // Whether writing the whole state takes long.
  [[nodiscard]] bool is_long(const HistoryLimits& limits);
  // Whether it is a collection, and that takes some tenths of a second, or may on another node.
  [[nodiscard]] bool is_slow_to_copy(const HistoryLimits& limits);
  // Whether it is too much for one answer. An estimate, which includes pages on disk.
  [[nodiscard]] bool is_too_large(const HistoryLimits& limits);
  [[nodiscard]] bool has_tombstones() const { return state_.record().awaits_collection; }
  // Whether the key has expired but was not dropped yet.
  [[nodiscard]] bool is_expired(int64_t now_ms) const {
    return state_.expiry_floor(now_ms) != 0 && !state_.record().lapsed;
  }

 private:
  [[nodiscard]] Key& key() { return live_.key(); }
  [[nodiscard]] bool shows_value(int64_t now_ms) { return key().exists() && !is_expired(now_ms); }
  void add(const Fact& fact);

  void header();
  [[nodiscard]] bool patches(const KeyHistory& history, uint64_t begin);
  void string();
  // Writes elements from `*place` on until the frame has `bytes_max`. Returns true at the end.
  [[nodiscard]] bool elements(size_t bytes_max, StatePlace* place, std::string* name);
  // The same in the order of pages, up to the first one that is away.
  [[nodiscard]] bool paged_elements(size_t bytes_max, StatePlace* place, std::string* name);
  // Where that, or items(), goes on. Nothing if the parts so far were in another order.
  [[nodiscard]] std::optional<Boundary> boundary_of(const StatePlace& place);
  [[nodiscard]] size_t index_of(const StatePlace& place) const;
  [[nodiscard]] bool items(size_t bytes_max, StatePlace* place);
  // Parts (key_parts.cc).
  class OfParts;
  [[nodiscard]] bool parts(size_t bytes_max, StatePlace* place, std::string* name);
  void add_parts(const StatePlace& place, Reach* reach);
  void part(std::string_view name);
  void field(const FieldView& view);
  void scored(std::string_view name, double score);
  void value(FactKind kind, std::string_view name, std::string_view value, double score);
  void live_element(std::string_view name);
  void item(const ItemId& id, std::string_view value);
  // Items of one command that are or were adjacent.
  void items(const ItemId& first, uint32_t count);
  [[nodiscard]] bool is_live(Type type, std::string_view name);

  void gone(Type type, std::string_view name, Stamp stamp);
  // Scans a map, which may be null, from `*place` on with `write`, until the frame has `bytes_max`.
  // Returns true at the end of the map.
  template <class Map, class Write>
  [[nodiscard]] bool from_place(const Map* map, size_t bytes_max, StatePlace* place, Write write);
  [[nodiscard]] bool gone_from(size_t bytes_max, StatePlace* place);
  [[nodiscard]] bool shelved_from(size_t bytes_max, StatePlace* place);
  [[nodiscard]] bool gone_items_from(size_t bytes_max, StatePlace* place);
  [[nodiscard]] bool gone_items(const ItemIds& ids, Stamp stamp, size_t bytes_max,
                                StatePlace* place);
  // The counters that went with the elements: none is sure to, those that were never gone, or those
  // that are live.
  enum class Written : uint8_t { kUnknown, kNeverGone, kLive };
  void write_steps(int64_t now_ms, size_t bytes_max, Written written, StatePlace* place,
                   std::string* name);
  [[nodiscard]] bool counters_from(size_t bytes_max, StatePlace* place, Written written);
  // Whether its element has existed ever since it was incremented. Does not need the value.
  [[nodiscard]] bool was_never_gone(const SharedCounter& counter) const;
  [[nodiscard]] std::optional<SharedCounter> counter_of(Type type, std::string_view name) const;
  void counter(std::string_view name, const SharedCounter& counter);
  void field_deadline(std::string_view name, int64_t deadline_ms);
  void shelved_deadline(std::string_view name, const KeyRecord::FieldDeadline& deadline);

  Replica& replica_;
  std::optional<KeyState> own_state_;
  KeyState& state_;
  LiveKey live_;
  FrameWriter* frame_;
  Stamp since_ = 0;
  Stamp until_ = 0;  // StatePlace::latest.
};

}  // namespace dyno
