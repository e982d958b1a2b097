// SPDX-License-Identifier: Apache-2.0
//
// A place in a node's history of a key (engine/replica/key_history.h). The node numbers the history
// from 1 as it learns of writes. A question says up to which place the asker has the key's state;
// the answer says which place the asker reaches with it.
#pragma once

#include <cstdint>

namespace dyno {

struct HistoryPlace {
  uint64_t history = 0;
  uint64_t next = 0;

  // For a node that has no place yet and would rather ask again soon than receive all of a large
  // key.
  [[nodiscard]] static constexpr HistoryPlace waiting() { return {0, 1}; }
  [[nodiscard]] bool is_waiting() const { return history == 0 && next != 0; }
  // The answer when sending everything would take long: nothing learned before this place was sent.
  // With `tombstones`, the version sent along does not cover what was removed.
  [[nodiscard]] constexpr HistoryPlace postponed(bool tombstones) const {
    return {history, if_told().next | kPostponed | (tombstones ? kHasTombstones : 0)};
  }
  [[nodiscard]] bool is_postponed() const { return (next & kPostponed) != 0; }
  [[nodiscard]] bool has_tombstones() const { return (next & kHasTombstones) != 0; }
  [[nodiscard]] constexpr HistoryPlace if_told() const {
    return {history, next & ~(kPostponed | kHasTombstones)};
  }
  [[nodiscard]] bool is_somewhere() const { return history != 0 && next != 0 && !is_postponed(); }

  // Both places belong to the same node.
  [[nodiscard]] bool reaches(HistoryPlace other) const {
    return history == other.history && next >= other.next;
  }

  void visit(auto& codec) { codec(history, next); }
  friend bool operator==(const HistoryPlace&, const HistoryPlace&) = default;

 private:
  static constexpr uint64_t kPostponed = uint64_t{1} << 63;
  static constexpr uint64_t kHasTombstones = uint64_t{1} << 62;
};

}  // namespace dyno
