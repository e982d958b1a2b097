// SPDX-License-Identifier: Apache-2.0
#include "ring/change/agreement.h"

#include <algorithm>

#include "protocol/check.h"
#include "protocol/contains.h"
#include "protocol/peer_codec.h"
#include "ring/change/phases.h"
#include "ring/core/planted_fault.h"

namespace dyno {
namespace {

// ballot := count:32 node:10 incarnation:22
uint64_t ballot_above(uint64_t ballot, NodeIndex node, uint32_t incarnation) {
  constexpr int kIncarnationBits = 22;
  static_assert(kNodesMax <= size_t{1} << (32 - kIncarnationBits));
  return ((ballot >> 32) + 1) << 32 | uint64_t{node} << kIncarnationBits |
         (incarnation & ((1U << kIncarnationBits) - 1));
}

std::optional<RingDocument> successor_in(std::string_view bytes, const Topology& topology) {
  std::optional<RingDocument> document = RingDocument::read(bytes);
  const bool is_next =
      document && document->epoch == topology.epoch() + 1 && document->follows(topology.document());
  return is_next ? std::move(document) : std::nullopt;
}

}  // namespace

void EpochAcceptor::follow() {
  promised_ = accepted_ = 0;
  document_.clear();
}

Promise EpochAcceptor::answer(const Prepare& prepare, const Progress& own) {
  const bool is_present = prepare.epoch == topology_.epoch() && prepare.hash == topology_.hash();
  if (!is_present || !own.is_drained) return {prepare.epoch, prepare.ballot, 0, 0, {}, own};
  promised_ = std::max(promised_, prepare.ballot);
  return {prepare.epoch, prepare.ballot, promised_, accepted_, document_, own};
}

Accepted EpochAcceptor::answer(const Accept& accept) {
  const bool accepts = accept.epoch == topology_.epoch() && accept.ballot == promised_ &&
                       promised_ != 0 && successor_in(accept.document, topology_);
  if (accepts) {
    accepted_ = accept.ballot;
    document_ = accept.document;
  }
  return {accept.epoch, accept.ballot, accepts};
}

EpochProposer::EpochProposer(const Topology& topology, NodeIndex self, uint32_t incarnation,
                             EpochAcceptor& acceptor, const Progress& own, Outbox& outbox)
    : topology_(topology),
      self_(self),
      incarnation_(incarnation),
      acceptor_(acceptor),
      own_(own),
      outbox_(outbox) {}

void EpochProposer::propose(Now now, Proposal proposal) {
  DYNO_CHECK(is_free(now) && contains(proposal.voters, self_));
  highest_ = ballot_above(std::max(highest_, acceptor_.promised()), self_, incarnation_);
  round_ = {std::move(proposal), highest_, now.mono_us + kRoundUs};
  prepare(now);
}

void EpochProposer::look(Now now) {
  if (!round_) return;
  if (now.mono_us >= round_->ends_us) return give_up(now);
  if (!round_->is_accepting) prepare(now);
}

void EpochProposer::prepare(Now now) {
  Prepare question{topology_.epoch(), topology_.hash(), round_->ballot};
  for (const NodeIndex node : round_->proposal.voters) {
    if (node == self_ || round_->promises.contains(node)) continue;
    write_message(MessageKind::kPrepare, 0, question, &outbox_.to_nodes[node], kSkip);
  }
  if (!round_->promises.contains(self_)) handle(now, self_, acceptor_.answer(question, own_));
}

void EpochProposer::handle(Now now, NodeIndex from, const Promise& promise) {
  if (!round_ || round_->is_accepting || promise.epoch != topology_.epoch() ||
      promise.ballot != round_->ballot || !contains(round_->proposal.voters, from)) {
    return;
  }
  highest_ = std::max(highest_, promise.promised);
  if (promise.promised > round_->ballot) return give_up(now);
  if (promise.promised != round_->ballot) return;
  if (promise.accepted > round_->adopted && !is_planted(PlantedFault::kIgnoresAccepted)) {
    std::optional<RingDocument> document = successor_in(promise.document, topology_);
    if (!document) return give_up(now);
    round_->adopted = promise.accepted;
    round_->proposal.document = std::move(*document);
  }
  round_->promises[from] = promise.progress;
  if (round_->promises.size() == round_->proposal.voters.size()) accept(now);
}

void EpochProposer::accept(Now now) {
  const Proposal& proposal = round_->proposal;
  if (proposal.ends_phase && round_->adopted == 0 &&
      holdup_of(topology_, proposal.voters, round_->promises).wait != ChangeSummary::Wait::kNone) {
    return give_up(now);
  }
  round_->is_accepting = true;
  const std::string bytes = proposal.document.bytes();
  Accept question{topology_.epoch(), round_->ballot, bytes};
  for (const NodeIndex node : proposal.voters) {
    if (node == self_) continue;
    write_message(MessageKind::kAccept, 0, question, &outbox_.to_nodes[node], kSkip);
  }
  handle(now, self_, acceptor_.answer(question));
}

void EpochProposer::handle(Now now, NodeIndex from, const Accepted& accepted) {
  if (!round_ || !round_->is_accepting || accepted.epoch != topology_.epoch() ||
      accepted.ballot != round_->ballot || !contains(round_->proposal.voters, from)) {
    return;
  }
  if (!accepted.is_accepted) return give_up(now);
  round_->accepted.insert(from);
  if (round_->accepted.size() < round_->proposal.voters.size()) return;
  // Acceptors forget, so a later ballot may have adopted something else. It has asked this node.
  if (acceptor_.promised() != round_->ballot) return give_up(now);
  chosen_ = std::move(round_->proposal.document);
  round_.reset();
}

void EpochProposer::link_down(Now now, NodeIndex node) {
  if (round_ && contains(round_->proposal.voters, node)) give_up(now);
}

// Two nodes that both take themselves for the leader rest for different times.
void EpochProposer::give_up(Now now) {
  round_.reset();
  rests_until_us_ = now.mono_us + (100 + 70 * (self_ % 8)) * kMicrosPerMs;
}

}  // namespace dyno
