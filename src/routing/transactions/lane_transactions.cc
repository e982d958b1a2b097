// SPDX-License-Identifier: Apache-2.0
#include "src/routing/transactions/lane_transactions.h"

#include <algorithm>

#include "engine/base/system_clock.h"
#include "src/peers/store/written_frames.h"

namespace dyno {

Now LaneTransactions::now() const {
  return {monotonic_us(), unix_time_ms()};
}

int64_t LaneTransactions::next_look_us() const {
  if (executor_.has_deferred_waiters()) return 0;
  return std::min(alarms_.next_us(), locks_.table().next_timeout());
}

void LaneTransactions::look(int64_t now_us) {
  alarms_.call_due(now_us);
  if (locks_.table().next_timeout() <= now_us) resolver_.handle_timeout();
  if (!executor_.has_deferred_waiters()) return;
  // The pops of a leader belong into its logs. Their replies wait for the marks.
  CommitWait commit_wait;
  if (leaders() != nullptr) commit_wait.begin(leaders()->ending);
  const bool leads =
      commit_wait.leader_states() != nullptr && !commit_wait.leader_states()->all.empty();
  const WrittenFrames::AsLeader scope(&lane_.logs().messages(), leads ? &commit_wait : nullptr);
  executor_.serve_deferred_waiters(unix_time_ms());
}

}  // namespace dyno
