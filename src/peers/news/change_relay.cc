// SPDX-License-Identifier: Apache-2.0
#include "src/peers/news/change_relay.h"

#include <algorithm>
#include <utility>

#include "engine/base/system_clock.h"
#include "src/clients/client_registry.h"
#include "src/peers/news/news_link.h"

namespace dyno {

void ChangeRelay::note_change(std::string_view key, bool is_by_command, uint64_t by) {
  constexpr size_t kUnsentBytesMax = size_t{4} << 20;
  if (is_by_command && skips_commands_.load()) return;
  const std::lock_guard lock(mutex_);
  if (unsent_.empty()) ring_.post([this] { flush(); });
  unsent_.bytes += key.size() + sizeof(unsent_.keys[0]);
  unsent_.is_all |= unsent_.bytes > kUnsentBytesMax;
  if (!unsent_.is_all) unsent_.keys.push_back({std::string(key), is_by_command, by});
}

void ChangeRelay::note_change_of_all() {
  const std::lock_guard lock(mutex_);
  if (unsent_.empty()) ring_.post([this] { flush(); });
  unsent_.is_all = true;
}

// A replica gets the write of a command that has run here later than this node, and notes it then.
// What this node has got from elsewhere, the replica may have had before its client read here.
void ChangeRelay::flush() {
  std::unique_lock lock(mutex_);
  const Changes changes = std::exchange(unsent_, {});
  lock.unlock();
  const SharedTopology topology = ring_.topology();
  for (auto& [node, audience] : audience_) {
    KeyChanges told{audience.wanted.session, audience.number + 1, changes.is_all, {}};
    for (const auto& [key, is_by_command, by] : changes.keys) {
      const bool will_note = is_by_command && !audience.wanted.with_own &&
                             audience.wanted.epoch == topology->epoch() &&
                             topology->owns(node, ring_.context().keyspace.hash(key).token);
      if (will_note || told.is_all) continue;
      told.keys.push_back(key);
      if (by == 0 || ClientRegistry::node_of(by) != node) continue;
      told.writers.resize(told.keys.size());
      told.writers.back() = by;
    }
    if (told.keys.empty() && !told.is_all) continue;
    ++audience.number;
    send_news(ring_, node, MessageKind::kChanges, std::move(told));
  }
}

void ChangeRelay::received(NodeIndex from, const ChangesWanted& wanted) {
  if (from >= ring_.topology()->nodes().size()) return;
  Audience& audience = audience_[from];
  if (audience.wanted.session != wanted.session) audience.number = 0;
  audience.wanted = wanted;
  audience.asked_us = monotonic_us();
  // Before the answer, from which on the other node counts on hearing of all changes.
  if (audience.number == 0) follow_audience();
  send_news(ring_, from, MessageKind::kChanges,
            KeyChanges{wanted.session, ++audience.number, false, {}});
}

void ChangeRelay::look() {
  constexpr int64_t kForgottenUs = 5000 * kMicrosPerMs;
  const int64_t since_us = monotonic_us() - kForgottenUs;
  const auto is_over = [since_us](const auto& each) { return each.second.asked_us < since_us; };
  if (std::erase_if(audience_, is_over) != 0) follow_audience();
}

void ChangeRelay::follow_audience() {
  const SharedTopology topology = ring_.topology();
  skips_commands_.store(std::ranges::all_of(audience_, [&](const auto& each) {
    const ChangesWanted& wanted = each.second.wanted;
    return !wanted.with_own && wanted.epoch == topology->epoch() && topology->owns_all(each.first);
  }));
  ring_.context().tracking.set_relay(audience_.empty() ? nullptr : this);
}

}  // namespace dyno
