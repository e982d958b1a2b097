// SPDX-License-Identifier: Apache-2.0
//
// Rounds of Paxos between two nodes, message by message.
#include "ring/change/agreement.h"

#include <doctest/doctest.h>

#include "protocol/peer_codec.h"
#include "tests/support/changing_ring.h"
#include "tests/support/finds.h"

namespace dyno::agreement_test {
namespace {

struct Node {
  Node(const Topology& of_epoch, NodeIndex index) : topology(of_epoch), self(index) {}

  const Topology& topology;
  const NodeIndex self;
  Progress progress{.is_drained = true};
  Outbox outbox;
  EpochAcceptor acceptor{topology};
  EpochProposer proposer{topology, self, 1, acceptor, progress, outbox};
};

struct Pair {
  // The last message that the node has sent to the other.
  template <class Body>
  Body sent(Node& from) {
    bytes = std::exchange(from.outbox.to_nodes[1 - from.self], {});
    std::string_view rest = bytes;
    PeerDecoder decoder;
    PeerMessage message;
    REQUIRE(decoder.next(&rest, &message) == PeerDecoder::Result::kMessage);
    Body body;
    REQUIRE(read_body(message.body, &body));
    return body;
  }
  // Proposes a further member of that rack, and gets the other's answer to its prepare.
  RingDocument prepare(Node& from, Node& to, const char* rack) {
    ChangingRing wanted = ring;
    wanted.join(rack);
    from.proposer.propose(now, {wanted.document, {0, 1}});
    from.proposer.handle(now, to.self, to.acceptor.answer(sent<Prepare>(from), to.progress));
    return wanted.document;
  }

  ChangingRing ring{{{0}, {0}}};
  const Topology topology = ring.topology();
  Node first{topology, 0};
  Node second{topology, 1};
  Now now;
  std::string bytes;
};

TEST_CASE_FIXTURE(Pair, "a document is chosen when all have accepted it") {
  const RingDocument wanted = prepare(first, second, "r1");
  CHECK_FALSE(first.proposer.take_chosen());
  first.proposer.handle(now, 1, second.acceptor.answer(sent<Accept>(first)));
  CHECK(first.proposer.take_chosen().value().bytes() == wanted.bytes());
}

TEST_CASE_FIXTURE(Pair, "a node promises only when it has drained") {
  second.progress.is_drained = false;
  prepare(first, second, "r1");
  CHECK(first.outbox.to_nodes[1].empty());
  second.progress.is_drained = true;
  first.proposer.look(now);
  first.proposer.handle(now, 1, second.acceptor.answer(sent<Prepare>(first), second.progress));
  CHECK(second.acceptor.answer(sent<Accept>(first)).is_accepted);
}

TEST_CASE_FIXTURE(Pair, "a process that has not promised does not accept") {
  prepare(first, second, "r1");
  EpochAcceptor restarted(topology);
  first.proposer.handle(now, 1, restarted.answer(sent<Accept>(first)));
  CHECK_FALSE(first.proposer.take_chosen());
}

TEST_CASE_FIXTURE(Pair, "a later round repeats what was accepted, and the earlier one ends" *
                            Finds{PlantedFault::kIgnoresAccepted}) {
  const RingDocument wanted = prepare(first, second, "r1");
  const Accepted slow = second.acceptor.answer(sent<Accept>(first));
  prepare(second, first, "r2");
  second.proposer.handle(now, 0, first.acceptor.answer(sent<Accept>(second)));
  CHECK(second.proposer.take_chosen().value().bytes() == wanted.bytes());
  first.proposer.handle(now, 1, slow);
  CHECK_FALSE(first.proposer.take_chosen());
}

TEST_CASE("a phase ends when each involved node has the writes that any made before it was ready" *
          Finds{PlantedFault::kNoBarrier}) {
  using Wait = ChangeSummary::Wait;
  ChangingRing ring({{0, 1U << 31}, {0, 1U << 31}});
  REQUIRE(ring.edit({.leave = {0}}) == "");
  ring.go_to(ChangePhase::kCopy);
  const Topology topology = ring.topology();
  const std::vector<NodeIndex> voters{0, 1, 2, 3};
  const Progress done{.is_drained = true, .is_ready = true, .barrier = 10, .published = 20};
  std::map<NodeIndex, Progress> reports{{0, done}, {1, done}, {2, done}};
  const auto holdup = [&] {
    const auto [wait, node] = holdup_of(topology, voters, reports);
    return std::pair(wait, int{node});
  };
  CHECK(holdup() == std::pair(Wait::kIsDown, 3));
  reports[3] = {};
  CHECK(holdup() == std::pair(Wait::kDrains, 3));
  reports[3].is_drained = true;  // It holds nothing that moves.
  CHECK(holdup().first == Wait::kNone);
  reports[1].barrier = 21;
  CHECK(holdup() == std::pair(Wait::kLacksWrites, 0));
  reports[1].is_ready = false;
  CHECK(holdup() == std::pair(Wait::kWorks, 1));
}

}  // namespace
}  // namespace dyno::agreement_test
