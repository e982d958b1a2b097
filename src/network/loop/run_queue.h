// SPDX-License-Identifier: Apache-2.0
//
// Which clients of a thread have their turn: those that are scheduled, those that are being served,
// and those that are paused. Resuming a client too early is harmless, since its request is judged
// again.
#pragma once

#include <span>
#include <vector>

#include "src/clients/client.h"
#include "src/network/loop/network_stats.h"

namespace dyno {

// Nothing keeps the client's next request from being looked at.
[[nodiscard]] inline bool may_run(const Client& client) {
  return client.waiter == nullptr && !client.paused && !client.parked && !client.awaits_reader &&
         !client.close_after_reply;
}

class RunQueue {
 public:
  explicit RunQueue(NetworkStats& stats) : stats_(stats) {}

  // The client has input to run or output to send. Idempotent.
  void schedule(Client& client) {
    if (client.scheduled) return;
    client.scheduled = true;
    scheduled_.push_back(&client);
  }
  [[nodiscard]] bool has_scheduled() const { return !scheduled_.empty(); }

  // The scheduled clients become those that are served, and may be scheduled again.
  void begin_serving();
  // With those that have been closed meanwhile.
  [[nodiscard]] std::span<Client* const> serving() const { return serving_; }
  void end_serving() { serving_.clear(); }

  void pause(Client& client);
  // The same for CLIENT PAUSE: INFO counts the client as blocked.
  void postpone(Client& client);
  [[nodiscard]] bool has_paused() const { return !paused_.empty(); }
  // Does nothing unless the client is paused.
  void resume(Client& client);
  void resume_all();
  template <class IsReady>
  void resume_if(const IsReady& is_ready) {
    std::erase_if(paused_, [&](Client* client) {
      if (!is_ready(*client)) return false;
      end_pause(*client);
      return true;
    });
  }

  // The client is closed.
  void forget(Client& client);

 private:
  void end_pause(Client& client);
  void end_postponement(Client& client);

  NetworkStats& stats_;
  std::vector<Client*> scheduled_;
  std::vector<Client*> serving_;
  std::vector<Client*> paused_;
};

}  // namespace dyno
