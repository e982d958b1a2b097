// SPDX-License-Identifier: Apache-2.0
#include "src/storage/log/group_commit.h"

#include <algorithm>

namespace dyno {

void GroupCommit::await(size_t appends, const Wait& wait) {
  constexpr int kLoneSyncsMax = 64;
  // For faster syncs, waiting costs more than it saves.
  constexpr int64_t kSlowSyncUs = 500;
  if (sync_us_ < kSlowSyncUs || is_complete(appends)) return;
  if (lone_syncs_ < lone_syncs_wanted_) {
    ++lone_syncs_;
    return;
  }
  is_waiting_ = true;
  const int64_t patience_us = sync_us_ / 4;
  Waited waited = wait(patience_us);
  // Waiting longer pays if all are likely to be there well before a sync would have ended.
  if (waited.has_timed_out && (waited.appends - appends) * 3 >= group_ - appends) {
    waited = wait(2 * patience_us);
  }
  is_waiting_ = false;
  // Writes that arrive independently should not wait for others.
  const bool has_come = waited.appends >= group_ - group_ / 8;
  lone_syncs_ = 0;
  lone_syncs_wanted_ = has_come ? 0 : std::min(2 * lone_syncs_wanted_ + 1, kLoneSyncsMax);
}

}  // namespace dyno
