// SPDX-License-Identifier: Apache-2.0
//
// Sends the frames of quorum writes, and finds the write that an acknowledgement is for.
//
// At a safe level, a frame that met a later write of another data center is stamped anew and sent
// again, once. A frame that met a later write of this data center is not, since that may come from
// a client that saw the frame: the outcome is unknown.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <utility>
#include <vector>

#include "ring/coordinator/operation_table.h"
#include "ring/coordinator/replica_selector.h"
#include "ring/core/store.h"
#include "ring/replication/streams.h"

namespace dyno {

class AckTracker {
 public:
  // A frame of a write that a node is done with.
  struct Acked {
    Operation* op = nullptr;
    NodeIndex node = kNoNode;
    uint64_t number = 0;   // In the stream.
    bool is_last = false;  // Of the write's frames for that node.
  };

  AckTracker(const ReplicaSelector& replicas, OperationTable& operations, Store& store,
             Streams& streams);

  // Publishes the write's frames, and begins a tally in which receivers owe an answer for each.
  void send(Operation& op);
  // The next frame up to that number for which a write still waits.
  [[nodiscard]] std::optional<Acked> take(NodeIndex node, uint64_t through);

  // The node had a later write with that stamp. True if the answer of its writer will tell more.
  [[nodiscard]] bool awaits_writer(Operation& op, NodeIndex node, Stamp stamp) const;
  // Fails the racks for which that answer has come.
  static void fail_outrun(Operation& op);
  // Gives the frames stamps above this one; send() must follow. False: that is not possible.
  [[nodiscard]] bool restamp(Operation& op, Stamp stamp);

  // The topology may have further nodes.
  void follow() { awaited_.resize(replicas_.topology().nodes().size()); }

 private:
  struct Awaited {
    uint64_t number = 0;  // In the stream.
    uint64_t op = 0;
  };

  const ReplicaSelector& replicas_;
  OperationTable& operations_;
  Store& store_;
  Streams& streams_;
  // By node, in stream order. Entries of requests that have ended leave in that order, too.
  std::vector<std::deque<Awaited>> awaited_;
  std::vector<std::pair<NodeIndex, uint64_t>> queued_;  // Scratch of send().
};

}  // namespace dyno
