// SPDX-License-Identifier: Apache-2.0
//
// Writes that wait for replicas which get them through streams: the other one of two racks, or
// those of other data centers (level_rules.h). A replica has a write once it has acknowledged its
// frames. One that could not merge them is told to pull the keys, and answers when it has. So are
// all, if the write has changed nothing: what it has found may not have reached them.
#pragma once

#include <cstdint>
#include <deque>
#include <vector>

#include "ring/coordinator/operation_table.h"
#include "ring/coordinator/replica_selector.h"
#include "ring/core/outbox.h"
#include "ring/replication/streams.h"

namespace dyno {

class AckTracker {
 public:
  AckTracker(const ReplicaSelector& replicas, OperationTable& operations, Streams& streams,
             Outbox& outbox);

  // Whether enough replicas are up for a write that has not run yet.
  [[nodiscard]] bool may_reach_enough(const Operation& op) const;
  // Publishes the write's frames.
  NextStep send(Operation& op);
  // Returns the writes for which judge() is due.
  [[nodiscard]] std::vector<uint64_t> acknowledge(NodeIndex node,
                                                  const StreamSender::Acknowledged& acks);
  void handle_held(Operation& op, NodeIndex node, bool is_held) const;
  // Also due when a node goes down. REQUIRES: Phase::kAcking.
  NextStep judge(Operation& op) const;

  // The topology may have further nodes.
  void follow() { awaited_.resize(replicas_.topology().nodes().size()); }

 private:
  enum class Progress : uint8_t { kDone, kComing, kFailed };
  struct Awaited {
    uint64_t number = 0;  // Of the write's last frame in the stream.
    uint64_t op = 0;
  };

  [[nodiscard]] bool counts(const Operation& op, NodeIndex node) const;
  [[nodiscard]] bool may_answer(NodeIndex node) const;
  [[nodiscard]] Progress progress_of(const Operation& op, NodeIndex node) const;
  // The worst of the other data centers, by what `progress` says of their nodes.
  [[nodiscard]] Progress far_progress(const Operation& op, const auto& progress) const;
  void tell_to_pull(const Operation& op, WriteState::Owed& owed);

  const ReplicaSelector& replicas_;
  OperationTable& operations_;
  Streams& streams_;
  Outbox& outbox_;
  // By node, in stream order. Entries of requests that have ended leave in that order, too.
  std::vector<std::deque<Awaited>> awaited_;
};

}  // namespace dyno
