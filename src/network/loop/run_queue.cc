// SPDX-License-Identifier: Apache-2.0
#include "src/network/loop/run_queue.h"

#include <utility>

#include "protocol/check.h"

namespace dyno {

void RunQueue::begin_serving() {
  DYNO_CHECK(serving_.empty());
  serving_.swap(scheduled_);
  for (Client* client : serving_) client->scheduled = false;
}

void RunQueue::pause(Client& client) {
  client.paused = true;
  paused_.push_back(&client);
}

void RunQueue::postpone(Client& client) {
  client.postponed = true;
  stats_.blocked_clients.fetch_add(1, std::memory_order_relaxed);
  pause(client);
}

void RunQueue::resume(Client& client) {
  if (!client.paused) return;
  std::erase(paused_, &client);
  end_pause(client);
}

void RunQueue::resume_all() {
  for (Client* client : paused_) end_pause(*client);
  paused_.clear();
}

void RunQueue::forget(Client& client) {
  end_postponement(client);
  std::erase(scheduled_, &client);
  std::erase(paused_, &client);
}

void RunQueue::end_pause(Client& client) {
  client.paused = false;
  end_postponement(client);
  schedule(client);
}

void RunQueue::end_postponement(Client& client) {
  if (!std::exchange(client.postponed, false)) return;
  stats_.blocked_clients.fetch_sub(1, std::memory_order_relaxed);
}

}  // namespace dyno
