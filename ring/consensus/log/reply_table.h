// SPDX-License-Identifier: Apache-2.0
//
// The table of replies by request ID, which keeps a retried write from running twice
// (ring/coordinator/write_retries.h). The log has the RequestId::number of a forwarded write in the
// first entry with its frames, and its reply in the same or a later entry. Each member collects
// these as it applies entries. So a new leader knows what has become of writes sent to earlier
// leaders.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "ring/consensus/log/raft_log.h"

namespace dyno {

// A longer reply is kept only if a pop would lose its element with it.
inline constexpr size_t kLoggedReplyBytesMax = size_t{16} << 10;
// Appends to LogEntry::replies. Without a reply, the write has begun.
void append_logged_reply(uint64_t request_id, std::string_view reply, std::string* replies);

// Constant once made.
class ReplyTable {
 public:
  struct Found {
    enum Kind : uint8_t { kNotApplied, kDone, kUnknown } kind = kUnknown;
    std::string_view reply = {};
  };

  // `bytes`: LogEntry::replies of all committed entries that follow the entry `after`.
  ReplyTable(uint64_t after, std::string bytes);
  ReplyTable(const ReplyTable&) = delete;
  ReplyTable& operator=(const ReplyTable&) = delete;

  // The write is in no entry up to `after`.
  [[nodiscard]] Found find(uint64_t request_id, uint64_t after) const;

 private:
  const uint64_t after_;
  const std::string bytes_;
  std::vector<std::pair<uint64_t, std::string_view>> replies_;  // Sorted.
};

// Those of the latest entries that a member has applied.
class RecentReplies {
 public:
  void add(const LogEntry& entry);
  // Writes that were sent before this entry may have taken effect, although the log lacks them.
  void doubt_before(uint64_t index) { doubted_ = std::max(doubted_, index); }
  [[nodiscard]] uint64_t doubted() const { return doubted_; }
  // REQUIRES: the member has applied the log up to `applied`.
  [[nodiscard]] std::shared_ptr<const ReplyTable> share(uint64_t applied) const;

 private:
  struct Chunk {
    uint64_t last = 0;
    std::string bytes = {};
    bool is_long = false;  // One entry, with a reply of over kLoggedReplyBytesMax.
  };

  uint64_t after_ = 0;
  uint64_t doubted_ = 0;
  uint64_t last_ = 0;
  std::deque<Chunk> chunks_;
  size_t short_bytes_ = 0;
  size_t long_bytes_ = 0;
};

}  // namespace dyno
