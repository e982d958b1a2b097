// SPDX-License-Identifier: Apache-2.0
//
// The leader's record of one follower's read lease (read_lease.h). The lease must end at the
// follower before it ends here. So the leader counts from when the request arrived. The follower
// counts from when it sent the request, and gets a tenth less time, since clocks drift.
#pragma once

#include <cstdint>

#include "protocol/log_messages.h"
#include "ring/core/machine.h"

namespace dyno {

class LeaseGrant {
 public:
  // A follower that dies delays writes for so long.
  static constexpr int64_t kLeaseUs = 250 * kMicrosPerMs;
  // One that is so far behind a majority loses its lease, and gets none for a while.
  static constexpr int64_t kLagUs = 50 * kMicrosPerMs;
  static constexpr int64_t kPenaltyUs = 1000 * kMicrosPerMs;

  // Until then the follower may answer reads, and nothing is committed without it.
  [[nodiscard]] int64_t binds_until_us() const { return binds_until_us_; }

  // These three return whether the follower has to be told.
  // The lease ends by `latest_us`.
  [[nodiscard]] bool grant(Now now, int64_t asked_us, int64_t latest_us);
  bool revoke();
  // `stored` is what the follower has, and `by_majority` what could be committed without it.
  [[nodiscard]] bool look_at_lag(Now now, uint64_t stored, uint64_t by_majority);

  // Each message says what holds. REQUIRES: it has its serial.
  void tell(Append* message);
  void note_answered(uint64_t serial);

 private:
  int64_t reads_until_us_ = 0;  // On the follower's clock; 0: it is revoked.
  int64_t binds_until_us_ = INT64_MIN;
  uint64_t told_serial_ = 0;  // Of the last message that has had a lease.
  uint64_t awaited_ = 0;      // The follower has lacked this entry,
  int64_t awaited_us_ = 0;    // since then.
  int64_t barred_until_us_ = INT64_MIN;
};

}  // namespace dyno
