// SPDX-License-Identifier: Apache-2.0
//
// The phases of a request that runs on this node at a quorum level. Each event of an operation
// returns what the coordinator has to do with it next; none ends or runs it.
//
// A write first checks that enough racks are up, then runs, and waits until enough racks have
// acknowledged its frames. A node that may lack what a quorum has acknowledged (leases.h), or that
// stands in for the usual origin, compares first, as a read does, so that the write does not build
// on older data. Reservations (reservations.h) keep two such nodes apart. If a write is held up
// until another rack has reserved its slot, its outcome is unknown. A rack counts only once it also
// has what the write has built on (basis.h).
//
// A write that leaves a key as it is has no frame for it. Yet what it found there may be on this
// node alone, as when a client repeats a DEL whose outcome was unknown. Unless all racks are known
// to have that, the write is *confirmed*: it asks other racks until enough know the key's latest
// change, or a later one. No state travels, since as a rule the streams are about to bring it. If
// they have not after half of its time, the write goes on as a safe read does. Where writes wait
// for the disk (log_disk.h), so do the answers to that question, and nothing replaces them.
//
// A read first compares the versions of its keys with enough other racks, which send the state of
// those that differ. That is merged, then the read runs. At DC_QUORUM, racks that are behind are
// told to pull afterwards; at a safe level, the answer waits until enough racks hold what it shows.
// At the safe levels, versions cover tombstones, as far as these are kept. If a key that was equal
// changes here in the meantime, the other rack may already have removed what arrived. The read then
// requests whole states and runs again.
//
// A node's answer counts only as long as the link that brought it. Its process may have ended, and
// the next one may be filled by racks that get the write only afterwards (bootstrap.h). The problem
// is that of Michael et al., "Recovering Shared Objects Without Stable Storage" (2017).
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "protocol/peer_message.h"
#include "ring/coordinator/ack_tracker.h"
#include "ring/coordinator/dependency_tracker.h"
#include "ring/coordinator/operation_table.h"
#include "ring/coordinator/read_repair.h"
#include "ring/coordinator/replica_selector.h"
#include "ring/coordinator/write_arbiter.h"
#include "ring/core/log_disk.h"
#include "ring/core/store.h"

namespace dyno {

class QuorumRunner {
 public:
  // `log` may be null.
  QuorumRunner(const ReplicaSelector& replicas, OperationTable& operations, WriteArbiter& arbiter,
               ReadRepair& repair, AckTracker& acks, DependencyTracker& dependencies, Store& store,
               LogDisk* log, CoordinatorCounts& counts);

  NextStep begin(Now now, Operation& op);
  // Its command has run. The frames of a write are not published yet.
  NextStep ran(Now now, Operation& op);

  // None: the answer needs values from disk, and must be passed in again.
  [[nodiscard]] std::optional<NextStep> handle_answer(Now now, Operation& op, NodeIndex from,
                                                      const CompareAnswer& answer);
  NextStep handle_held(Now now, Operation& op, NodeIndex from, bool is_held);
  NextStep handle_ack(Now now, const AckTracker::Acked& acked,
                      const StreamSender::Acknowledged& acks);
  // What it has built on may have arrived at a node.
  NextStep look_at_basis(Now now, Operation& op);
  // The node's link has ended. For a request in any phase.
  NextStep lose(Now now, Operation& op, NodeIndex node);

  // Asks the racks, for the first time or anew. Ends Phase::kWaiting.
  NextStep begin_comparing(Now now, Operation& op);
  // Before nodes are asked again. None: that is still of use.
  [[nodiscard]] std::optional<NextStep> reconsider(Now now, Operation& op);
  // No quorum will be reached.
  NextStep give_up(Operation& op);

 private:
  // After a rack has answered or failed.
  NextStep go_on(Now now, Operation& op);
  void note_answer(Operation& op, NodeIndex node);
  NextStep fail(Now now, Operation& op, NodeIndex node);
  void begin_tally(Operation& op);
  // The node's states that differed are merged. `turn`: for a write; none if it was refused.
  NextStep compared(Now now, Operation& op, NodeIndex from, ReadRepair::Reported reported,
                    std::optional<int64_t> turn);

  NextStep give_way(Now now, Operation& op);
  NextStep wait_for_turn(Operation& op, int64_t free_us);
  NextStep run_reserved(Now now, Operation& op);
  NextStep write_ran(Now now, Operation& op);
  NextStep met_rival(Now now, Operation& op, NodeIndex node);
  NextStep met_later_write(Now now, Operation& op, NodeIndex node, Stamp stamp);

  NextStep confirm(Now now, Operation& op);
  NextStep ask_latest_again(Now now, Operation& op, NodeIndex node);

  NextStep read_ran(Now now, Operation& op);
  NextStep make_racks_hold(Now now, Operation& op, const std::vector<Version>& current);

  const ReplicaSelector& replicas_;
  OperationTable& operations_;
  WriteArbiter& arbiter_;
  ReadRepair& repair_;
  AckTracker& acks_;
  DependencyTracker& dependencies_;
  Store& store_;
  LogDisk* const log_;
  CoordinatorCounts& counts_;
};

}  // namespace dyno
