// SPDX-License-Identifier: Apache-2.0
//
// The network thread's part that slows a client down: when it does not read its replies, and when
// its user is beyond a limit (src/clients/user_load.h).
#include <algorithm>

#include "engine/base/system_clock.h"
#include "src/acl/acl.h"
#include "src/network/network_thread.h"

namespace dyno {

// Its socket is still read: many clients write a whole pipeline before they read, and would wait
// for ever. So it may also go on while its requests take more room than its replies.
bool NetworkThread::is_ahead_of_reader(const Client& client) const {
  const OutputLimit& limit = output_limit(client);
  const bool has_limit = limit.bytes_hard.load() != 0 || limit.bytes_soft.load() != 0;
  return !has_limit && client.out.size() > std::max(kUnsentBytesMax, client.in.size());
}

bool NetworkThread::user_limits_take(const Request& request, Args args) {
  Client& client = *request.client;
  if (!client.authenticated || client.permissions == nullptr) return false;
  if (!client.share.has_joined()) {
    // It may be about to become another user.
    const CommandSpec* spec = context_.executor.commands().find(args);
    if (spec != nullptr && (spec->flags & kNoAuth) != 0) return false;
    if (!client.share.join(static_cast<const AclUser&>(*client.permissions).load())) {
      client.close_after_reply = true;
      refuse(request, kTooManyOfUser);
      return true;
    }
  }
  if (client.share.is_free() || client.share.may_run(monotonic_us())) return false;
  next_throttled_us_ = std::min(next_throttled_us_, client.share.ready_us());
  pause(client);
  return true;
}

int64_t NetworkThread::resume_throttled() {
  if (next_throttled_us_ == INT64_MAX) [[likely]]
    return INT64_MAX;
  // They also ask again now and then, in case their limits have changed.
  constexpr int64_t kLookUs = 100'000;
  const int64_t now_us = monotonic_us();
  const bool looks = now_us >= throttled_looked_us_ + kLookUs;
  if (now_us < next_throttled_us_ && !looks) return (next_throttled_us_ - now_us) / 1000 + 1;
  if (looks) throttled_looked_us_ = now_us;
  next_throttled_us_ = INT64_MAX;
  std::erase_if(paused_, [&](Client* client) {
    const int64_t ready_us = client->share.ready_us();
    if (ready_us > now_us && !looks) {
      next_throttled_us_ = std::min(next_throttled_us_, ready_us);
      return false;
    }
    if (ready_us != 0) resume(*client);
    return ready_us != 0;
  });
  return 0;
}

}  // namespace dyno
