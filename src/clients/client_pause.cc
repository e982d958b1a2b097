// SPDX-License-Identifier: Apache-2.0
#include "src/clients/client_pause.h"

#include <algorithm>

#include "engine/execution/executor.h"

namespace dyno {

void ClientPause::begin(int64_t end_ms, bool all) {
  const bool was_on = is_on();
  holds_all_.store(all || (was_on && holds_all_.load()));
  end_ms_.store(was_on ? std::max(end_ms, end_ms_.load()) : end_ms);
  keyspace_.keep_expired(end_ms_.load());
}

void ClientPause::end() {
  end_ms_.store(0);
  keyspace_.keep_expired(0);
  resume_();
}

bool ClientPause::look() {
  if (end_ms_.load(std::memory_order_relaxed) == 0) return false;
  if (is_on()) return true;
  end();
  return false;
}

bool ClientPause::applies_to(const Session& session, Args args) const {
  const CommandSpec* spec = commands_.find(args);
  // Invalid commands are answered at once.
  if (spec == nullptr || !spec->has_arity(args)) return false;
  if (holds_all_.load()) return true;
  const auto is_held = [](const CommandSpec& each, Args its_args) {
    return each.writes(its_args) || may_replicate(each);
  };
  // Queued commands wait with their EXEC.
  if (spec->name != "EXEC") return !session.in_multi && is_held(*spec, args);
  return std::ranges::any_of(session.queue, [&](const QueuedCommand& queued) {
    return is_held(*queued.spec, queued.args);
  });
}

}  // namespace dyno
