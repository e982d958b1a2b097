// SPDX-License-Identifier: Apache-2.0
//
// Which nodes are up, and how far the clocks are apart. Part of the steward.
//
// Every peer is sent a heartbeat each 100 ms on the link of lane 0. A peer is up as long as it
// answers: an answer proves both directions. Only what this node observes itself counts, never what
// others report. A peer is down after a silence of several times its usual interval, which is
// learned, and at least 600 ms; or 300 ms after its link broke, if there is no new one. A node that
// was itself stopped notices that its timers are late, and gives every peer that time again (local
// health, as in Lifeguard, Dadgar et al. 2018).
//
// A *slow* peer (heartbeat_pace.h) gets the next heartbeat only a second after one that it has
// answered. That pause is no silence.
//
// A heartbeat or its answer may queue behind large requests or replies. So other traffic from the
// peer ends a silence too, but only for a while: a link on which all takes that long is of no use.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "protocol/peer_message.h"
#include "ring/core/machine.h"
#include "ring/core/round_trip.h"
#include "ring/core/topology.h"
#include "ring/core/view.h"
#include "ring/membership/clock_vote.h"

namespace dyno {

class FailureDetector {
 public:
  static constexpr int64_t kHeartbeatUs = 100 * kMicrosPerMs;
  static constexpr int64_t kSlowHeartbeatUs = 1000 * kMicrosPerMs;
  static constexpr int64_t kSilenceLeastUs = 600 * kMicrosPerMs;
  static constexpr int64_t kTrafficUs = 1500 * kMicrosPerMs;  // Counts so long after an answer.
  static constexpr int64_t kLinklessUs = 300 * kMicrosPerMs;
  static constexpr int64_t kIntervals = 6;  // Usual intervals of silence before a peer is down.
  static constexpr int64_t kOffsetWarnMs = 100;
  // How long a peer that answers may take to send a heartbeat of its own.
  static constexpr int64_t kReachUs = 5000 * kMicrosPerMs;

  FailureDetector(const Topology& topology, NodeIndex self);

  void link_up(Now now, NodeIndex node);
  void link_down(Now now, NodeIndex node);
  [[nodiscard]] bool is_linked(NodeIndex node) const { return peers_[node].linked; }
  void set_slow(NodeIndex node, bool is_slow) { peers_[node].is_slow = is_slow; }
  // Whether a heartbeat is due.
  [[nodiscard]] bool is_due(Now now, NodeIndex node) const;
  [[nodiscard]] Heartbeat heartbeat(Now now, NodeIndex node);
  // An answer to a heartbeat of this node. An unknown state counts as kLoading.
  void handle_answer(Now now, NodeIndex node, const Heartbeat& answer);
  // The peer has answered another question of the steward.
  void heard(Now now, NodeIndex node);
  // Any bytes have arrived on this node's link of lane 0.
  void note_traffic(Now now, NodeIndex node);
  // The peer has sent a heartbeat, on its own link.
  void asked(Now now, NodeIndex node) { peers_[node].asked_us = now.mono_us; }

  // Marks peers as down that have been silent for too long.
  void handle_timeout(Now now);
  [[nodiscard]] int64_t next_timeout() const { return next_look_us_; }

  [[nodiscard]] NodeState state_of(NodeIndex node) const { return peers_[node].state; }
  [[nodiscard]] int64_t heard_us(NodeIndex node) const {
    return peers_[node].heard_us + peers_[node].traffic_us;
  }
  // The peer is down, or has been silent for two thirds of the time that this takes.
  [[nodiscard]] bool is_overdue(NodeIndex node) const;
  // The peer is up, but its own link to this node is not: its writes do not arrive.
  [[nodiscard]] bool cannot_reach(NodeIndex node) const {
    return looked_us_ - peers_[node].asked_us > kReachUs;
  }
  [[nodiscard]] int64_t clock_offset_ms(NodeIndex node) const { return peers_[node].offset_ms; }
  [[nodiscard]] int64_t least_round_trip_us(NodeIndex node) const {
    return peers_[node].round_trips.least_us();
  }
  // The peer's wall clock minus this node's monotonic clock, as of the last heartbeat. It is too
  // large by up to a round trip, and never too small.
  [[nodiscard]] std::optional<int64_t> epoch_ms(NodeIndex node) const {
    return peers_[node].epoch_ms;
  }
  // The peers that are up, and whose clocks are known.
  [[nodiscard]] std::vector<ClockVote::Voter> voters() const;
  [[nodiscard]] std::string describe() const;

  // Another epoch is installed.
  void follow(const Topology& topology);

 private:
  struct Peer {
    [[nodiscard]] int64_t silence_us(int64_t now_us) const;
    [[nodiscard]] int64_t silence_max_us() const;

    NodeState state = NodeState::kDown;
    bool linked = false;
    bool is_slow = false;
    bool is_paused = false;  // It has answered, and has not been asked since.
    int64_t linkless_since_us = 0;
    int64_t heard_us = 0;
    int64_t traffic_us = 0;  // How long after that it last counted.
    int64_t asked_us = 0;    // Or when it was last seen down, if that is later.
    int64_t sent_us = 0;
    int64_t interval_us = kHeartbeatUs;  // The usual time between answers.
    uint64_t number = 0;
    int64_t round_trip_us = 0;
    RoundTrip round_trips;  // Since its link is up.
    int64_t offset_ms = 0;
    bool has_offset = false;
    std::optional<int64_t> epoch_ms;
  };

  const NodeIndex self_;
  std::vector<Peer> peers_;
  int64_t next_look_us_ = 0;
  int64_t looked_us_ = 0;
};

}  // namespace dyno
