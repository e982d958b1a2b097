// SPDX-License-Identifier: Apache-2.0
//
// The network thread's part for the disk: requests and replies that wait for it.
#include "src/network/network_thread.h"

#include "src/clients/client.h"
#include "src/peers/lane_driver.h"
#include "src/routing/ring_gate.h"
#include "src/storage/spill.h"
#include "src/storage/storage.h"

namespace dyno {

void NetworkThread::disk_moved() {
  if (!awaits_disk_.exchange(false)) return;
  loop_.post([this] {
    resume_ready();
    release_held();
    if (lane_) lane_->disk_moved();
  });
}

// Most clients that wait for values wait for others than those that were just read: running them
// would be in vain.
void NetworkThread::resume_ready() {
  std::vector<Client*> paused;
  paused.swap(paused_);
  // Before looking: the disk then reports anything that it finishes afterwards.
  if (!paused.empty()) await_disk();
  for (Client* client : paused) {
    bool waits = client->awaits_disk && spill_ != nullptr && spill_->is_reading(client->awaited);
    waits |= client->awaits_warm_up && !storage_->warm_up().is_done();
    if (waits) {
      paused_.push_back(client);
    } else {
      resume(*client);
    }
  }
}

void NetworkThread::ask_ahead(Client& client, Args args) {
  if (client.awaits_lock != 0) return;
  context_.executor.ask_ahead(client, args);
  // Values arrive roughly in the order in which they were requested.
  client.awaited = Spill::wanted_by_thread();
}

bool NetworkThread::disk_holds_back(Client& client, Args args, size_t size) {
  if (client.sharing_bytes != 0 && client.attempts.disk_turn == 0) {
    client.sharing_bytes -= std::min(client.sharing_bytes, size);
    client.attempts.disk_turn = client.shared_turn;
  }
  if (!has_to_wait(client, args)) return false;
  // Checked again, since the disk may have progressed before it knew that a client waits.
  await_disk();
  return has_to_wait(client, args);
}

bool NetworkThread::has_to_wait(Client& client, Args args) {
  if (spill_ != nullptr && spill_->holds_back(client, args)) return true;
  return is_durable() && storage_->holds_back(client, args);
}

void NetworkThread::end_request(Client& client, size_t size) {
  if (client.awaits_disk) [[unlikely]] {
    // The values may have been read before the disk knew that a client waits for them.
    await_disk();
    if (client.awaits_lock != 0) {
      client.awaited = {};
      pause(client);
      if (client.awaits_lock != gate_->lock_epoch()) disk_moved();
      return;
    }
    client.awaited = Spill::wanted_by_thread();
    if (client.shared_turn != client.attempts.disk_turn) {
      client.shared_turn = client.attempts.disk_turn;
      client.sharing_bytes = client.parsed - std::min(client.parsed, size);
    }
    pause(client);
    if (!spill_->is_reading(client.awaited)) disk_moved();
    return;
  }
  client.consume_request(size);
  after_command(client);
}

void NetworkThread::note_written(Client& client) {
  uint64_t position = WriteLog::position_of_thread();
  if (position == written_position_) return;
  written_position_ = position;
  // A thread that has taken over the loop may know an earlier position.
  if (storage_->replies_wait()) client.held_until = std::max(client.held_until, position);
}

void NetworkThread::hold_for_others(Client& client) {
  if (storage_ == nullptr || !storage_->replies_wait()) return;
  client.held_until = storage_->log().appended();
}

bool NetworkThread::disk_holds_reply(Client& client) {
  if (client.held_until <= storage_->safe()) return false;
  await_disk();
  if (client.held_until <= storage_->safe()) return false;
  if (!std::exchange(client.held, true)) held_.push_back(&client);
  return true;
}

void NetworkThread::release_held() {
  std::vector<Client*> held;
  held.swap(held_);
  for (Client* client : held) {
    client->held = false;
    // A client whose command runs elsewhere is not this thread's; it is checked when it comes back.
    if (client->closing == CloseReason::kNone && !client->detached) after_requests(*client);
  }
}

}  // namespace dyno
