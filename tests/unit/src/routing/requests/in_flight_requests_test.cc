// SPDX-License-Identifier: Apache-2.0
//
// What becomes of the answers to a thread's requests.
#include "src/routing/requests/in_flight_requests.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "tests/support/routing_rig.h"

namespace dyno::in_flight_requests_test {

TEST_CASE_FIXTURE(RoutingRig, "a forwarded write is pending, then answered, timed and noted") {
  in_flight.forward(client.id, replies.add_place(client, true, {}), request("SET " + there + " 1"));
  CHECK(in_flight.pending_bytes() > 0);
  CHECK(turn() == "+OK\r\n");
  CHECK(in_flight.pending_bytes() == 0);
  uint64_t timed = 0;
  for (uint64_t count : in_flight.times().of(true, Level::kDcOne).counts) timed += count;
  CHECK(timed == 1);
  REQUIRE(client.writers.size() == 1);
  CHECK(client.writers[0].node == 1);
}

TEST_CASE_FIXTURE(RoutingRig, "the answer to a group is divided among its clients") {
  Client& reader = home.connect();
  RoutedRequest both = request("SET " + there + " 1");
  both.command += command("GET " + there).bytes;
  in_flight.forward_group({{client.id, replies.add_place(client, true, {}), false},
                           {reader.id, replies.add_place(reader, false, {}), true}},
                          both);
  SUBCASE("each gets its reply") {
    respond = [](NodeIndex, const std::string& line) { return "+" + line.substr(0, 3) + "\r\n"; };
    CHECK(turn() == "+SET\r\n");
    CHECK(received(reader) == "+GET\r\n");
    CHECK(client.writers.size() == 1);
    CHECK(reader.writers.empty());
  }
  SUBCASE("only the outcome of the write can be unknown") {
    ring.hold(1, 0);
    CHECK(turn().empty());
    ring.cut(0, 1);
    CHECK(turn().starts_with("-UNKNOWN"));
    CHECK(received(reader).starts_with("-TRYAGAIN"));
  }
}

TEST_CASE_FIXTURE(RoutingRig, "ask_all() waits for all replies, and keeps their order") {
  respond = [](NodeIndex node, const std::string&) { return ":" + std::to_string(node) + "\r\n"; };
  Lines got;
  ring.hold(1, 0);
  in_flight.ask_all(client.id, {request("GET " + there), request("GET " + here)},
                    [&](const Lines& all) { got = all; });
  ring.settle();
  CHECK(got.empty());
  ring.release();
  CHECK(got == Lines{":1\r\n", ":0\r\n"});
}

TEST_CASE_FIXTURE(RoutingRig, "the answer for a client that has gone is freed") {
  Client& gone = home.connect();
  in_flight.forward(gone.id, replies.add_place(gone, true, {}), request("SET " + there + " 1"));
  home.disconnect(gone);
  CHECK(turn().empty());
  CHECK(ran.size() == 1);
  CHECK(in_flight.pending_bytes() == 0);
}

}  // namespace dyno::in_flight_requests_test
