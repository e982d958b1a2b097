// SPDX-License-Identifier: Apache-2.0
//
// What has become of the writes that other nodes sent to earlier leaders, by Ticket::id
// (ring/coordinator/tickets.h). The first entry with frames of such a write names it, and the same
// or a later one has its reply.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "ring/consensus/log/entry_log.h"

namespace dyno {

// Longer replies are not kept.
inline constexpr size_t kOutcomeReplyBytesMax = size_t{16} << 10;
// Appends to LogEntry::outcomes. Without a reply, the write has begun.
void append_outcome(uint64_t ticket, std::string_view reply, std::string* outcomes);

// Constant once made.
class Outcomes {
 public:
  struct Found {
    enum Kind : uint8_t { kNotApplied, kDone, kUnknown } kind = kUnknown;
    std::string_view reply = {};
  };

  // `bytes`: LogEntry::outcomes of all committed entries that follow the entry `after`.
  Outcomes(uint64_t after, std::string bytes);
  Outcomes(const Outcomes&) = delete;
  Outcomes& operator=(const Outcomes&) = delete;

  // The write is in no entry up to `after`.
  [[nodiscard]] Found find(uint64_t ticket, uint64_t after) const;

 private:
  const uint64_t after_;
  const std::string bytes_;
  std::vector<std::pair<uint64_t, std::string_view>> replies_;  // Sorted.
};

// Those of the latest entries that a member has applied.
class RecentOutcomes {
 public:
  void add(const LogEntry& entry);
  // Writes that were sent before this entry may have taken effect, although the log lacks them.
  void doubt_before(uint64_t index) { doubted_ = std::max(doubted_, index); }
  [[nodiscard]] uint64_t doubted() const { return doubted_; }
  // REQUIRES: the member has applied the log up to `applied`.
  [[nodiscard]] std::shared_ptr<const Outcomes> share(uint64_t applied) const;

 private:
  struct Chunk {
    uint64_t last = 0;
    std::string bytes;
  };

  uint64_t after_ = 0;
  uint64_t doubted_ = 0;
  uint64_t last_ = 0;
  std::deque<Chunk> chunks_;
};

}  // namespace dyno
