// SPDX-License-Identifier: Apache-2.0
#include "src/network/loop/durable_replies.h"

#include <algorithm>
#include <utility>

#include "src/storage/write_log.h"

namespace dyno {

void DurableReplies::skip_written() {
  if (is_on()) position_ = WriteLog::position_of_thread();
}

void DurableReplies::note_written(Client& client) {
  const uint64_t position = WriteLog::position_of_thread();
  if (position == position_) return;
  position_ = position;
  // A thread that has taken over the loop may know an earlier position.
  if (log_->replies_wait()) client.held_until = std::max(client.held_until, position);
}

void DurableReplies::hold_for_others(Client& client) const {
  if (is_on() && log_->replies_wait()) client.held_until = log_->appended();
}

bool DurableReplies::is_safe(const Client& client) const {
  return !is_on() || client.held_until <= log_->safe();
}

bool DurableReplies::holds(Client& client) {
  if (is_safe(client)) return false;
  disk_.await_disk();
  if (is_safe(client)) return false;
  if (!std::exchange(client.held, true)) held_.push_back(&client);
  return true;
}

std::vector<Client*> DurableReplies::take_held() {
  return std::exchange(held_, {});
}

}  // namespace dyno
