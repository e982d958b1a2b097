// SPDX-License-Identifier: Apache-2.0
//
// WAIT. Only the node that ran a write sees which racks acknowledge it. So this node and the others
// that ran writes of the client are asked which racks have applied everything that they had written
// when first asked. The racks that all of them name have all of the client's writes.
//
// One of these racks counts as the place of the write itself. As a rule it is the client's own, but
// the owner there may be away. A node that has died or restarted names none: see client_writers.h.
//
// Nobody is asked for as many replicas as a commit takes, if all writes went through leaders.
//
// WAITAOF runs on this node and on all others that ran writes of the client since it last
// succeeded.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <variant>
#include <vector>

#include "ring/core/pool.h"
#include "src/routing/requests/alarms.h"
#include "src/routing/requests/in_flight_requests.h"

namespace dyno {

// Network thread only.
class ReplicaWaits {
 public:
  using Awaited = std::function<void(bool have_arrived)>;

  ReplicaWaits(const RingState& ring, const Lane& lane, const HybridClock& clock,
               const RoutePlanner& planner, const ClientWriters& writers, ClientReplies& replies,
               InFlightRequests& in_flight)
      : ring_(ring),
        lane_(lane),
        clock_(clock),
        planner_(planner),
        writers_(writers),
        replies_(replies),
        in_flight_(in_flight) {}

  // Both REQUIRE that all earlier requests of the client are answered.
  [[nodiscard]] Take take_wait(Client& client, Args args);
  // WAITAOF, on a node that has a disk.
  [[nodiscard]] Take take_wait_for_disks(Client& client, Args args);
  // Calls `then` when these racks have applied what these nodes have written so far, or the time is
  // up, or the client has gone; possibly at once. Racks and nodes are left out while they are away.
  void await_writes(const Client& client, NodeSpan writers, std::span<const RackNumber> racks,
                    int64_t timeout_ms, Awaited then);

  // A wait looks again, or ends, when its alarm is called.
  [[nodiscard]] Alarms& alarms() { return alarms_; }
  [[nodiscard]] const Alarms& alarms() const { return alarms_; }

 private:
  // A node that has run some of the writes.
  struct AskedWriter {
    ClientWriter known;
    Stamp stamp = 0;  // What it is asked about; 0: not asked yet.
    RackSet racks;    // Racks that have applied all of it.
    bool is_asked = false;
  };
  // WAIT: the reply is the number of replicas.
  struct ForReplicas {
    ReplyPlace place;
    int64_t replicas;
    int64_t known;             // So many have the writes, since they are committed.
    bool needs_disks = false;  // WAITAOF.
  };
  // await_writes().
  struct ForRacks {
    RackSet racks;
    Awaited then;
  };
  struct Wait {
    void reset() { *this = {}; }

    uint64_t client = 0;
    int64_t since_us = 0;
    int64_t end_us = kNever;
    std::vector<AskedWriter> writers;  // The first is this node.
    std::variant<std::monostate, ForReplicas, ForRacks> goal;
  };

  void begin_count(Client& client, Wait wait);
  // The rest of WAITAOF, once these racks have the writes.
  void sync_racks(const Client& client, const ForReplicas& goal, RackSet racks, int64_t end_us);
  // `wait` has the end, the goal, and the writers but this node.
  void begin_wait(const Client& client, Wait wait);
  void look_at(uint64_t id, int64_t now_us);
  void ask_writer(uint64_t id, size_t index);
  [[nodiscard]] RoutedRequest request_for_writer(NodeIndex node, const Client& client,
                                                 Args args) const;
  // Ends the wait, unless it is too early to answer.
  [[nodiscard]] bool answer_wait(uint64_t id, int64_t now_us);
  // Gives the reply, unless it is too early.
  [[nodiscard]] bool answer_count(const Wait& wait, const ForReplicas& goal, int64_t now_us);
  [[nodiscard]] bool have_arrived(const Wait& wait, const ForRacks& goal) const;
  void end_wait(uint64_t id, bool have_arrived = false);

  const RingState& ring_;
  const Lane& lane_;
  const HybridClock& clock_;
  const RoutePlanner& planner_;
  const ClientWriters& writers_;
  ClientReplies& replies_;
  InFlightRequests& in_flight_;
  Pool<Wait> waits_;
  Alarms alarms_;  // One for each waiting command at most; may outlive it.
};

}  // namespace dyno
