// SPDX-License-Identifier: Apache-2.0
//
// The network thread's part for long commands: another thread takes over the loop, and the client
// comes back when its command is done (loop_drivers.h).
#include "src/network/network_thread.h"

#include "src/clients/client.h"
#include "src/peers/lane_driver.h"
#include "src/peers/store/written_frames.h"
#include "src/storage/write_log.h"

namespace dyno {

bool NetworkThread::take_over(uint64_t taken_turn) {
  if (!turn_.compare_exchange_strong(taken_turn, taken_turn + 1, std::memory_order_acq_rel)) {
    return false;
  }
  if (running_ == nullptr) {
    lane_->runs().take_over();
    return true;
  }
  Client& left_behind = *running_;
  left_behind.detached = true;
  left_behind.held_args = std::move(batch_args_);
  loop_.remove(left_behind.facts.fd);
  batch_.clear();
  batch_args_.clear();
  // The turn of these clients was cut short anywhere between reading and the last reply.
  for (Client* client : serving_) {
    if (client == &left_behind || client->closing != CloseReason::kNone) continue;
    if (client->parsed != 0) {
      client->parsed = 0;
      client->parser.next();
      client->protocol_failed = false;
    }
    schedule(*client);
  }
  serving_.clear();
  if (lane_) left_behind.watermark_hold = lane_->store().hold_watermark();
  return true;
}

void NetworkThread::leave_loop(std::function<void()> hand_back) {
  loop_.post(std::move(hand_back));
  throw TakenOver{};
}

void NetworkThread::take_back(Client& client, size_t size, std::vector<Frame> written,
                              bool is_logged) {
  if (lane_) {
    lane_->publish(std::move(written));
    lane_->store().release_watermark(client.watermark_hold);
  }
  client.detached = false;
  client.held_args.clear();
  client.held_args.shrink_to_fit();
  client.parsed = 0;
  client.parser.next();
  client.protocol_failed = false;
  client.waits_for_write = false;
  // The command ran on another thread. A read waits for nobody's writes: the disk may be full.
  if (is_logged) hold_for_others(client);
  written_position_ = WriteLog::position_of_thread();
  if (!client.is_gone) enter_loop(client);
  end_request(client, size);
  std::vector<std::function<void(Client&)>> deferred;
  deferred.swap(client.deferred);
  schedule(client);
  for (auto& act : deferred) {
    if (client.closing == CloseReason::kNone) act(client);
  }
}

}  // namespace dyno
