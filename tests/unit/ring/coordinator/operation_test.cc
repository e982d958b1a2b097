// SPDX-License-Identifier: Apache-2.0
//
// The phases that each kind of operation may go through, and what a spare one keeps.
#include "ring/coordinator/operation.h"

#include <doctest/doctest.h>

#include "tests/support/coordinator_parts.h"

namespace dyno::operation_test {
namespace {

using Kind = Operation::Kind;
using enum Operation::Phase;

bool may_go(Kind kind, const std::vector<Operation::Phase>& path) {
  for (size_t i = 1; i < path.size(); ++i) {
    if (!Operation::may_enter(kind, path[i - 1], path[i])) return false;
  }
  return true;
}

TEST_CASE("each kind has phases of its own") {
  CHECK(may_go(Kind::kRead, {kNew, kForwarded, kParked, kFetching, kRunning, kCommitting}));
  CHECK(may_go(Kind::kWrite, {kNew, kQueued, kForwarded, kRunning, kCommitting, kAcking}));
  CHECK(may_go(Kind::kPull, {kNew, kPulling, kResting}));
  CHECK(!may_go(Kind::kRead, {kNew, kQueued}));
  CHECK(!may_go(Kind::kRead, {kCommitting, kAcking}));
  CHECK(!may_go(Kind::kWrite, {kNew, kFetching}));
  CHECK(!may_go(Kind::kPull, {kNew, kForwarded}));
}

TEST_CASE("a write that has run is routed anew only while it waits for its commit") {
  for (const auto to : {kQueued, kForwarded, kParked, kRunning}) {
    CHECK(!may_go(Kind::kWrite, {kRunning, to}));
    CHECK(!may_go(Kind::kWrite, {kAcking, to}));
    CHECK(may_go(Kind::kWrite, {kCommitting, to}));
  }
}

TEST_CASE_FIXTURE(CoordinatorParts,
                  "a refused write that another node may have run has an unknown outcome") {
  Operation& write = add("a=1");
  Operation& read = add("a?");
  for (Operation* op : {&write, &read}) {
    op->forward.pending = {1};
    CHECK(op->conclude(Outcome::kNotApplied, "-NO\r\n") == NextStep::kFinish);
  }
  CHECK((write.outcome == Outcome::kUnknown && write.reply == kUnknownOutcomeError));
  CHECK((read.outcome == Outcome::kNotApplied && read.reply == "-NO\r\n"));
}

TEST_CASE("a spare keeps small buffers, and nothing else") {
  Operation op;
  op.enter(kForwarded);
  op.forward = {{1}, {1}, true, 1};
  op.write.has_lock_order = true;
  op.compare.needs_all = true;
  op.tokens.resize(1000);
  op.reset();
  CHECK(op.phase() == kNew);
  CHECK((op.forward.tried.empty() && op.forward.tried.capacity() != 0));
  CHECK((!op.forward.maybe_applied && !op.write.has_lock_order && !op.compare.needs_all));
  CHECK(op.tokens.capacity() < 1000);
}

}  // namespace
}  // namespace dyno::operation_test
