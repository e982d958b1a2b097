// SPDX-License-Identifier: Apache-2.0
//
// Which requests travel together.
#include "src/routing/requests/request_batcher.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "tests/support/routing_rig.h"

namespace dyno::request_batcher_test {

namespace {

struct Rig : RoutingRig {
  // False if the request goes alone.
  bool join(Client& sender, const std::string& line) {
    const TestCommand sent = command(line);
    const auto [write, level] = planner.route_of(sender, *sent.spec, sent.tokens);
    RequestBatcher::Member member{
        0, 0, write, level, sent.spec, sent.args, sent.indexes, sent.tokens, sent.bytes};
    batcher.find_companions(sender, &member);
    if (member.companions == 0) return false;
    const PendingReplies::Meeting meeting = batcher.meeting_of(sender, member);
    REQUIRE(meeting != PendingReplies::Meeting::kElsewhere);
    batcher.join(sender, member, meeting == PendingReplies::Meeting::kInGroup);
    return true;
  }

  RequestBatcher batcher{lane, planner, replies, in_flight};
  const std::string set = "SET " + there + " ";
};

}  // namespace

TEST_CASE_FIXTURE(Rig, "writes for one owner go as one request, in their order") {
  Client& other = home.connect();
  CHECK(join(client, set + "1"));
  CHECK(join(other, set + "2"));
  CHECK(join(client, set + "3"));
  CHECK(turn().empty());
  batcher.begin_groups();
  CHECK(turn() == "+OK\r\n+OK\r\n");
  CHECK(received(other) == "+OK\r\n");
  CHECK(ran == Lines{"1: " + set + "1; " + set + "2; " + set + "3"});
}

TEST_CASE_FIXTURE(Rig, "clients in different databases do not share a group") {
  Client& other = home.connect();
  other.db = 1;
  CHECK(join(client, set + "1"));
  CHECK(join(other, set + "2"));
  batcher.begin_groups();
  CHECK(turn() == "+OK\r\n");
  CHECK(ran.size() == 2);
}

TEST_CASE_FIXTURE(Rig,
                  "large requests go alone unless they are chained, and blocking ones always") {
  const std::string large = set + std::string(5000, 'x');
  CHECK(!join(client, large));
  client.pending.hold_up();
  CHECK(!join(client, "BLPOP " + there + " 0"));
  CHECK(join(client, large));
}

}  // namespace dyno::request_batcher_test
