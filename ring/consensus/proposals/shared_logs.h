// SPDX-License-Identifier: Apache-2.0
//
// The logs of a node belong to the thread of lane 0. This is where the other threads meet it: those
// that run commands announce new entries and learn of commits, and the thread that writes the disk
// fetches the entries to store. Thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

#include "ring/consensus/proposals/commit_wait.h"
#include "ring/consensus/proposals/held_publications.h"
#include "ring/consensus/proposals/leader_state.h"
#include "ring/consensus/proposals/write_intent.h"
#include "ring/consensus/raft/log_records.h"

namespace dyno {

class SharedLogs final : public LeaderState::Keeper {
 public:
  static constexpr Stamp kNoLimit = UINT64_MAX;

  // What lane 0 publishes.
  struct Summary {
    // The oldest write of this node's entries that a member may lack, and that other holders do.
    std::map<NodeIndex, Stamp> unsettled;
    Stamp unshipped = kNoLimit;
    // Those of which the keys may have uncommitted writes.
    std::vector<SharedLeaderState> undecided;
    std::vector<std::shared_ptr<const SlotSet>> dirty;  // See dirty_keys.h.
  };

  // `is_durable`: somebody calls take_entries().
  SharedLogs(uint16_t lanes, bool is_durable) : is_durable_(is_durable), waits_(lanes) {}

  void note_opened(SharedLeaderState leader_state, Stamp stamp) override;
  void note_closed(GroupId group, const SharedEntry& entry) override;

  // For the thread that writes the disk, after it has taken some changes of keys: the entries that
  // must be written before them.
  [[nodiscard]] std::vector<GroupEntry> take_entries();

  // For lanes.
  // True once when lane 0 has entries to send.
  [[nodiscard]] bool take_wake() { return is_due_.load() && is_due_.exchange(false); }
  // The lane wants the note LogsMoved when the outcome of a commit wait may have changed.
  void await(uint16_t lane) { waits_[lane].store(true); }
  // Changes with each such moment. Read it after await().
  [[nodiscard]] uint64_t moves() const { return moves_.load(); }
  // A stream's watermark says that the node has all writes up to it, those in logs too.
  [[nodiscard]] Stamp limit_watermark(NodeIndex to, Stamp watermark) const;
  // What must be confirmed before another node gets the state of these tokens, which was just read.
  [[nodiscard]] CommitWait commit_wait_for(std::span<const TokenRange> ranges) const;
  [[nodiscard]] HeldPublications& messages() { return messages_; }
  [[nodiscard]] WriteIntents& intents() { return intents_; }
  // Null unless the node grants locks. To be set before lane 0 begins.
  void set_locks(IntentLocks* locks) { locks_ = locks; }
  [[nodiscard]] IntentLocks* locks() const { return locks_; }
  // A client's write is about to run outside the logs, so that this node alone may have it.
  void note_unlogged() {
    if (!has_unlogged_.load(std::memory_order_relaxed)) has_unlogged_.store(true);
  }
  [[nodiscard]] bool take_unlogged() { return has_unlogged_.exchange(false); }
  // See take_wake().
  void wake_steward() { is_due_.store(true); }

  // For lane 0.
  [[nodiscard]] bool has_written() const { return has_written_.load(); }
  // Those that have new entries. All members count as lacking these until publish().
  [[nodiscard]] std::vector<SharedLeaderState> take_written();
  void publish(Summary summary);
  // The outcome of some commit wait may have changed. Returns the lanes that wait, but for lane 0.
  [[nodiscard]] std::vector<uint16_t> note_move();

 private:
  // REQUIRES: mutex_ is locked.
  void add_undecided(const SharedLeaderState& leader_state);

  const bool is_durable_;
  std::vector<std::atomic<bool>> waits_;  // By lane.
  std::atomic<uint64_t> moves_{0};
  std::atomic<bool> is_due_{false};
  std::atomic<bool> has_written_{false};
  std::atomic<bool> has_unlogged_{false};
  HeldPublications messages_;
  WriteIntents intents_;
  IntentLocks* locks_ = nullptr;
  mutable std::mutex mutex_;  // Guards the rest, and is locked after that of a leader state.
  std::vector<SharedLeaderState> written_;
  Stamp oldest_written_ = kNoLimit;
  Stamp oldest_taken_ = kNoLimit;
  Summary summary_;
  std::vector<GroupEntry> unstored_;
};

}  // namespace dyno
