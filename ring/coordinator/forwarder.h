// SPDX-License-Identifier: Apache-2.0
//
// Requests that run at another node: both ends of the message, and what follows from its reply, or
// from the lack of one. A node never forwards a request that was forwarded to it. A request that is
// not repeatable is tried at another node only if it was certainly not applied, or has a
// request ID (write_retries.h).
#pragma once

#include <string>

#include "protocol/peer_message.h"
#include "ring/coordinator/operation.h"
#include "ring/coordinator/options.h"
#include "ring/coordinator/replica_selector.h"
#include "ring/core/outbox.h"

namespace dyno {

class Forwarder {
 public:
  Forwarder(const ReplicaSelector& replicas, Outbox& outbox, CoordinatorCounts& counts)
      : replicas_(replicas), outbox_(outbox), counts_(counts) {}

  void send(Now now, Operation& op, NodeIndex node);
  // A withdrawal follows the request itself, on the same link: by now, another request might be
  // routed elsewhere.
  void send_withdrawal(const Operation& op);
  NextStep handle_reply(Operation& op, NodeIndex from, const ForwardReply& reply) const;
  // The node will not reply. REQUIRES: Phase::kForwarded.
  NextStep lose(Now now, Operation& op, NodeIndex node) const;

  // At the other end.
  [[nodiscard]] Request request_of(Now now, const Forward& forward) const;
  // Returns why the request must not run, in RESP; empty: it may. Its deadline may become earlier.
  [[nodiscard]] static std::string check_arrival(Now now, const Forward& forward, Request* request);

 private:
  // Whether another node may run what one has refused.
  [[nodiscard]] bool may_pass_over(const Operation& op, Outcome outcome) const;

  const ReplicaSelector& replicas_;
  Outbox& outbox_;
  CoordinatorCounts& counts_;
};

}  // namespace dyno
