// SPDX-License-Identifier: Apache-2.0
//
// How the requests of clients run: in order, refused, held back or taken over.
#include "src/network/loop/request_runner.h"

#include <doctest/doctest.h>

#include "src/peers/serving/request_text.h"
#include "tests/support/loop_rig.h"

namespace dyno::request_runner_test {

// Requests in the form that is parsed in batches.
std::string pipeline(std::initializer_list<LoopRig::Words> requests) {
  std::string bytes;
  for (const LoopRig::Words& words : requests) append_request(&bytes, words);
  return bytes;
}

TEST_CASE_FIXTURE(LoopRig,
                  "a pipeline of many batches runs in order, and does not hold up others") {
  Client& other = connect();
  std::string requests;
  std::string replies;
  for (int count = 1; count <= 100; ++count) {
    requests += pipeline({{"INCR", "n"}});
    replies += ":" + std::to_string(count) + "\r\n";
  }
  send(client, requests);
  poll();
  CHECK(ask(other, "GET n\r\n") == bulk_reply(std::to_string(RequestBatch::kRequestsMax)));
  CHECK(received(client) == replies);
}

TEST_CASE_FIXTURE(LoopRig, "malformed input is answered after the requests before it") {
  CHECK(ask(client, pipeline({{"INCR", "n"}}) + "*0\r\n*x\r\n") ==
        ":1\r\n-ERR Protocol error: invalid multibulk length\r\n");
  CHECK(client.closing == CloseReason::kAsked);
}

TEST_CASE_FIXTURE(LoopRig, "nothing runs after the first line of an HTTP request") {
  CHECK(ask(client, "POST / HTTP/1.1\r\nSET k v\r\n") == "");
  CHECK(client.closing == CloseReason::kProtocol);
  CHECK(engine("EXISTS k") == ":0\r\n");
}

TEST_CASE_FIXTURE(LoopRig, "CLIENT PAUSE holds back a write and all behind it") {
  process.pause.begin(now_ms + 3'600'000, /*all=*/false);
  CHECK(ask(client, pipeline({{"EXISTS", "n"}, {"INCR", "n"}, {"EXISTS", "n"}})) == ":0\r\n");
  process.pause.end();
  queue.resume_all();
  turn();
  CHECK(received(client) == ":1\r\n:1\r\n");
}

TEST_CASE_FIXTURE(LoopRig, "a refused request is counted, and fails its transaction") {
  process.replica_mode.set(ReplicaMode::State::kFollowing);
  CHECK(ask(client, "MULTI\r\nSET k v\r\n").starts_with("+OK\r\n-READONLY"));
  CHECK(process.rejected == std::vector<std::string>{"SET"});
  CHECK(ask(client, "EXEC\r\n").starts_with("-EXECABORT"));
}

TEST_CASE_FIXTURE(LoopRig, "a client of the Sentinel port gets at no data") {
  client.is_at_sentinel_port = true;
  CHECK(ask(client, "GET k\r\n").starts_with("-ERR unknown command"));
}

TEST_CASE_FIXTURE(LoopRig, "others go on beside a long command, and no request runs twice") {
  Client& other = connect();
  send(client, pipeline({{"INCRBY", "a", "1"}, {"INCR", "a"}}));
  poll();
  send(other, pipeline({{"INCR", "b"}}));
  process.after_command = [this](const CommandSpec& spec) {
    if (spec.name != "INCRBY") return;
    REQUIRE(command_turn.take_over(command_turn.number()));
    runner.leave_behind(*command_turn.running());
  };
  std::optional<Left> left;
  try {
    turn();
  } catch (const Left& thrown) {
    left = thrown;
  }
  REQUIRE(left);
  turn();
  CHECK(received(other) == ":1\r\n");
  CHECK(received(client) == "");
  clients.when_back(client.id, [](Client& back) { back.out.append("pushed"); });
  runner.take_back(client, left->command);
  turn();
  CHECK(received(client) == ":1\r\npushed:2\r\n");
}

}  // namespace dyno::request_runner_test
