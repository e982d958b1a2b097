// SPDX-License-Identifier: Apache-2.0
//
// The timestamps of the entries that this member has written as the leader, for as long as another
// member may lack them. The watermark of a replication stream promises that the receiver has all of
// this node's writes up to it, and tombstone GC relies on that
// (ring/repair/completeness/frontier.h). So watermarks must stay below these timestamps.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>

#include "ring/consensus/log/raft_log.h"

namespace dyno {

class UnsettledStamps {
 public:
  static constexpr Stamp kNone = UINT64_MAX;

  // REQUIRES: it is the last of the log.
  void add(const LogEntry& entry) {
    if (entry.stamp == 0) return;
    while (!spans_.empty() && spans_.back().oldest >= entry.stamp) spans_.pop_back();
    if (spans_.size() == kSpansMax) thin_out();
    spans_.push_back({entry.index, entry.stamp});
  }
  // Of the entries after that index.
  [[nodiscard]] Stamp oldest_after(uint64_t index) const {
    const auto found = std::ranges::upper_bound(spans_, index, {}, &Span::last);
    return found == spans_.end() ? kNone : found->oldest;
  }
  // All members have the entries up to there.
  void settle(uint64_t index) {
    while (!spans_.empty() && spans_.front().last <= index) spans_.pop_front();
  }
  // The log has no entries after that one any more.
  void truncate(uint64_t index) {
    Stamp oldest = kNone;
    for (; !spans_.empty() && spans_.back().last > index; spans_.pop_back()) {
      oldest = spans_.back().oldest;
    }
    const uint64_t covered = spans_.empty() ? 0 : spans_.back().last;
    if (oldest != kNone && covered < index) spans_.push_back({index, oldest});
  }

 private:
  static constexpr size_t kSpansMax = 4096;
  // The entries after those of the span before. Both fields ascend.
  struct Span {
    uint64_t last = 0;
    Stamp oldest = 0;
  };

  void thin_out() {
    constexpr auto kJoined = static_cast<ptrdiff_t>(kSpansMax / 2);
    spans_[kJoined].oldest = spans_.front().oldest;
    spans_.erase(spans_.begin(), spans_.begin() + kJoined);
  }

  std::deque<Span> spans_;
};

}  // namespace dyno
