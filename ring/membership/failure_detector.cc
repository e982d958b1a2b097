// SPDX-License-Identifier: Apache-2.0
#include "ring/membership/failure_detector.h"

#include <algorithm>
#include <utility>

namespace dyno {

int64_t FailureDetector::Peer::silence_us(int64_t now_us) const {
  return is_paused ? 0 : now_us - heard_us - traffic_us;
}

int64_t FailureDetector::Peer::silence_max_us() const {
  return std::max(kSilenceLeastUs, kIntervals * interval_us);
}

FailureDetector::FailureDetector(const Topology& topology, NodeIndex self)
    : self_(self), peers_(topology.nodes().size()) {}

void FailureDetector::follow(const Topology& topology) {
  peers_.resize(topology.nodes().size());
  for (NodeIndex node = 0; node < peers_.size(); ++node) {
    if (topology.is_gone(node)) peers_[node] = {};
  }
}

void FailureDetector::link_up(Now now, NodeIndex node) {
  Peer& peer = peers_[node];
  peer.linked = true;
  peer.is_paused = false;
  heard(now, node);
  peer.sent_us = 0;
  peer.round_trips = {};
}

void FailureDetector::link_down(Now now, NodeIndex node) {
  Peer& peer = peers_[node];
  if (peer.linked) peer.linkless_since_us = now.mono_us;
  peer.linked = false;
}

bool FailureDetector::is_due(Now now, NodeIndex node) const {
  const Peer& peer = peers_[node];
  int64_t pause_us = kHeartbeatUs;
  if (peer.is_slow) {
    const bool is_settled = peer.is_paused || peer.state == NodeState::kDown;
    pause_us = is_settled ? kSlowHeartbeatUs : kHeartbeatUs + peer.round_trip_us;
  }
  return peer.linked && now.mono_us - peer.sent_us >= pause_us;
}

Heartbeat FailureDetector::heartbeat(Now now, NodeIndex node) {
  Peer& peer = peers_[node];
  peer.sent_us = now.mono_us;
  if (std::exchange(peer.is_paused, false)) {
    peer.heard_us = std::max(peer.heard_us, now.mono_us - kHeartbeatUs);
    peer.traffic_us = 0;
  }
  Heartbeat heartbeat;
  heartbeat.number = ++peer.number;
  heartbeat.sent_us = now.mono_us;
  heartbeat.unix_ms = now.unix_ms;
  return heartbeat;
}

void FailureDetector::handle_answer(Now now, NodeIndex node, const Heartbeat& answer) {
  // Beyond any clock that is merely wrong, and small enough for the arithmetic below.
  constexpr int64_t kLatestMs = int64_t{1} << 50;
  Peer& peer = peers_[node];
  const bool was_asked = peer.linked && answer.number != 0 && answer.number <= peer.number &&
                         answer.sent_us >= 0 && answer.sent_us <= now.mono_us;
  if (!was_asked || answer.unix_ms < 0 || answer.unix_ms > kLatestMs) return;
  int64_t round_trip_us = now.mono_us - answer.sent_us;
  int64_t interval_us = std::clamp<int64_t>(now.mono_us - peer.heard_us, 0, kSilenceLeastUs);
  peer.interval_us = std::max(kHeartbeatUs, (peer.interval_us * 7 + interval_us) / 8);
  heard(now, node);
  peer.is_paused = peer.is_slow;
  peer.round_trips.note(now, round_trip_us);
  bool known = answer.state >= static_cast<uint8_t>(NodeState::kLoading) &&
               answer.state <= static_cast<uint8_t>(NodeState::kRefilling);
  peer.state = known ? static_cast<NodeState>(answer.state) : NodeState::kLoading;
  peer.epoch_ms = answer.unix_ms - answer.sent_us / kMicrosPerMs;
  // A sample is off by at most half of its round trip, so long round trips are of no use.
  int64_t half_ms = round_trip_us / 2 / kMicrosPerMs;
  if (half_ms > ClockVote::kFenceMs) return;
  int64_t offset_ms = answer.unix_ms - (now.unix_ms - half_ms);
  // A clock that was set, or that of a new process, has nothing to do with the earlier samples.
  const bool is_alike = std::abs(offset_ms - peer.offset_ms) <= half_ms + ClockVote::kFenceMs;
  peer.offset_ms = peer.has_offset && is_alike ? (peer.offset_ms * 3 + offset_ms) / 4 : offset_ms;
  peer.has_offset = true;
  peer.round_trip_us = round_trip_us;
}

void FailureDetector::heard(Now now, NodeIndex node) {
  peers_[node].heard_us = now.mono_us;
  peers_[node].traffic_us = 0;
}

void FailureDetector::note_traffic(Now now, NodeIndex node) {
  Peer& peer = peers_[node];
  peer.traffic_us = std::clamp<int64_t>(now.mono_us - peer.heard_us, 0, kTrafficUs);
}

void FailureDetector::handle_timeout(Now now) {
  constexpr int64_t kLookUs = kHeartbeatUs / 2;
  // More than the loop's usual lateness: the process was stopped.
  constexpr int64_t kLateUs = 2 * kHeartbeatUs;
  int64_t late_us = looked_us_ == 0 ? 0 : now.mono_us - looked_us_ - kLookUs;
  looked_us_ = now.mono_us;
  next_look_us_ = now.mono_us + kLookUs;
  for (Peer& peer : peers_) {
    if (late_us > kLateUs) {
      peer.heard_us += late_us;
      peer.asked_us += late_us;
      peer.linkless_since_us += late_us;
    }
    if (peer.state == NodeState::kDown) {
      peer.asked_us = now.mono_us;
      continue;
    }
    bool silent = peer.silence_us(now.mono_us) > peer.silence_max_us();
    bool cut = !peer.linked && now.mono_us - peer.linkless_since_us > kLinklessUs;
    if (silent || cut) peer.state = NodeState::kDown;
  }
}

bool FailureDetector::is_overdue(NodeIndex node) const {
  const Peer& peer = peers_[node];
  return peer.state == NodeState::kDown ||
         peer.silence_us(looked_us_) >= peer.silence_max_us() * 2 / 3;
}

std::vector<ClockVote::Voter> FailureDetector::voters() const {
  std::vector<ClockVote::Voter> voters;
  for (NodeIndex node = 0; node < peers_.size(); ++node) {
    const Peer& peer = peers_[node];
    if (node != self_ && peer.has_offset && peer.state != NodeState::kDown) {
      voters.push_back({peer.offset_ms, peer.state});
    }
  }
  return voters;
}

std::string FailureDetector::describe() const {
  std::string text;
  for (NodeIndex node = 0; node < peers_.size(); ++node) {
    const Peer& peer = peers_[node];
    if (node == self_) continue;
    text += std::to_string(node) + " " + std::string(node_state_name(peer.state));
    if (peer.has_offset) {
      int64_t silence_us = std::max<int64_t>(looked_us_ - peer.heard_us, 0);
      text += ", heard " + std::to_string(silence_us / kMicrosPerMs) + " ms ago, round trip " +
              std::to_string(peer.round_trip_us) + " us, clock " + std::to_string(peer.offset_ms) +
              (std::abs(peer.offset_ms) > kOffsetWarnMs ? " ms off" : " ms");
    }
    text += "\n";
  }
  return text;
}

}  // namespace dyno
