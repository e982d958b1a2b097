// SPDX-License-Identifier: Apache-2.0
//
// How much of a group's log each member lacks. Only operators are told.
//
// Every member keeps this, from what the leader says. So a new leader knows how far a silent member
// had come, and the count goes on when the entries that it lacks are trimmed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "ring/consensus/log/raft_log.h"

namespace dyno {

class MemberLags {
 public:
  MemberLags(const RaftLog& log, size_t members) : log_(log), reached_(members) {}

  // See Append::settled, in which 0 stands for unknown. A member of which nothing was ever known is
  // taken to have the entries that are trimmed by now.
  void note(std::span<const uint64_t> settled) {
    for (size_t place = 0; place < reached_.size(); ++place) {
      const bool is_known = settled[place] != 0 && settled[place] >= log_.base();
      if (is_known || !reached_[place]) reached_[place] = log_.total_through(settled[place]);
    }
  }
  [[nodiscard]] LogAmount of(size_t place, uint64_t commit) const {
    return log_.total_through(commit).beyond(reached_[place].value_or(log_.total_through(0)));
  }

 private:
  const RaftLog& log_;
  std::vector<std::optional<LogAmount>> reached_;  // By member.
};

}  // namespace dyno
