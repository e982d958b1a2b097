// SPDX-License-Identifier: Apache-2.0
//
// What a forwarded request carries, and when another node may try it.
#include "ring/coordinator/forwarder.h"

#include <doctest/doctest.h>

#include "tests/support/coordinator_parts.h"
#include "tests/support/finds.h"

namespace dyno::forwarder_test {
namespace {

struct Sender : CoordinatorParts {
  Operation& sent(const std::string& command) {
    Operation& op = add(command);
    forwarder.send(now, op, 1);
    return op;
  }
  NextStep reply(Operation& op, Outcome outcome, NodeIndex from = 1) {
    return forwarder.handle_reply(op, from, {static_cast<uint8_t>(outcome), "reply"});
  }

  Forwarder forwarder{replicas, outbox, counts};
};

TEST_CASE_FIXTURE(Sender, "a write arrives with less time, and not at all after its deadline") {
  view.nodes[1].epoch_ms = now.unix_ms - now.mono_us / kMicrosPerMs;
  set_state(1, NodeState::kNormal);
  const Operation& op = sent("a=1");
  const Message message = take_one(outbox.to_nodes[1], MessageKind::kForward);
  const auto forward = message.as<Forward>();
  Request arrived = forwarder.request_of(now, forward);
  CHECK((arrived.command == "a=1" && arrived.keys == op.request.keys && arrived.write));
  CHECK(arrived.deadline_us < op.request.deadline_us);
  CHECK(Forwarder::check_arrival(now, forward, &arrived).empty());
  now.unix_ms += kTimeoutUs / kMicrosPerMs - 5;
  CHECK(Forwarder::check_arrival(now, forward, &arrived).empty());
  CHECK(arrived.deadline_us == now.mono_us + 5 * kMicrosPerMs);
  now.unix_ms += 6;
  CHECK(Forwarder::check_arrival(now, forward, &arrived) ==
        "-TRYAGAIN the request has arrived too late\r\n");
}

TEST_CASE_FIXTURE(Sender, "without a reply, a read is tried elsewhere and a write is not" *
                              Finds{PlantedFault::kRefusesLate} *
                              Finds{PlantedFault::kRetriesWrites}) {
  CHECK(forwarder.lose({}, sent("a?"), 1) == NextStep::kTryElsewhere);
  Operation& write = sent("a=1");
  CHECK(forwarder.lose({}, write, 2) == NextStep::kWait);
  CHECK(forwarder.lose({}, write, 1) == NextStep::kFinish);
  CHECK(write.outcome == Outcome::kUnknown);
}

TEST_CASE_FIXTURE(Sender, "a former leader that has replied may get the write again") {
  Operation& write = sent("a=1");
  write.forward.abandoned = std::exchange(write.forward.pending, {});
  CHECK(reply(write, Outcome::kElsewhere) == NextStep::kWait);
  CHECK(write.forward.abandoned.empty());
}

TEST_CASE_FIXTURE(Sender, "the refusal of a leader that still serves is final") {
  CHECK(reply(sent("a=1"), Outcome::kElsewhere) == NextStep::kTryElsewhere);
  Operation& write = sent("a=1");
  CHECK(reply(write, Outcome::kDone, 2) == NextStep::kWait);
  CHECK(reply(write, Outcome::kNotApplied) == NextStep::kFinish);
  CHECK((write.outcome == Outcome::kNotApplied && write.reply == "reply"));
}

}  // namespace
}  // namespace dyno::forwarder_test
