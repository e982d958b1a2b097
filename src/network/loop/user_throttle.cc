// SPDX-License-Identifier: Apache-2.0
#include "src/network/loop/user_throttle.h"

#include <algorithm>

#include "src/acl/acl_user.h"

namespace dyno {

UserThrottle::Outcome UserThrottle::admit(Client& client, Args args, int64_t now_us) {
  if (!client.authenticated || client.permissions == nullptr) return Outcome::kRuns;
  if (!client.share.has_joined()) {
    // It may be about to become another user.
    const CommandSpec* spec = commands_.find(args);
    if (spec != nullptr && (spec->flags & kNoAuth) != 0) return Outcome::kRuns;
    if (!client.share.join(static_cast<const AclUser&>(*client.permissions).load())) {
      return Outcome::kTooManyConnections;
    }
  }
  if (client.share.is_free() || client.share.may_run(now_us)) return Outcome::kRuns;
  next_ready_us_ = std::min(next_ready_us_, client.share.ready_us());
  queue_.pause(client);
  return Outcome::kPaused;
}

int64_t UserThrottle::resume_due(int64_t now_us) {
  const bool looks = now_us >= looked_us_ + kLookUs;
  if (now_us < next_ready_us_ && !looks) return (next_ready_us_ - now_us) / 1000 + 1;
  if (looks) looked_us_ = now_us;
  next_ready_us_ = INT64_MAX;
  queue_.resume_if([&](const Client& client) {
    const int64_t ready_us = client.share.ready_us();
    if (ready_us <= now_us || looks) return ready_us != 0;
    next_ready_us_ = std::min(next_ready_us_, ready_us);
    return false;
  });
  return 0;
}

}  // namespace dyno
