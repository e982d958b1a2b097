// SPDX-License-Identifier: Apache-2.0
//
// The steward's part in changing the ring's members: passes messages to the parts below, and
// collects the documents that this node has to install. See docs/internals/membership.md.
//
//   MemberWatch    who is up, and who leads
//   EpochAcceptor  this node's votes
//   EpochProposer  its rounds
//   ChangeLeader   what to propose
//   Petitions      what operators and joining nodes ask for
#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "ring/change/agreement.h"
#include "ring/change/change_leader.h"
#include "ring/change/member_watch.h"
#include "ring/change/petitions.h"
#include "ring/core/held_message.h"

namespace dyno {

class ChangeControl {
 public:
  ChangeControl(const Topology& topology, NodeIndex self, const ProcessId& process,
                const ChangeOptions& options, const Membership& members, AddressGossip& addresses,
                const OwnProgress& own, Outbox& outbox);

  // Another epoch is installed.
  void follow();
  // Called with each heartbeat.
  void look(Now now);
  void link_down(Now now, NodeIndex node) { proposer_.link_down(now, node); }
  // The node has a later epoch than this one.
  void fetch_from(NodeIndex node);
  // Ignores a document that does not follow this node's.
  void offer(SharedDocument document);
  [[nodiscard]] bool has_news() const { return news_ != nullptr; }
  [[nodiscard]] SharedDocument take_news() { return std::exchange(news_, nullptr); }

  [[nodiscard]] static bool is_question(MessageKind kind);
  [[nodiscard]] static bool is_answer(MessageKind kind);
  [[nodiscard]] Handled handle_question(const PeerMessage& message, std::string* out);
  [[nodiscard]] Handled handle_answer(Now now, NodeIndex from, const PeerMessage& message);

  [[nodiscard]] Petitions& petitions() { return petitions_; }
  [[nodiscard]] MemberFacts facts() const { return members_.facts(); }
  [[nodiscard]] const ChangeSummary& summary() const { return leader_.summary(); }

 private:
  void take_chosen();

  const Topology& topology_;
  const NodeIndex self_;
  const OwnProgress& own_;
  Outbox& outbox_;
  MemberWatch members_;
  EpochAcceptor acceptor_;
  EpochProposer proposer_;
  ChangeLeader leader_;
  Petitions petitions_;
  SharedDocument news_;
  bool has_fetched_ = false;  // Since the last heartbeat: all peers announce an epoch at once.
};

}  // namespace dyno
