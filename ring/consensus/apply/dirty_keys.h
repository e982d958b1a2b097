// SPDX-License-Identifier: Apache-2.0
//
// A member's keys that have writes which were not committed. A leader runs a command before its
// entry is committed, so it has such *dirty* keys when a later leader's log lacks that entry. A
// merge cannot be taken back, so the keys are replaced by copies from a caught-up member:
//
//   ask     until a caught-up member has applied all that this one's log has trimmed
//   copy    its states of the keys, which are set aside (ring/repair/pull/key_copy.h)
//   check   that it has stayed caught up meanwhile
//   swap    only now are the keys forgotten, and the copies merged
//
// Entries are applied meanwhile, since the leader may need this member to commit what the copy
// waits for. LogApplier merges those again that the copy may lack.
//
// A leader serves only while another member is caught up (followers.h), so there is such a member
// unless it has lost its data. If all members answer twice that they are not caught up, the dirty
// keys may be the last copies. The keys of the last leader that has served are then still those of
// a log: the committed one, followed by its rejected entries, its *suffix*. That member takes the
// lead, and proposes the suffix again. Only if no member can are the dirty keys *kept* as they are.
// So no client hears that a write has had no effect before its keys are replaced
// (LeaderState::is_undone).
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "ring/consensus/raft/status_poll.h"
#include "ring/core/entry_store.h"
#include "ring/repair/anti_entropy.h"

namespace dyno {

class DirtyKeys {
 public:
  enum class Outcome : uint8_t { kWaits, kReplaced, kKept };
  struct Facts {
    uint64_t base = 0;         // Of the log.
    uint64_t suffix_term = 0;  // 0: the member has no suffix.
  };

  DirtyKeys(const Group& group, const LogLinks& links, EntryStore& store, AntiEntropy& repair,
            uint64_t draw)
      : group_(group), links_(links), store_(store), repair_(repair), poll_(links, draw) {}

  [[nodiscard]] bool empty() const { return slots_ == nullptr; }
  // Null if there are none. No other node may get their state.
  [[nodiscard]] const std::shared_ptr<const SlotSet>& slots() const { return slots_; }
  [[nodiscard]] const std::string& frames() const { return frames_; }
  // How often some were added.
  [[nodiscard]] uint64_t additions() const { return additions_; }

  // The keys of the frames that are the group's; for a flush, all.
  void add(std::string_view frames);
  // The others have begun anew without this member, so they do not have what it has.
  void keep();
  void handle_status(NodeIndex from, GroupId group, const LogStatus& status) {
    (void)poll_.handle(from, group, status);
  }
  // Goes on as far as it can. After another outcome than kWaits there are none. A flush is taken
  // back in either case, and leaves no key. REQUIRES: !empty().
  [[nodiscard]] Outcome advance(Now now, const Facts& facts);
  // No member is caught up, and this one has the latest suffix.
  [[nodiscard]] bool must_propose() const { return must_propose_since_us_ != kNever; }
  // The log has their writes again. REQUIRES: must_propose().
  void note_proposed();
  // Nothing must be applied meanwhile.
  [[nodiscard]] bool is_swapping() const { return step_ >= Step::kForgetting; }
  // A swap has taken committed writes from the keys, or is to begin in a later turn.
  [[nodiscard]] bool has_forgotten() const { return has_forgotten_; }
  [[nodiscard]] bool may_forget() const { return copy_ != nullptr && step_ >= Step::kChecking; }
  // The keys that have been replaced since the last call have the entries up to this one.
  [[nodiscard]] uint64_t take_copied_at() { return std::exchange(copied_at_, UINT64_MAX); }
  [[nodiscard]] int64_t next_timeout() const;

 private:
  enum class Step : uint8_t { kAsking, kCopying, kChecking, kForgetting, kMerging };

  void begin(Step step);
  [[nodiscard]] bool is_usable(NodeIndex node) const;
  void choose(const Facts& facts);
  void await_copy(Now now);
  void check(Now now, const Facts& facts);
  void clear();
  void begin_swap();
  [[nodiscard]] bool swap(Now now);

  const Group& group_;
  const LogLinks& links_;
  EntryStore& store_;
  AntiEntropy& repair_;
  StatusPoll poll_;
  std::string frames_;
  std::shared_ptr<const SlotSet> slots_;
  uint64_t additions_ = 0;
  Step step_ = Step::kAsking;
  // The source of the copy or, without one, all members; with what they have said of their losses.
  std::map<NodeIndex, uint64_t> asked_;
  std::set<NodeIndex> damaged_;
  std::shared_ptr<KeyCopy> copy_;  // Null: the keys are to be kept.
  uint64_t source_applied_ = 0;
  uint64_t copied_at_ = UINT64_MAX;
  size_t covered_bytes_ = 0;  // Of the frames: the copy has their keys.
  size_t merged_bytes_ = 0;   // Of the copy.
  bool has_forgotten_ = false;
  int64_t swap_us_ = 0;
  int64_t must_propose_since_us_ = kNever;
};

}  // namespace dyno
