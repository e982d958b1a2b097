// SPDX-License-Identifier: Apache-2.0
#include "src/peers/figure_exchange.h"

#include <algorithm>
#include <utility>

#include "engine/base/system_clock.h"
#include "ring/consensus/proposals/leaders.h"
#include "src/peers/ring_node.h"

namespace dyno {
namespace {

std::vector<HeldWrites> late_writes(const LaneFigures& figures, const View& view, Stamp clock) {
  std::vector<HeldWrites> held;
  for (NodeIndex node = 0; node < figures.peers.size(); ++node) {
    const HeldWrites lacks = held_for(node, figures, view);
    const bool is_late =
        stamp_ms(figures.peers[node].applied) + RingBacklog::kLateMs < stamp_ms(clock);
    if (lacks.slots != 0 || (lacks.writes != 0 && is_late)) held.push_back(lacks);
  }
  return held;
}

}  // namespace

HeldWrites held_for(NodeIndex node, const LaneFigures& figures, const View& view) {
  const LaneFigures::Peer& peer = figures.peers[node];
  HeldWrites held{node, peer.unacked_writes, peer.unacked_bytes + peer.disk_bytes,
                  peer.dirty_slots};
  // The figures may be of a later view.
  const std::vector<LogAmount>& unapplied = view.leaders->unapplied;
  if (node < unapplied.size() && unapplied[node].writes != 0) {
    held.writes += unapplied[node].writes;
    held.bytes += unapplied[node].bytes;
  }
  return held;
}

void FigureExchange::listen(Listener listener) {
  const std::lock_guard lock(mutex_);
  listener_ = std::move(listener);
}

void FigureExchange::send(NodeIndex node, MessageKind kind, std::string_view body) {
  std::string message;
  write_message_bytes(kind, kSkip, 0, body, &message);
  LaneDriver& lane = ring_.lane_of(0);
  lane.run_here([&lane, node, message = std::move(message)] { (void)lane.offer(node, message); });
}

std::vector<HeldWrites> FigureExchange::backlogs(const View& view) const {
  const std::lock_guard lock(mutex_);
  return backlog_.sums(monotonic_us(), view);
}

uint64_t FigureExchange::own_writes() const {
  const std::lock_guard lock(mutex_);
  return backlog_.own_writes();
}

void FigureExchange::received(Outbox::Figures message) {
  const std::lock_guard lock(mutex_);
  if (message.kind != MessageKind::kBacklog) {
    if (listener_) listener_(std::move(message));
  } else if (BacklogNews news; read_body(message.body, &news)) {
    backlog_.heard(monotonic_us(), message.from, std::move(news.held));
  }
}

void FigureExchange::look() {
  // Twice a second, but at most 100 messages a second.
  constexpr int64_t kTellEveryUs = 500'000;
  constexpr int64_t kPerNodeUs = 10'000;
  const int64_t now_us = monotonic_us();
  if (now_us < next_look_us_) return;
  const SharedView view = ring_.view();
  next_look_us_ = now_us + std::clamp<int64_t>(std::ssize(view->nodes) * kPerNodeUs, kTellEveryUs,
                                               RingBacklog::kRepeatUs);
  BacklogNews news{late_writes(ring_.figures(), *view, ring_.replica().clock().last())};
  if (const std::lock_guard lock(mutex_); !backlog_.hold(now_us, news.held)) return;
  const std::string body = body_of(news);
  for (NodeIndex node = 0; node < view->nodes.size(); ++node) {
    const bool is_told = node != ring_.self() && view->nodes[node].state != NodeState::kDown;
    if (is_told) send(node, MessageKind::kBacklog, body);
  }
}

}  // namespace dyno
