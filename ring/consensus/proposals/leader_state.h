// SPDX-License-Identifier: Apache-2.0
//
// This node's state as the leader of one group in one term: the open entry, the commit index and
// the lease. The group's log belongs to the thread of lane 0, and this is the part of it that the
// threads which run commands share. Thread-safe.
//
// A command runs at once. While its slots are still locked, it adds its writes to the open entry,
// and each of the slots gets that entry's index as its *mark*. A later read sees from the mark
// which entry must be committed before it may reply (commit_wait.h).
//
// The object outlives its term, until it is known which of its entries were committed.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "ring/consensus/log/groups.h"
#include "ring/consensus/log/raft_log.h"
#include "ring/consensus/log/reply_table.h"

namespace dyno {

class LeaderState {
 public:
  static constexpr uint64_t kNoIndex = UINT64_MAX;
  // While more is uncommitted, writes wait.
  static constexpr uint64_t kUncommittedBytesMax = uint64_t{32} << 20;
  // While more is, large writes queue for the followers (ring/coordinator/write_throttle.h).
  static constexpr uint64_t kBacklogBytes = uint64_t{512} << 10;

  // Hears of all leader states of a node, under their locks.
  class Keeper {
   public:
    virtual ~Keeper() = default;
    // It has opened an entry.
    virtual void note_opened(std::shared_ptr<LeaderState> leader_state, Stamp stamp) = 0;
    virtual void note_closed(GroupId group, const SharedEntry& entry) = 0;
  };
  struct Written {
    std::span<const Token> tokens;  // None: it may concern all keys.
    Stamp stamp = 0;                // The oldest; 0: none.
    std::string_view frames;
    uint32_t seal = 0;
    uint64_t request_id = 0;  // Not 0: see append_logged_reply().
    std::string_view reply = {};
    std::string_view replies = {};  // Of other requests.
    std::string_view records = {};
    bool is_apart = false;  // It gets an entry of its own.
    // Unless null, the string of `frames`, which the entry may take instead of copying it.
    std::string* spare_frames = nullptr;
  };

  // Its first entry gets the index `first`.
  [[nodiscard]] static std::shared_ptr<LeaderState> begin(Group group, uint64_t term,
                                                          uint64_t first, Keeper& keeper);

  [[nodiscard]] const Group& group() const { return group_; }
  [[nodiscard]] uint64_t term() const { return term_; }
  [[nodiscard]] uint64_t first() const { return first_; }
  [[nodiscard]] uint64_t last() const { return last_.load(); }
  // The last entry that may have written the token's slot, which is committed if it is before
  // first(). Ask after reading the slot.
  [[nodiscard]] uint64_t mark_of(Token token) const {
    return std::max(marks_[slot_of(token) % kMarks].load(), mark_of_all_.load());
  }
  [[nodiscard]] bool is_committed(uint64_t index) const { return index <= commit_.load(); }
  // The entry will never be committed; or, if is_doubtful(), this node will never know.
  [[nodiscard]] bool is_lost(uint64_t index) const { return index >= lost_from_.load(); }
  [[nodiscard]] bool is_decided() const { return is_lost(commit_.load() + 1); }
  [[nodiscard]] bool is_doubtful() const { return is_doubtful_.load(); }
  // These entries are lost, and the keys no longer have their writes. Until then the writes may
  // yet take effect, since the keys may turn out to be the last copies (dirty_keys.h).
  [[nodiscard]] bool is_undone(uint64_t first, uint64_t last) const {
    return first >= undone_from_.load() && last <= undone_through_.load();
  }
  // No other leader can have been elected until then.
  [[nodiscard]] bool has_lease_at(int64_t mono_us) const { return mono_us < lease_us_.load(); }
  [[nodiscard]] int64_t lease_us() const { return lease_us_.load(); }
  // Some follower may have a read lease, and so answer with what an uncommitted write has replaced.
  [[nodiscard]] bool has_readers() const { return has_readers_.load(); }
  // False: the node has stepped down, and its lease will not grow.
  [[nodiscard]] bool is_leading() const { return is_leading_.load(); }
  [[nodiscard]] bool is_full() const { return uncommitted_bytes_.load() > kUncommittedBytesMax; }
  [[nodiscard]] bool has_backlog() const { return uncommitted_bytes_.load() > kBacklogBytes; }
  // Of the writes that were sent to earlier leaders. REQUIRES: it has served.
  [[nodiscard]] const ReplyTable& reply_table() const { return *reply_table_; }

  // Returns the index of the entry. `store` queues the same writes for the keys on disk. It is
  // called under this object's lock, so that the disk never has those writes without their entry,
  // and never calls the entry applied while it lacks them.
  uint64_t write(const Written& written, const std::function<void()>& store);
  // The open entry takes no more.
  void close_entry();

  // The rest is for the group's log.
  [[nodiscard]] std::vector<SharedEntry> take_entries();
  // Takes the last entries that the log may get. All later ones are lost at once.
  [[nodiscard]] std::vector<SharedEntry> end();
  // Marks the slots of an entry that an earlier process has written.
  void restore(uint64_t index, std::span<const Token> tokens);
  // Before it first serves.
  void inherit(std::shared_ptr<const ReplyTable> table) { reply_table_ = std::move(table); }
  void commit(uint64_t index) { commit_.store(std::max(commit_.load(), index)); }
  void set_uncommitted_bytes(uint64_t bytes) { uncommitted_bytes_.store(bytes); }
  void lose_from(uint64_t index, bool is_doubtful);
  void doubt() { is_doubtful_.store(true); }
  // All lost entries that have been taken are undone. Returns whether that is news.
  bool note_undone();
  void extend_lease(int64_t until_us) { lease_us_.store(std::max(lease_us_.load(), until_us)); }
  void set_readers(bool has_readers) { has_readers_.store(has_readers); }
  void step_down(int64_t now_us);

 private:
  static constexpr size_t kMarks = 4096;

  LeaderState(Group group, uint64_t term, uint64_t first, Keeper& keeper);
  void mark(uint64_t index, std::span<const Token> tokens);
  void close_locked();

  const Group group_;
  const uint64_t term_;
  const uint64_t first_;
  Keeper& keeper_;
  std::weak_ptr<LeaderState> self_;
  std::shared_ptr<const ReplyTable> reply_table_;
  std::atomic<uint64_t> commit_;
  std::atomic<uint64_t> lost_from_{kNoIndex};
  std::atomic<uint64_t> undone_from_{kNoIndex};
  std::atomic<uint64_t> undone_through_{0};
  uint64_t taken_ = 0;  // The last entry that the log's thread has taken.
  std::atomic<int64_t> lease_us_{INT64_MIN};
  std::atomic<bool> is_leading_{true};
  std::atomic<bool> has_readers_{false};
  std::atomic<bool> is_doubtful_{false};
  std::atomic<uint64_t> uncommitted_bytes_{0};
  std::atomic<uint64_t> mark_of_all_{0};
  std::array<std::atomic<uint64_t>, kMarks> marks_{};
  std::atomic<uint64_t> last_;
  std::mutex mutex_;  // Guards the rest.
  std::shared_ptr<LogEntry> open_;
  std::vector<SharedEntry> closed_;
};
using SharedLeaderState = std::shared_ptr<LeaderState>;

// One for each group whose commands a node runs at one moment.
struct LeaderStates {
  // Null if there is none.
  [[nodiscard]] LeaderState* of(Token token) const {
    const auto covers = [token](const SharedLeaderState& each) {
      return each->group().covers(token);
    };
    const auto found = std::ranges::find_if(all, covers);
    return found == all.end() ? nullptr : found->get();
  }

  std::vector<SharedLeaderState> all;
};
using SharedLeaderStates = std::shared_ptr<const LeaderStates>;

}  // namespace dyno
