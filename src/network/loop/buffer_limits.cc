// SPDX-License-Identifier: Apache-2.0
#include "src/network/loop/buffer_limits.h"

#include <algorithm>
#include <utility>

namespace dyno {

const OutputLimit& BufferLimits::output_limit(const Client& client) const {
  static constinit const OutputLimit kNone;
  if (client.is_transfer) [[unlikely]]
    return kNone;
  auto kind = client.subscribed ? ClientClass::kPubsub
              : client.monitor  ? ClientClass::kReplica
                                : ClientClass::kNormal;
  return config_.client.output_limits[static_cast<size_t>(kind)];
}

bool BufferLimits::is_over_query_limit(const Client& client) const {
  auto query_max = config_.client.query_buffer_bytes_max.load(std::memory_order_relaxed);
  if (static_cast<int64_t>(client.in.size() + client.queue_bytes) <= query_max) return false;
  log_.log_limit(client, "query buffer", query_max);
  return true;
}

CloseReason BufferLimits::breach(Client& client, int64_t now_ms) const {
  if (is_over_query_limit(client)) return CloseReason::kQueryLimit;
  const OutputLimit& limit = output_limit(client);
  auto size = static_cast<int64_t>(client.out.size());
  int64_t hard = limit.bytes_hard.load(std::memory_order_relaxed);
  int64_t soft = limit.bytes_soft.load(std::memory_order_relaxed);
  bool over = hard != 0 && size > hard;
  if (soft != 0 && size > soft) {
    if (client.soft_limit_since_ms == 0) client.soft_limit_since_ms = now_ms;
    over |= now_ms - client.soft_limit_since_ms >
            1000 * limit.soft_seconds.load(std::memory_order_relaxed);
  } else {
    client.soft_limit_since_ms = 0;
  }
  // A client that has not logged in gets only errors and a greeting; this one does not read them.
  constexpr int64_t kStrangerBytesMax = int64_t{64} << 10;
  over |= !client.authenticated && size > kStrangerBytesMax;
  if (!over) return CloseReason::kNone;
  log_.log_limit(client, "output buffer", hard);
  return CloseReason::kOutputLimit;
}

// Its socket is still read: many clients write a whole pipeline before they read, and would wait
// for ever. So it may also go on while its requests take more room than its replies.
bool BufferLimits::is_ahead_of_reader(const Client& client) const {
  const OutputLimit& limit = output_limit(client);
  const bool has_limit = limit.bytes_hard.load() != 0 || limit.bytes_soft.load() != 0;
  return !has_limit && client.out.size() > std::max(kUnsentBytesMax, client.in.size());
}

bool BufferLimits::may_keep_output(const Client& client) const {
  const OutputLimit& limit = output_limit(client);
  for (const int64_t bytes_max :
       {int64_t{kFlushBytes}, limit.bytes_hard.load(), limit.bytes_soft.load()}) {
    if (bytes_max != 0 && std::cmp_greater(client.out.size(), bytes_max)) return false;
  }
  return true;
}

}  // namespace dyno
