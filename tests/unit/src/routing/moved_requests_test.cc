// SPDX-License-Identifier: Apache-2.0
//
// Requests whose keys have moved apart.
#include "src/routing/moved_requests.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "tests/support/routing_rig.h"

namespace dyno::moved_requests_test {

namespace {

struct Rig : RoutingRig {
  Rig() {
    in_flight.set_rerouter(moved);
    respond = [](NodeIndex node, const std::string& line) {
      return (line.starts_with("MGET") ? "*1\r\n:" : ":") + std::to_string(node) + "\r\n";
    };
  }

  // The client's commands begin as one request, which the lane hands back. Returns their replies.
  std::string hand_back(const Lines& lines) {
    RoutedRequest group{.keys = request("GET " + here).keys, .write = true};
    std::vector<OwedReply> owed;
    for (const std::string& line : lines) {
      group.command += command(line).bytes;
      owed.push_back({client.id, replies.add_place(client, true, {})});
    }
    bool has_returned = false;
    ring.on_answer = [&](Outbox::Answer& answer) {
      if (!std::exchange(has_returned, true)) {
        ran.clear();
        answer = {answer.request, Outcome::kNotApplied, std::string(kMovedError)};
        answer.returned = std::make_shared<Request>();
        answer.returned->context = encode(group.facts);
        answer.returned->command = group.command;
      }
      in_flight.answer(answer, monotonic_us());
    };
    in_flight.forward_group(std::move(owed), group);
    return turn();
  }

  MovedRequests moved{home, *commands, planner, in_flight, nullptr};
};

}  // namespace

TEST_CASE_FIXTURE(Rig, "each owner gets the commands on its keys, in their order") {
  CHECK(hand_back({"INCR " + there, "INCR " + here, "DECR " + there}) == ":1\r\n:0\r\n:1\r\n");
  std::ranges::sort(ran);
  CHECK(ran == Lines{"0: INCR " + here, "1: INCR " + there + "; DECR " + there});
}

TEST_CASE_FIXTURE(Rig, "a command on several keys is split, between those before and after it") {
  CHECK(hand_back({"INCR " + there, "MGET " + here + " " + there, "INCR " + here}) ==
        ":1\r\n*2\r\n:0\r\n:1\r\n:0\r\n");
  REQUIRE(ran.size() == 4);
  CHECK(ran.front() == "1: INCR " + there);
  CHECK(ran.back() == "0: INCR " + here);
}

TEST_CASE_FIXTURE(Rig, "without locks, only the command that needs one owner fails") {
  const std::string both = hand_back({"RENAME " + here + " " + there, "INCR " + here});
  CHECK(both.starts_with("-CROSSSLOT"));
  CHECK(both.ends_with("\r\n:0\r\n"));
}

}  // namespace dyno::moved_requests_test
