// SPDX-License-Identifier: Apache-2.0
//
// A follower's end of the replication: makes its log equal to the leader's, and says how far it is.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "protocol/log_messages.h"
#include "ring/consensus/log/raft_log.h"

namespace dyno {

class LogReceiver {
 public:
  // What a message has done besides appending.
  struct Changes {
    std::vector<SharedEntry> removed;
    // After this index the log has skipped entries, or has had committed ones that the leader
    // lacks.
    std::optional<uint64_t> reset_at;
    bool has_all = false;  // Of what the leader had when this member first heard from it.
  };

  explicit LogReceiver(RaftLog& log) : log_(log) {}

  // `applied`: entries after it are not dropped while they may be committed. REQUIRES: it is from
  // the leader of the latest term.
  [[nodiscard]] Changes receive(const Append& message, uint64_t applied, uint64_t* commit);
  // Without what the member says of its keys. None if nothing is to be said.
  [[nodiscard]] std::optional<Appended> take_answer(uint64_t stored, uint64_t applied);
  // The next answer is not to wait for the disk.
  void hurry() { is_urgent_ = true; }

 private:
  void truncate(uint64_t index, uint64_t* commit, Changes* changes);
  [[nodiscard]] bool begin_anew(const Append& message, uint64_t applied, uint64_t* commit,
                                Changes* changes);
  [[nodiscard]] bool add_pieces(const Append& message, uint64_t* commit, Changes* changes);

  RaftLog& log_;
  Appended answer_;
  uint64_t matched_ = 0;     // The log is the leader's up to here.
  uint64_t first_last_ = 0;  // Append::last of the term's first message.
  std::shared_ptr<LogEntry> partial_;
  bool is_urgent_ = false;
};

}  // namespace dyno
