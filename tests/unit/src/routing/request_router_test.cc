// SPDX-License-Identifier: Apache-2.0
//
// The way of a command with keys, and when a pipeline has to wait.
#include "src/routing/request_router.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "tests/support/routing_rig.h"

namespace dyno::request_router_test {

namespace {

struct Rig : RoutingRig {
  Take take(const std::string& line) {
    const TestCommand sent = command(line);
    const KeyedCommand keyed{*sent.spec, sent.args, sent.indexes, sent.bytes, nullptr};
    return line.starts_with("SORT") ? router.take_sort(client, keyed) : router.take(client, keyed);
  }

  RequestBatcher batcher{lane, planner, replies, in_flight};
  BlockingPops pops{home, config, planner, replies, in_flight};
  ScatterGather parts{home, executor, config, planner, replies, in_flight};
  RequestRouter router{planner, replies, in_flight, batcher, pops, parts};
};

}  // namespace

TEST_CASE_FIXTURE(Rig, "a command runs at the owner of its key, beside those on other keys") {
  CHECK(take("SET " + there + " 1") == Take::kTaken);
  CHECK(take("SET " + here + " 1") == Take::kHere);
  batcher.begin_groups();
  CHECK(turn() == "+OK\r\n");
  CHECK(ran == Lines{"1: SET " + there + " 1"});
}

TEST_CASE_FIXTURE(Rig, "a read follows the write of its key in the same group, or else waits") {
  CHECK(take("SET " + there + " 1") == Take::kTaken);
  CHECK(take("GET " + there) == Take::kTaken);
  batcher.begin_groups();
  CHECK(take("GET " + there) == Take::kParked);
  CHECK(client.parked);
  CHECK(turn() == "+OK\r\n+OK\r\n");
  CHECK(ran == Lines{"1: SET " + there + " 1; GET " + there});
}

TEST_CASE_FIXTURE(Rig, "a blocking command waits until nothing is pending") {
  CHECK(take("GET " + there) == Take::kTaken);
  CHECK(take("BLPOP " + here + " 0") == Take::kParked);
}

TEST_CASE_FIXTURE(Rig, "a command with several owners is split, or refused as a whole") {
  respond = [](NodeIndex, const std::string&) { return ":1\r\n"; };
  CHECK(take("DEL " + here + " " + there) == Take::kTaken);
  CHECK(turn() == ":2\r\n");
  CHECK(take("MSET " + here + " 1 " + there) == Take::kHere);
  CHECK(take("RENAME " + here + " " + there) == Take::kTaken);
  CHECK(turn().starts_with("-CROSSSLOT"));
  CHECK(take("SORT " + here + " BY w*") == Take::kTaken);
  CHECK(turn().starts_with("-ERR BY and GET patterns"));
  CHECK(ran.size() == 2);
}

}  // namespace dyno::request_router_test
