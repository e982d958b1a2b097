// SPDX-License-Identifier: Apache-2.0
//
// Takes aborted intents out of a member's keys, and closes them. It rolls them back from their
// before-images, which needs no other node. Their keys stay locked meanwhile, and a leader serves
// the others. If the images have given up, the keys are dirty (dirty_keys.h).
//
// A leader that is deposed undoes all its intents, prepared ones too: if they are committed, it
// merges them as any follower does.
#pragma once

#include <cstdint>
#include <vector>

#include "ring/consensus/apply/log_applier.h"
#include "ring/consensus/proposals/write_intent.h"

namespace dyno {

class IntentCleanup {
 public:
  IntentCleanup(GroupId group, WriteIntents& intents, EntryStore& store, LogApplier& applier)
      : group_(group), intents_(intents), store_(store), applier_(applier) {}

  // Does a turn's share. `leader_state` is null unless the member leads. Returns whether a commit
  // wait may have a new outcome.
  [[nodiscard]] bool advance(Now now, const LeaderState* leader_state);
  // Call it after LogApplier::undo().
  void close();
  [[nodiscard]] int64_t next_timeout() const { return aborted_.empty() ? kNever : due_us_; }

  // Some intent of an earlier term is left.
  [[nodiscard]] bool has_deposed() const { return deposed_ != 0; }
  // Some images have yet to be restored, and may have writes that are to be undone themselves.
  [[nodiscard]] bool may_roll_back() const { return !aborted_.empty() || has_open_deposed_; }

 private:
  [[nodiscard]] bool look(const LeaderState* leader_state);

  const GroupId group_;
  WriteIntents& intents_;
  EntryStore& store_;
  LogApplier& applier_;
  const LeaderState* leader_state_ = nullptr;
  uint64_t aborts_ = 0;
  size_t deposed_ = 0;
  bool has_open_deposed_ = false;
  int64_t due_us_ = 0;
  std::vector<SharedIntent> aborted_;   // They are being rolled back.
  std::vector<SharedIntent> rejected_;  // The applier undoes them.
};

}  // namespace dyno
