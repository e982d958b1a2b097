// SPDX-License-Identifier: Apache-2.0
#include "src/network/loop/durable_replies.h"

#include <algorithm>
#include <utility>

#include "src/storage/log/write_log.h"

namespace dyno {

void DurableReplies::skip_written() {
  if (is_on()) position_ = WriteLog::position_of_thread();
}

void DurableReplies::note_seen(Client& client, Args args, const KeyHash* hashed) const {
  if (log_->appended() <= log_->safe()) return;
  const CommandSpec* spec = client.last_command;
  if (spec == nullptr || !spec->has_arity(args) || !log_->replies_wait()) return;
  const bool uses_keys = (spec->flags & (kReadonly | kWrite | kRunsScript)) != 0;
  if (!uses_keys && spec->name != "EXEC") return;
  // The keys that EXEC names are only those of its conditions.
  const bool may_read_any = !uses_keys ||
                            (spec->flags & (kLocksAll | kLocksItself | kRunsScript)) != 0 ||
                            (spec->locks_all != nullptr && spec->locks_all(args));
  static thread_local std::vector<int> keys;
  keys.clear();
  if (may_read_any || !CommandTable::key_indexes(*spec, args, &keys) || keys.empty()) {
    client.seen_until = log_->appended();
    return;
  }
  for (const int at : keys) {
    const KeyHash hash =
        at == 1 && hashed != nullptr ? *hashed : keyspace_.hash(args[static_cast<size_t>(at)]);
    client.seen_until = std::max(client.seen_until, log_->mark_of(hash.slot()));
  }
}

void DurableReplies::note_written(Client& client) {
  const uint64_t position = WriteLog::position_of_thread();
  if (position == position_) return;
  position_ = position;
  if (awaits_commit(client)) return;
  // A thread that has taken over the loop may know an earlier position.
  if (log_->replies_wait()) client.held_until = std::max(client.held_until, position);
}

bool DurableReplies::awaits_commit(const Client& client) {
  const LedCommand& led = client.led;
  return led.is_on && led.commit_wait.has_written() && !led.commit_wait.has_lasting_effect();
}

void DurableReplies::hold_for_others(Client& client) const {
  if (is_on() && log_->replies_wait()) client.held_until = log_->appended();
}

bool DurableReplies::is_safe(const Client& client) const {
  if (!is_on()) return true;
  const uint64_t safe = log_->safe();
  return client.held_until <= safe && (client.seen_until <= safe || log_->has_failed());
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
