// SPDX-License-Identifier: Apache-2.0
//
// Takes aborted drafts out of a member's keys, and closes them. A merge cannot be taken back, so
// their keys are forgotten, and pulled from a member that has never merged them (catch_up.h).
//
// A leader keeps those keys locked meanwhile, and serves the others. One that is deposed undoes all
// its drafts, prepared ones too: if they are committed, it merges them as any follower does.
#pragma once

#include <cstdint>
#include <vector>

#include "ring/consensus/catch_up.h"
#include "ring/consensus/draft.h"
#include "ring/consensus/log_applier.h"

namespace dyno {

class DraftCleanup {
 public:
  DraftCleanup(GroupId group, Drafts& drafts, EntryStore& store, KeyCatchUp& catch_up,
               LogApplier& applier)
      : group_(group), drafts_(drafts), store_(store), catch_up_(catch_up), applier_(applier) {}

  // Tells `catch_up` what the keys are about to lack; the disk must have that before undo().
  // `tenure` is null unless the member leads. True: the fate of a receipt may have changed.
  [[nodiscard]] bool look(const Tenure* tenure);
  void undo();
  // Call it after the keys have caught up.
  void close();

  // Nothing must be pulled yet.
  [[nodiscard]] bool is_undoing() const { return forgotten_ < locked_.size(); }
  // The disk must keep all entries: it has no other account of what is to be undone.
  [[nodiscard]] bool has_deposed() const { return has_deposed_; }

 private:
  void take(const SharedDraft& draft, bool is_current);

  const GroupId group_;
  Drafts& drafts_;
  EntryStore& store_;
  KeyCatchUp& catch_up_;
  LogApplier& applier_;
  const Tenure* tenure_ = nullptr;
  uint64_t aborts_ = 0;
  bool has_deposed_ = false;
  std::vector<SharedDraft> locked_;    // Aborted in the present tenure. The keys of so many of them
  size_t forgotten_ = 0;               // are forgotten.
  std::vector<SharedDraft> rejected_;  // Of earlier tenures; the applier undoes them.
};

}  // namespace dyno
