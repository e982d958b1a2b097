// SPDX-License-Identifier: Apache-2.0
//
// How the nodes agree on the document of the next epoch: single-decree Paxos (Lamport 1998), whose
// quorum is the whole electorate (phases.h). Each phase of a change needs a barrier over its nodes
// anyway, and the promises are that barrier. A node that is down stalls changes, never requests.
//
// Promises are kept in memory only, so that nodes need no durable store. That is safe since a
// proposer is in every electorate, and stores a chosen document before anybody learns of it: a
// later round meets either its acceptor or that document. tests/models/agreement.pml checks this.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "protocol/change_messages.h"
#include "ring/core/machine.h"
#include "ring/core/outbox.h"
#include "ring/core/topology.h"

namespace dyno {

class EpochAcceptor {
 public:
  explicit EpochAcceptor(const Topology& topology) : topology_(topology) {}

  // Another epoch is installed.
  void follow();
  // It promises only once it has drained.
  [[nodiscard]] Promise answer(const Prepare& prepare, const Progress& own);
  // Only the process that has promised the ballot accepts it.
  [[nodiscard]] Accepted answer(const Accept& accept);
  [[nodiscard]] uint64_t promised() const { return promised_; }

 private:
  const Topology& topology_;
  uint64_t promised_ = 0;
  uint64_t accepted_ = 0;
  std::string document_;
};

// Runs one round at a time.
class EpochProposer {
 public:
  static constexpr int64_t kRoundUs = 3000 * kMicrosPerMs;

  struct Proposal {
    RingDocument document;
    std::vector<NodeIndex> voters;  // This node is among them.
    bool ends_phase = false;        // The promises must show that the barrier holds.
  };

  EpochProposer(const Topology& topology, NodeIndex self, uint32_t incarnation,
                EpochAcceptor& acceptor, const Progress& own, Outbox& outbox);

  // Another epoch is installed.
  void follow() { round_.reset(); }
  [[nodiscard]] bool is_free(Now now) const { return !round_ && now.mono_us >= rests_until_us_; }
  // REQUIRES: is_free(). Another document may be chosen instead, or none.
  void propose(Now now, Proposal proposal);
  // Called with each heartbeat: asks those again that have not drained yet.
  void look(Now now);
  void handle(Now now, NodeIndex from, const Promise& promise);
  void handle(Now now, NodeIndex from, const Accepted& accepted);
  // The answers of its process are lost.
  void link_down(Now now, NodeIndex node);

  [[nodiscard]] std::optional<RingDocument> take_chosen() { return std::exchange(chosen_, {}); }

 private:
  struct Round {
    Proposal proposal;
    uint64_t ballot = 0;
    int64_t ends_us = 0;
    std::map<NodeIndex, Progress> promises = {};
    uint64_t adopted = 0;  // The ballot of the accepted document that has replaced the proposal's.
    bool is_accepting = false;
    std::set<NodeIndex> accepted = {};
  };

  void prepare(Now now);
  void accept(Now now);
  void give_up(Now now);

  const Topology& topology_;
  const NodeIndex self_;
  const uint32_t incarnation_;
  EpochAcceptor& acceptor_;
  const Progress& own_;
  Outbox& outbox_;
  std::optional<Round> round_;
  uint64_t highest_ = 0;  // Of all ballots seen.
  int64_t rests_until_us_ = 0;
  std::optional<RingDocument> chosen_;
};

}  // namespace dyno
