// SPDX-License-Identifier: Apache-2.0
#include "src/peers/news/redirect_sender.h"

#include "engine/base/system_clock.h"
#include "protocol/contains.h"
#include "src/clients/client_registry.h"
#include "src/peers/news/news_link.h"

namespace dyno {
namespace {

// Beyond this, listeners are told to drop everything instead.
constexpr size_t kUnsentInvalidationBytesMax = size_t{4} << 20;

NodeIndex node_of_listener(uint64_t listener) {
  return static_cast<NodeIndex>(ClientRegistry::node_of(listener));
}

}  // namespace

RedirectSender::RedirectSender(NewsHost& ring)
    : ring_(ring), self_(ring.self()), sessions_(ring.identity().claim.draw) {
  ring.context().tracking.set_redirects(this);
}

RedirectSender::~RedirectSender() {
  ring_.context().tracking.set_redirects(nullptr);
}

bool RedirectSender::is_elsewhere(uint64_t listener) const {
  return node_of_listener(listener) != self_;
}

void RedirectSender::introduce(uint64_t listener) {
  ring_.post([this, listener] {
    const NodeIndex node = node_of_listener(listener);
    Link& link = link_to(node);
    send_news(ring_, node, MessageKind::kInvalidations,
              Invalidations{link.session, ++link.number, link.incarnation, {}, false, {listener}});
  });
}

void RedirectSender::pass_on(uint64_t listener, std::vector<std::string> keys) {
  const std::lock_guard lock(mutex_);
  if (unsent_.empty()) ring_.post([this] { flush(); });
  Unsent& unsent = unsent_[node_of_listener(listener)];
  unsent.bytes += sizeof(unsent.items[0]);
  for (const std::string& key : keys) unsent.bytes += sizeof(std::string) + key.size();
  if (unsent.bytes > kUnsentInvalidationBytesMax) return;
  unsent.items.emplace_back(listener, std::move(keys));
}

RedirectSender::Link& RedirectSender::link_to(NodeIndex node) {
  Link& link = links_[node];
  if (link.session == 0) link.session = ++sessions_;
  return link;
}

void RedirectSender::flush() {
  std::unique_lock lock(mutex_);
  const std::map<NodeIndex, Unsent> all = std::exchange(unsent_, {});
  lock.unlock();
  for (const auto& [node, unsent] : all) {
    Link& link = link_to(node);
    Invalidations message{link.session, ++link.number, link.incarnation};
    // The receiver notices the gap.
    if (unsent.bytes > kUnsentInvalidationBytesMax) continue;
    for (const auto& [listener, keys] : unsent.items) {
      message.items.push_back({listener, {keys.begin(), keys.end()}});
    }
    send_news(ring_, node, MessageKind::kInvalidations, std::move(message));
  }
}

void RedirectSender::received(NodeIndex from, const InvalidationsTaken& taken) {
  const auto found = links_.find(from);
  if (found == links_.end() || found->second.session != taken.session) return;
  Link& link = found->second;
  // A new process gives the same IDs to other clients.
  if (link.incarnation != 0 && link.incarnation != taken.incarnation) return give_up(from);
  link.incarnation = taken.incarnation;
  link.unanswered = 0;
  if (taken.gone.empty()) return;
  const auto is_gone = [&](uint64_t listener) { return contains(taken.gone, listener); };
  ring_.context().tracking.end_redirects(is_gone, /*disconnects=*/false);
}

void RedirectSender::give_up(NodeIndex node) {
  const auto is_there = [node](uint64_t listener) { return node_of_listener(listener) == node; };
  ring_.context().tracking.end_redirects(is_there, /*disconnects=*/true);
  links_.erase(node);
}

void RedirectSender::look() {
  const int64_t now_us = monotonic_us();
  if (now_us - called_us_ < kRollCallUs) return;
  called_us_ = now_us;
  std::map<NodeIndex, std::vector<uint64_t>> listeners;
  for (const auto& [node, link] : links_) listeners.try_emplace(node);
  for (const uint64_t listener : ring_.context().tracking.listeners_elsewhere()) {
    listeners[node_of_listener(listener)].push_back(listener);
  }
  for (const auto& [node, there] : listeners) {
    Link& link = link_to(node);
    if (++link.unanswered > kUnansweredMax) {
      give_up(node);
      continue;
    }
    send_news(ring_, node, MessageKind::kInvalidations,
              Invalidations{link.session, ++link.number, link.incarnation, {}, true, there});
    if (there.empty()) links_.erase(node);
  }
}

}  // namespace dyno
