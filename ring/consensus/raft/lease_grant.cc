// SPDX-License-Identifier: Apache-2.0
#include "ring/consensus/raft/lease_grant.h"

#include <algorithm>
#include <utility>

namespace dyno {

bool LeaseGrant::grant(Now now, int64_t asked_us, int64_t latest_us) {
  if (now.mono_us < barred_until_us_ || latest_us <= now.mono_us) return false;
  if (asked_us <= 0 || asked_us > INT64_MAX - kLeaseUs) return false;
  const int64_t lasts_us = std::min(kLeaseUs, latest_us - now.mono_us);
  reads_until_us_ = asked_us + lasts_us / 10 * 9;
  binds_until_us_ = std::max(binds_until_us_, now.mono_us + lasts_us);
  return true;
}

bool LeaseGrant::revoke() {
  return std::exchange(reads_until_us_, 0) != 0;
}

bool LeaseGrant::look_at_lag(Now now, uint64_t stored, uint64_t by_majority) {
  if (stored >= awaited_) {
    awaited_ = by_majority;
    awaited_us_ = now.mono_us;
  }
  if (now.mono_us - awaited_us_ <= kLagUs) return false;
  barred_until_us_ = now.mono_us + kPenaltyUs;
  return revoke();
}

void LeaseGrant::tell(Append* message) {
  message->reads_until_us = reads_until_us_;
  if (reads_until_us_ != 0) told_serial_ = message->serial;
}

void LeaseGrant::note_answered(uint64_t serial) {
  if (reads_until_us_ == 0 && serial > told_serial_) binds_until_us_ = INT64_MIN;
}

}  // namespace dyno
