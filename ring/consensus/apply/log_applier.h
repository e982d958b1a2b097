// SPDX-License-Identifier: Apache-2.0
//
// Keeps a member's keys in step with its log. It merges committed entries, in order. When an entry
// of the member's own has left the log, it has the keys of that entry replaced (dirty_keys.h).
//
// An *own* entry is one that this node has written as the leader. Its keys have those writes
// already. It is *rejected* when a later leader's log replaces it.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <utility>
#include <vector>

#include "ring/consensus/apply/catch_up.h"
#include "ring/consensus/apply/dirty_keys.h"
#include "ring/consensus/log/raft_log.h"
#include "ring/consensus/log/reply_table.h"
#include "ring/core/entry_store.h"
#include "ring/core/machine.h"

namespace dyno {

class LogApplier {
 public:
  LogApplier(GroupId group, const RaftLog& log, EntryStore& store, KeyCatchUp& catch_up,
             DirtyKeys& dirty)
      : group_(group), log_(log), store_(store), catch_up_(catch_up), dirty_(dirty) {}

  [[nodiscard]] uint64_t applied() const { return applied_; }
  [[nodiscard]] uint32_t seal() const { return seal_; }
  [[nodiscard]] std::shared_ptr<const ReplyTable> reply_table() const {
    return recent_replies_.share(applied_);
  }
  // The keys may get writes that the log lacks, and that were sent before this entry.
  void doubt_before(uint64_t index) { recent_replies_.doubt_before(index); }
  [[nodiscard]] UndoStatus undo_status() const {
    return {suffix_term(), recent_replies_.doubted()};
  }
  // The keys have the log up to there, or will get it from other nodes. They may lack the own
  // entries that it has now.
  void begin_at(uint64_t applied, uint32_t seal);
  void note_seal(uint32_t seal) { seal_ = std::max(seal_, seal); }
  // They lack one of the own entries that the log has now.
  void doubt_own() { doubted_ = log_.last(); }
  // Does a turn's share of the work. Returns the own entries that it has passed.
  [[nodiscard]] std::vector<SharedEntry> apply(Now now, uint64_t commit);

  // One of its own has left the log. The disk must keep it until undo() has returned it, and have
  // what this tells `catch_up` before undo().
  void reject(SharedEntry entry);
  // The same for frames that the keys may have, and no entry. Unless the disk `is_stored` with the
  // keys, memory has them and the disk does not.
  void reject(std::string_view frames, bool is_stored);
  // It has left the log too, but may have been committed, and is merged.
  void salvage(SharedEntry entry);
  [[nodiscard]] bool has_rejected() const { return !rejected_.empty() || !is_clean(); }
  // The keys have the entries that are applied, and no others.
  [[nodiscard]] bool is_clean() const { return dirty_.empty() && replayed_ == kNoReplay; }
  // It is about to merge entries again that it has applied.
  [[nodiscard]] bool will_replay() const { return dirty_.is_swapping() || replayed_ != kNoReplay; }
  // Those that undo() has yet to return.
  [[nodiscard]] std::vector<SharedEntry> rejected() const;
  // The rejected entries with writes, if the keys are exactly what the log would give with those at
  // its end. That takes a log without any write since they have left it.
  [[nodiscard]] std::vector<SharedEntry> suffix() const;
  // Those have been appended to the log again. undo() returns the former ones.
  void note_proposed() { dirty_.note_proposed(); }
  // A restart from here on would find just the writes of the log and of the rejected entries.
  [[nodiscard]] bool keeps_suffix() const {
    return has_suffix_ && !will_replay() && !dirty_.has_forgotten() && !dirty_.may_forget();
  }
  // A rejected entry may rest on writes that the keys no longer have.
  void break_suffix() { has_suffix_ = false; }
  // The oldest of the rejected entries; UINT64_MAX: none.
  [[nodiscard]] Stamp rejected_stamp() const {
    return has_rejected() ? rejected_stamp_ : UINT64_MAX;
  }
  // Returns the entries that are undone, or salvaged. Those of its own that are salvaged count as
  // committed.
  [[nodiscard]] std::vector<SharedEntry> undo(Now now, std::vector<SharedEntry>* committed);

  // True once when dirty keys were kept, so that rejected writes have taken effect.
  [[nodiscard]] bool take_kept() { return std::exchange(has_kept_, false); }

  // For apply(), and for undo().
  [[nodiscard]] int64_t next_timeout() const { return is_paused() ? kNever : due_us_; }
  [[nodiscard]] int64_t next_undo_us() const {
    return !dirty_.empty() ? dirty_.next_timeout() : has_rejected() ? due_us_ : kNever;
  }

 private:
  static constexpr uint64_t kNoReplay = UINT64_MAX;

  struct Rejected {
    SharedEntry entry;  // Its index is 0 if it has never been in a log.
    bool is_salvaged = false;
  };

  // False: it has to go on later.
  [[nodiscard]] bool merge(Now now, const LogEntry& entry, size_t* merged_bytes,
                           size_t* bytes_left);
  [[nodiscard]] bool is_paused() const {
    return dirty_.empty() ? has_rejected() : dirty_.is_swapping();
  }
  void soil(std::string_view frames);
  [[nodiscard]] uint64_t suffix_term() const;
  [[nodiscard]] bool replay(Now now);
  [[nodiscard]] bool clean_keys(Now now);

  const GroupId group_;
  const RaftLog& log_;
  EntryStore& store_;
  KeyCatchUp& catch_up_;
  DirtyKeys& dirty_;
  uint64_t applied_ = 0;
  size_t merged_bytes_ = 0;        // Of the next entry.
  uint64_t replayed_ = kNoReplay;  // Keys that were replaced have the entries up to this one.
  size_t remerged_bytes_ = 0;      // Of the next of those, or of the first that is salvaged.
  uint32_t seal_ = 0;
  uint64_t doubted_ = 0;  // Own entries up to here are merged like others.
  std::deque<Rejected> rejected_;
  Stamp rejected_stamp_ = UINT64_MAX;
  bool has_suffix_ = true;  // Nothing but those entries has made the keys dirty.
  bool has_kept_ = false;
  RecentReplies recent_replies_;
  int64_t due_us_ = kNever;
};

}  // namespace dyno
