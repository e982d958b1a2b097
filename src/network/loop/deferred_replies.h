// SPDX-License-Identifier: Apache-2.0
//
// Replies stay with a client that waits for a value on disk or for other nodes, to be sent with the
// rest of their batch: two messages cost twice as much as one. This is the timer that sends them
// if that takes long.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>

#include "engine/base/replication.h"
#include "src/clients/client.h"

namespace dyno {

class DeferredReplies {
 public:
  // On busy nodes, a round trip takes some milliseconds.
  static constexpr int64_t kDeferralUs = 5000;

  struct Deferral {
    uint64_t client;
    int64_t due_us;  // Void unless it still is the client's replies_due_us.
  };

  // The client has replies, and more of their batch are to follow soon.
  [[nodiscard]] static bool is_worthwhile(const Client& client) {
    const bool awaits_value = client.paused && client.awaits_disk;
    const bool awaits_nodes = kHasReplication && !client.pending.empty() && !client.waits_on_ring;
    if (!awaits_value && !awaits_nodes) [[likely]]
      return false;
    return !client.out.empty() && !client.subscribed && !client.monitor;
  }

  // REQUIRES: client.replies_due_us == 0. Whoever sends the replies sets it to 0 again.
  void add(Client& client, int64_t now_us) {
    client.replies_due_us = now_us + kDeferralUs;
    deferrals_.push_back({client.id, client.replies_due_us});
  }
  [[nodiscard]] bool empty() const { return deferrals_.empty(); }
  // The oldest one, if it is due.
  [[nodiscard]] std::optional<Deferral> take_due(int64_t now_us) {
    if (empty() || deferrals_.front().due_us > now_us) return std::nullopt;
    const Deferral due = deferrals_.front();
    deferrals_.pop_front();
    return due;
  }
  // Until the next one is due.
  [[nodiscard]] int64_t sleep_ms(int64_t now_us) const {
    return empty() ? INT64_MAX : (deferrals_.front().due_us - now_us) / 1000 + 1;
  }

 private:
  std::deque<Deferral> deferrals_;  // The oldest first; also those whose replies have left since.
};

}  // namespace dyno
