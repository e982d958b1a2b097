// SPDX-License-Identifier: Apache-2.0
//
// When the replies of commands that have run at a leader are given, and what replaces them.
#include "src/routing/requests/held_replies.h"

#include <doctest/doctest.h>

#include "tests/support/routing_rig.h"

namespace dyno::held_replies_test {
namespace {

constexpr Token kKey = 1;
constexpr Token kElsewhere = Token{1} << 20;

struct Rig : RoutingRig {
  Rig() { leader_state->extend_lease(kNever); }

  // As the network thread runs a command. True: its reply is held.
  bool run(Client& sender, Token token, bool writes, std::string_view reply) {
    LedCommand& led = sender.led;
    led.only_reads = !writes;
    led.tokens = {token};
    led.commit_wait.begin(leader_states);
    sender.reply_begun = sender.out.view().size();
    sender.out.append(reply);
    if (writes) {
      led.commit_wait.note_written(*leader_state,
                                   leader_state->write({led.tokens, 100, "x"}, [] {}));
    }
    return held.hold(sender);
  }
  std::string end_turn() {
    (void)lane.logs().note_move();
    held.release();
    replies.flush();
    return received(client);
  }

  SharedLogs keeper{1, /*is_durable=*/false};
  const SharedLeaderState leader_state = LeaderState::begin({.ranges = {kAllTokens}}, 1, 1, keeper);
  const SharedLeaderStates leader_states =
      std::make_shared<const LeaderStates>(LeaderStates{{leader_state}});
  HeldReplies held{lane, config, replies, in_flight};
};

TEST_CASE_FIXTURE(Rig, "replies wait for what they have written or seen, and keep their order") {
  Client& reader = home.connect();
  CHECK(!run(client, kKey, false, ":0\r\n"));
  CHECK(run(client, kKey, true, ":1\r\n"));
  CHECK(run(client, kElsewhere, false, ":2\r\n"));
  CHECK(!run(reader, kElsewhere, false, ":3\r\n"));
  CHECK(run(reader, kKey, false, ":4\r\n"));
  CHECK(end_turn() == ":0\r\n");
  CHECK(received(reader) == ":3\r\n");
  leader_state->commit(1);
  CHECK(end_turn() == ":1\r\n:2\r\n");
  CHECK(received(reader) == ":4\r\n");
  CHECK((held.empty() && replies.bytes() == 0));
}

TEST_CASE_FIXTURE(Rig, "a reply does not wait for the writes of a later turn") {
  CHECK(run(client, kKey, true, ":1\r\n"));
  CHECK(end_turn().empty());
  leader_state->close_entry();
  CHECK(run(client, kKey, true, ":2\r\n"));
  leader_state->commit(1);
  CHECK(end_turn() == ":1\r\n");
}

TEST_CASE_FIXTURE(Rig, "each reply of a lost entry says that its command has not run") {
  CHECK((run(client, kKey, true, "+OK\r\n") && run(client, kKey, false, ":1\r\n")));
  leader_state->lose_from(1, /*is_doubtful=*/false);
  CHECK(end_turn().empty());
  (void)leader_state->take_entries();
  REQUIRE(leader_state->note_undone());
  CHECK(end_turn() == std::string(kNoLeaderError) + std::string(kNoLeaderError));
}

TEST_CASE_FIXTURE(Rig, "when the time is up, the outcome of a write is unknown") {
  config.ring.timeout_ms = 0;
  CHECK((run(client, kKey, true, "+OK\r\n") && run(client, kKey, false, ":1\r\n")));
  CHECK(held.next_deadline_us() <= monotonic_us());
  CHECK(end_turn() == std::string(kUnknownOutcomeError) + std::string(kNoLeaderError));
}

TEST_CASE_FIXTURE(Rig, "a read after the end of the lease is not answered") {
  leader_state->step_down(0);
  CHECK(run(client, kKey, false, ":1\r\n"));
  CHECK(end_turn() == kNoLeaderError);
}

TEST_CASE_FIXTURE(Rig, "the replies of a client that has gone are dropped") {
  Client& other = home.connect();
  CHECK(run(other, kKey, true, "+OK\r\n"));
  home.disconnect(other);
  leader_state->commit(1);
  CHECK(end_turn().empty());
  CHECK((held.empty() && replies.bytes() == 0));
}

}  // namespace
}  // namespace dyno::held_replies_test
