// SPDX-License-Identifier: Apache-2.0
//
// Which write an acknowledgement is for, and whose acknowledgements a write needs.
#include "ring/coordinator/ack_tracker.h"

#include <doctest/doctest.h>

#include "tests/support/coordinator_parts.h"
#include "tests/support/finds.h"

namespace dyno::ack_tracker_test {
namespace {

struct Acks : CoordinatorParts {
  explicit Acks(const std::vector<NodeSpec>& specs = SmallRing::pair_and_far())
      : CoordinatorParts({}, specs) {}

  Operation& sent(const std::string& command, Level level = Level::kDcPair) {
    Operation& op = written(command, level);
    REQUIRE(acks.send(op) == NextStep::kWait);
    return op;
  }
  // The outcome, if the write has ended.
  std::optional<Outcome> judge(Operation& op) const {
    return acks.judge(op) == NextStep::kFinish ? std::optional(op.outcome) : std::nullopt;
  }

  AckTracker acks{replicas, operations, streams, outbox};
};
using Ids = std::vector<uint64_t>;

TEST_CASE_FIXTURE(Acks, "a write is due once, with its last frame, unless it has ended" *
                            Finds{PlantedFault::kHintCounts}) {
  Operation& ended = sent("a=1");
  Operation& op = written("b=1", Level::kDcPair);
  op.frames.push_back(op.frames.front());
  REQUIRE(acks.send(op) == NextStep::kWait);
  operations.erase(ended);
  CHECK(acks.acknowledge(2, {.first = 1, .through = 3}).empty());
  CHECK(acks.acknowledge(1, {.first = 1, .through = 2}).empty());
  CHECK(!judge(op));
  CHECK(acks.acknowledge(1, {.first = 3, .through = 3}) == Ids{op.id});
  CHECK(judge(op) == Outcome::kDone);
  CHECK(acks.acknowledge(1, {.first = 3, .through = 3}).empty());
}

TEST_CASE_FIXTURE(Acks,
                  "a frame that was skipped does not count" * Finds{PlantedFault::kSkippedCounts}) {
  Operation& skipped = sent("a=1");
  Operation& next = sent("b=1");
  CHECK(acks.acknowledge(1, {.first = 2, .through = 2}) == Ids{skipped.id, next.id});
  CHECK(judge(skipped) == Outcome::kUnknown);
  CHECK(judge(next) == Outcome::kDone);
}

TEST_CASE_FIXTURE(Acks,
                  "a replica that could not merge a write counts when it has pulled the key") {
  for (const uint64_t number : {1, 2}) {
    Operation& op = sent("a=1");
    CHECK(acks.acknowledge(1, {.first = number, .through = number, .unmerged = {number}}) ==
          Ids{op.id});
    CHECK(take_one(outbox.to_nodes[1], MessageKind::kHold).id == op.id);
    CHECK(!judge(op));
    acks.handle_held(op, 1, /*is_held=*/number == 1);
    CHECK(judge(op) == (number == 1 ? Outcome::kDone : Outcome::kUnknown));
  }
}

TEST_CASE_FIXTURE(Acks, "the other one of two racks is waited for only while it is up") {
  Operation& op = sent("a=1");
  set_state(1, NodeState::kStandby);
  CHECK(!judge(op));
  set_state(1, NodeState::kDown);
  CHECK(judge(op) == Outcome::kDone);
}

TEST_CASE("DC_EACH_SAFE_QUORUM needs every other data center") {
  Acks parts(SmallRing::three_dcs());
  Operation& op = parts.sent("a=1", Level::kDcEachSafeQuorum);
  CHECK(parts.acks.may_reach_enough(op));
  CHECK(parts.acks.acknowledge(1, {.first = 1, .through = 1}) == Ids{op.id});
  CHECK(!parts.judge(op));
  SUBCASE("the last one answers") {
    CHECK(parts.acks.acknowledge(2, {.first = 1, .through = 1}) == Ids{op.id});
    CHECK(parts.judge(op) == Outcome::kDone);
  }
  SUBCASE("it fails") {
    parts.set_state(2, NodeState::kDown);
    CHECK(!parts.acks.may_reach_enough(op));
    CHECK(parts.judge(op) == Outcome::kUnknown);
    CHECK(op.reply == kSafeQuorumError);
  }
}

}  // namespace
}  // namespace dyno::ack_tracker_test
