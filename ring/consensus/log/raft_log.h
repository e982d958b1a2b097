// SPDX-License-Identifier: Apache-2.0
//
// A member's copy of its group's log: the entries that are not trimmed yet, and the terms of all.
// Indexes begin at 1.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "engine/replica/delta/log_entry.h"
#include "protocol/log_messages.h"
#include "ring/consensus/log/log_amount.h"

namespace dyno {

// The last index up to which two logs are known to be equal.
[[nodiscard]] uint64_t common_prefix(std::span<const TermStart> a, uint64_t a_last,
                                     std::span<const TermStart> b, uint64_t b_last);

class RaftLog {
 public:
  [[nodiscard]] uint64_t base() const { return base_; }  // The index before the first entry.
  [[nodiscard]] uint64_t last() const { return base_ + held_.size(); }
  [[nodiscard]] uint64_t last_term() const { return term_at(last()); }
  // 0: there is no such entry, or its term is too old to be known.
  [[nodiscard]] uint64_t term_at(uint64_t index) const;
  [[nodiscard]] const std::vector<TermStart>& history() const { return history_; }
  // REQUIRES: base() < index <= last().
  [[nodiscard]] const SharedEntry& at(uint64_t index) const {
    return held_[index - base_ - 1].entry;
  }
  // The memory of those of the entries after the one index, up to the other, that are held.
  [[nodiscard]] uint64_t bytes_between(uint64_t after, uint64_t through) const;
  // A running total, of which only differences have a meaning. An index before base() counts as
  // that, and one after last() likewise.
  [[nodiscard]] const LogAmount& total_through(uint64_t index) const;

  // REQUIRES: its index follows last(), and its term is not before last_term().
  void append(SharedEntry entry);
  // Removes the entries after `index`, and returns them. REQUIRES: base() <= index.
  [[nodiscard]] std::vector<SharedEntry> truncate(uint64_t index);
  // Frees the entries up to `index`.
  void trim(uint64_t index);
  // Becomes a log without entries that ends at `index`.
  void reset(uint64_t index, std::vector<TermStart> history);

 private:
  struct Held {
    SharedEntry entry;
    LogAmount total;
  };

  void drop_later_terms();

  uint64_t base_ = 0;
  LogAmount base_total_;
  std::deque<Held> held_;
  std::vector<TermStart> history_;
};

}  // namespace dyno
