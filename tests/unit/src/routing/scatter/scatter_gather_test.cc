// SPDX-License-Identifier: Apache-2.0
//
// Commands over the keys of several owners.
#include "src/routing/scatter/scatter_gather.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "tests/support/routing_rig.h"

namespace dyno::scatter_gather_test {

namespace {

struct Rig : RoutingRig {
  bool may_gather(const std::string& line) {
    const TestCommand sent = command(line);
    return ScatterGather::may_gather(*sent.spec, sent.args, sent.indexes);
  }
  // Runs it on copies of the sets {1, 2} here and {2, 3} there.
  std::string gather(const std::string& line) {
    EngineClient owners({kSetCommands, kDumpCommands});
    REQUIRE(owners("SADD " + here + " 1 2") == ":2\r\n");
    REQUIRE(owners("SADD " + there + " 2 3") == ":2\r\n");
    respond = [&](NodeIndex, const std::string& sent) {
      return sent.starts_with("DUMP") ? owners(sent) : "+OK\r\n";
    };
    const TestCommand sent = command(line);
    REQUIRE(parts.gather(client, *sent.spec, sent.args, sent.indexes) == Take::kTaken);
    REQUIRE(turn().empty());
    home.run_posted();
    return turn();
  }

  ScatterGather parts{home, executor, config, planner, replies, in_flight};
  const std::string both = here + " " + there;
};

}  // namespace

TEST_CASE_FIXTURE(Rig, "each owner gets its pairs of MSET") {
  const TestCommand sent = command("MSET " + here + " 1 " + there + " 2 " + here + " 3");
  const Plan plan = planner.plan_of(sent.tokens, true, true, Level::kDcOne);
  parts.scatter(client, *sent.spec, sent.args, sent.indexes, sent.tokens, plan,
                {true, Level::kDcOne});
  CHECK(turn() == "+OK\r\n");
  std::ranges::sort(ran);
  CHECK(ran == Lines{"0: MSET " + here + " 1 " + here + " 3", "1: MSET " + there + " 2"});
}

TEST_CASE_FIXTURE(Rig, "a read runs on copies, which count only until it has run") {
  CHECK(gather("SINTER " + both) == "*1\r\n" + bulk_reply("2"));
  CHECK(in_flight.pending_bytes() == 0);
}

TEST_CASE_FIXTURE(Rig, "a result is stored at the owner of its destination") {
  const std::string destination = state.key_of(1, "d");
  CHECK(gather("SUNIONSTORE " + destination + " " + both) == ":3\r\n");
  CHECK(ran.back().starts_with("1: RESTORE " + destination));
}

TEST_CASE_FIXTURE(Rig, "copies beyond ring.pending_limit are refused") {
  config.ring.pending_bytes_max = 1;
  CHECK(gather("SINTER " + both).starts_with("-ERR no node owns all keys"));
}

TEST_CASE_FIXTURE(Rig, "a command that changes one of its sources is not gathered") {
  CHECK(may_gather("SUNIONSTORE d a b"));
  CHECK(!may_gather("SUNIONSTORE a a b"));
  CHECK(!may_gather("SMOVE a b x"));
}

}  // namespace dyno::scatter_gather_test
