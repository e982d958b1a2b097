// SPDX-License-Identifier: Apache-2.0
//
// A lane's links: what it does with messages that must wait, or that no peer should send.
#include "ring/lane.h"

#include "tests/support/small_ring.h"

namespace dyno::lane_test {
namespace {

TEST_CASE("what is not the protocol closes the link") {
  for (const std::string& bytes :
       {std::string("*1\r\n$4\r\nPING\r\n"), std::string(40, '\0'), std::string(40, '\xff')}) {
    SmallRing ring;
    ring.lanes[0]->accepted_from(999, {});
    CHECK(ring.lanes[0]->accepted(ring.now, 999, bytes) == bytes.size());
    CHECK(ring.lanes[0]->drain(ring.now).closes.size() == 1);
  }
  SmallRing ring;
  std::string bytes;
  Held held{true};
  write_message(MessageKind::kHeld, 0, held, &bytes);
  CHECK(ring.lanes[0]->accepted(ring.now, 110, bytes) == bytes.size());
  REQUIRE(ring.lanes[0]->drain(ring.now).closes.size() == 1);
  CHECK(ring.lanes[0]->drain(ring.now).closes[0].reason == "an unexpected held");
}

TEST_CASE("a message of an unknown kind is passed over when it says so") {
  SmallRing ring;
  std::string bytes;
  write_message_bytes(static_cast<MessageKind>(200), kSkip, 0, "news", &bytes);
  ring.lanes[0]->accepted(ring.now, 110, bytes);
  CHECK(ring.lanes[0]->drain(ring.now).closes.empty());
  bytes.clear();
  write_message_bytes(static_cast<MessageKind>(200), 0, 0, "news", &bytes);
  ring.lanes[0]->accepted(ring.now, 110, bytes);
  CHECK(ring.lanes[0]->drain(ring.now).closes.size() == 1);
}

TEST_CASE("a frame that cannot be applied is refused once, and nothing behind it is taken") {
  SmallRing ring;
  Batch batch;
  batch.first = 1;
  batch.frames = {{1, "a=1@256;"}, {2, "broken"}, {3, "b=1@256;"}};
  std::string bytes;
  write_message(MessageKind::kBatch, 0, batch, &bytes);
  ring.lanes[0]->accepted(ring.now, 110, bytes);
  ring.lanes[0]->accepted(ring.now, 110, bytes);
  Outbox& box = ring.lanes[0]->drain(ring.now);
  CHECK(box.closes.empty());
  REQUIRE(box.refusals.size() == 1);
  CHECK(box.refusals[0].origin == 1);
  CHECK(box.refusals[0].by == 0);
  CHECK(box.refusals[0].reason == "a frame that nobody may have written");
  CHECK(ring.lanes[0]->refused_frames() == 1);
  CHECK(ring.stores[0]->registers["a"].value == "1");
  CHECK_FALSE(ring.stores[0]->registers.contains("b"));
  CHECK(ring.lanes[0]->describe().find("from 1 lane 0 next 2 refused") != std::string::npos);
}

TEST_CASE("a write that a replica refuses holds up nothing, and its key is pulled") {
  SmallRing ring({}, SmallRing::pair_and_far());
  ring.stores[1]->refused = {"d"};
  CHECK(ring.ask(0, "d=1", Level::kDcOne) == "0 OK");
  CHECK(ring.ask(0, "b=2", Level::kDcOne) == "0 OK");
  CHECK(ring.stores[1]->registers["b"].value == "2");
  ring.pass(1000);
  CHECK(ring.stores[1]->registers["d"].value == "1");
  CHECK(ring.lanes[0]->own_refused_frames() == 1);
  CHECK(ring.lanes[1]->refused_frames() == 1);
  CHECK(ring.lanes[1]->closed_links() == 0);
  CHECK(ring.lanes[0]->hint_bytes() == 0);
  CHECK(ring.lanes[0]->streams().to(1)->dirty().empty());
  // It does not count as written.
  CHECK(ring.ask(0, "d=3", Level::kDcPair).starts_with("2 -"));
}

TEST_CASE("states that are refused are asked for again, and the others come") {
  SmallRing ring;
  ring.stores[1]->refused = {"a", "b"};
  ring.stores[1]->refused_states = {"a"};
  CHECK(ring.ask(0, "a=1", Level::kDcOne) == "0 OK");
  CHECK(ring.ask(0, "b=2", Level::kDcOne) == "0 OK");
  ring.pass(1000);
  CHECK(ring.stores[1]->registers["b"].value == "2");
  CHECK_FALSE(ring.stores[1]->registers.contains("a"));
  const Stamp published = ring.stewards[1]->view()->published;
  ring.pass(5000);
  // It does not say that it knows all.
  CHECK(ring.stewards[1]->view()->published == published);
  CHECK_FALSE(ring.stewards[1]->is_repaired());
  ring.stores[1]->refused_states.clear();
  ring.pass(5000);
  CHECK(ring.stores[1]->registers["a"].value == "1");
  CHECK(ring.stewards[1]->is_repaired());
  CHECK(ring.stewards[1]->view()->published > published);
}

TEST_CASE("a write to a value on disk is acknowledged when that has come, and others wait for it") {
  SmallRing ring({}, SmallRing::three_dcs());
  ring.stores[1]->away = ring.stores[2]->away = {"d"};
  CHECK(ring.ask(0, "d=1", Level::kDcEachSafeQuorum) == "nothing");
  ring.begin(0, "b=2", Level::kDcOne);
  CHECK(ring.answers.size() == 1);
  CHECK_FALSE(ring.stores[1]->registers.contains("b"));
  CHECK(ring.lanes[1]->held_messages() == 1);
  CHECK(ring.lanes[1]->held_bytes() > 0);
  // Other links go on.
  CHECK(ring.ask(2, "c=3", Level::kDcOne) == "0 OK");
  CHECK(ring.stores[1]->registers["c"].value == "3");
  ring.answers.clear();
  ring.bring_back(1);
  CHECK(ring.stores[1]->registers["d"].value == "1");
  CHECK(ring.stores[1]->registers["b"].value == "2");
  CHECK(ring.lanes[1]->held_bytes() == 0);
  CHECK_FALSE(ring.stores[2]->registers.contains("b"));
  CHECK(ring.answers.empty());
  ring.bring_back(2);
  CHECK(ring.answers == std::vector<std::string>{"0 OK"});
  CHECK(ring.stores[2]->registers["b"].value == "2");
}

TEST_CASE("more writes than are merged in a turn come in order, and are acknowledged by turns") {
  SmallRing ring;
  Batch batch;
  batch.first = 1;
  batch.frames = {{1, "a=1@256;"}, {2, "b=1@256;"}, {3, "a=2@512;"}};
  std::string bytes;
  write_message(MessageKind::kBatch, 0, batch, &bytes);
  batch.first = 4;
  batch.frames = {{1, "b=2@512;"}};
  write_message(MessageKind::kBatch, 0, batch, &bytes);
  std::string_view rest = bytes;
  std::vector<uint64_t> acknowledged;
  for (int turn = 0; turn == 0 || ring.lanes[0]->is_held_accepted(110); ++turn) {
    REQUIRE(turn < 10);
    ring.stores[0]->frames_left = 1;
    rest.remove_prefix(ring.lanes[0]->accepted(ring.now, 110, rest));
    CHECK(rest.empty());
    std::string answer = std::exchange(ring.lanes[0]->drain(ring.now).to_links[110], {});
    std::string_view answers = answer;
    PeerDecoder decoder;
    PeerMessage message;
    while (decoder.next(&answers, &message) == PeerDecoder::Result::kMessage) {
      Ack ack;
      if (message.kind != MessageKind::kAck) continue;
      REQUIRE(read_body(message.body, &ack));
      CHECK_FALSE(ack.gap);
      acknowledged.push_back(ack.through);
    }
  }
  CHECK(acknowledged == std::vector<uint64_t>{1, 2, 3, 4});
  CHECK(ring.stores[0]->registers["a"].value == "2");
  CHECK(ring.stores[0]->registers["b"].value == "2");
  // It has waited for no disk.
  CHECK(ring.lanes[0]->held_messages() == 0);
}

TEST_CASE("a state is told, and merged, when its value has come from disk") {
  SmallRing ring({}, SmallRing::three_dcs());
  ring.stores[0]->registers["a"] = {257, "old"};
  for (NodeIndex node : {NodeIndex{1}, NodeIndex{2}}) {
    ring.stores[node]->registers["a"] = {513, "new"};
    ring.stores[node]->away = {"a"};
  }
  CHECK(ring.ask(0, "a?", Level::kDcEachSafeQuorum) == "nothing");
  ring.stores[0]->away = {"a"};
  ring.bring_back(1);
  ring.bring_back(2);
  CHECK(ring.answers.empty());
  ring.bring_back(0);
  CHECK(ring.answers == std::vector<std::string>{"0 new"});
}

TEST_CASE("a node stays up while a large state of it waits for the disk") {
  SmallRing ring({}, SmallRing::three_dcs());
  ring.pass(500);
  ring.stores[1]->registers["a"] = {513, std::string(HeldMessages::kBytesMax, 'x')};
  ring.stores[0]->away = {"a"};
  CHECK(ring.ask(0, "a?", Level::kDcEachSafeQuorum) == "nothing");
  REQUIRE(ring.lanes[0]->held_bytes() > HeldMessages::kBytesMax);
  ring.pass(3000);
  CHECK(ring.stewards[0]->view()->nodes[1].state == NodeState::kNormal);
}

TEST_CASE("a comparison whose values do not fit into memory together frees its link") {
  SmallRing ring({}, SmallRing::three_dcs());
  ring.stores[1]->registers["a"] = ring.stores[1]->registers["b"] = {513, "new"};
  ring.stores[1]->away = {"a"};
  ring.more_keys = {"b"};
  CHECK(ring.ask(0, "a?", Level::kDcEachSafeQuorum) == "nothing");
  ring.skip(Coordinator::kValuesUs - 1);
  ring.bring_back(1, {"b"});
  CHECK(ring.lanes[1]->held_bytes() > 0);
  ring.skip(1);
  ring.bring_back(1, {"a"});
  CHECK(ring.lanes[1]->held_bytes() == 0);
  CHECK(ring.lanes[1]->coordinator().counts().declined == 1);
}

TEST_CASE("repair goes through values that are on disk") {
  SmallRing ring;
  ring.pass(500);
  ring.stores[1]->registers["a"] = {257, "missed"};
  ring.stores[0]->registers["b"] = {257, "old"};
  ring.stores[1]->registers["b"] = {513, "new"};
  ring.stores[1]->away = {"a"};
  ring.stores[0]->away = {"b"};
  ring.stewards[0]->repair();
  ring.pass(500);
  CHECK_FALSE(ring.stewards[0]->is_repaired());
  ring.bring_back(1);
  ring.pass(100);
  ring.bring_back(0);
  ring.pass(1000);
  CHECK(ring.stewards[0]->is_repaired());
  CHECK(ring.stores[0]->registers["a"].value == "missed");
  CHECK(ring.stores[0]->registers["b"].value == "new");
}

TEST_CASE("a stamp of the far future is refused, and nothing of it is kept") {
  SmallRing ring;
  ring.stores[0]->latest_accepted = 1000;
  Batch batch;
  batch.first = 1;
  batch.frames = {{1, "a=1@256;"}, {2, "b=1@1001;"}};
  std::string bytes;
  write_message(MessageKind::kBatch, 0, batch, &bytes);
  ring.lanes[0]->accepted(ring.now, 110, bytes);
  REQUIRE(ring.lanes[0]->drain(ring.now).refusals.size() == 1);
  CHECK(ring.lanes[0]->drain(ring.now).refusals[0].reason == "a stamp of the far future");
  CHECK(ring.stores[0]->registers["a"].value == "1");
  CHECK_FALSE(ring.stores[0]->registers.contains("b"));
}

TEST_CASE("a request at a level that there is not closes the link") {
  SmallRing ring;
  Forward forward;
  forward.hops = 1;
  forward.level = 9;
  forward.write = true;
  forward.keys.push_back({0, "a"});
  forward.command = "a=1";
  std::string bytes;
  write_message(MessageKind::kForward, 7, forward, &bytes);
  ring.lanes[0]->accepted(ring.now, 110, bytes);
  Outbox& box = ring.lanes[0]->drain(ring.now);
  CHECK(box.runs.empty());
  REQUIRE(box.closes.size() == 1);
  CHECK(box.closes[0].reason == "a broken forward");
}

TEST_CASE("answers that nobody asked for change nothing") {
  SmallRing ring;
  std::string bytes;
  ForwardReply reply{0, "+OK\r\n"};
  CompareAnswer answer;
  answer.keys.push_back({~uint64_t{0}, 0, "a=1@256;"});
  Held held{true};
  for (uint64_t id : {uint64_t{0}, uint64_t{1}, ~uint64_t{0}}) {
    write_message(MessageKind::kReply, id, reply, &bytes);
    write_message(MessageKind::kCompareAnswer, id, answer, &bytes);
    write_message(MessageKind::kHeld, id, held, &bytes);
  }
  CHECK(ring.lanes[0]->received(ring.now, 1, bytes) == bytes.size());
  Outbox& box = ring.lanes[0]->drain(ring.now);
  CHECK(box.hangups.empty());
  CHECK(box.answers.empty());
  CHECK(ring.stores[0]->registers.empty());
  CHECK(ring.lanes[0]->is_linked(1));
}

TEST_CASE("an answer that cannot be ends the link") {
  for (bool is_ack : {true, false}) {
    SmallRing ring;
    std::string bytes;
    Ack ack;
    ack.through = 1000;  // So many frames were never sent.
    ForwardReply reply{4, "+OK\r\n"};
    if (is_ack) {
      write_message(MessageKind::kAck, 0, ack, &bytes);
    } else {
      write_message(MessageKind::kReply, 1, reply, &bytes);
    }
    ring.lanes[0]->received(ring.now, 1, bytes);
    REQUIRE(ring.lanes[0]->drain(ring.now).hangups.size() == 1);
    CHECK_FALSE(ring.lanes[0]->is_linked(1));
  }
}

TEST_CASE("a stream goes on where it was when its link comes back") {
  SmallRing ring;
  ring.hold(0, 1);
  CHECK(ring.ask(0, "a=1", Level::kDcOne) == "0 OK");
  CHECK(ring.lanes[0]->hint_bytes() > 0);
  CHECK(ring.stores[1]->registers.empty());
  ring.release();
  CHECK(ring.stores[1]->registers["a"].value == "1");
  CHECK(ring.lanes[0]->hint_bytes() == 0);
}

TEST_CASE("replicas become equal by themselves, whatever one of them missed") {
  SmallRing ring;
  ring.stores[1]->registers["a"] = {512, "only here"};
  ring.stewards[0]->repair();
  ring.pass(500);
  CHECK(ring.stores[0]->registers["a"].value == "only here");
  CHECK(ring.stores[2]->registers["a"].value.empty());
  ring.pass(60'000);
  CHECK(ring.stores[2]->registers["a"].value == "only here");
}

TEST_CASE("news are offered to a node that is linked, and not far behind") {
  SmallRing ring;
  std::string message;
  Published published{false, "news", "hello"};
  write_message(MessageKind::kPublished, 0, published, &message, kSkip);
  CHECK(ring.lanes[0]->offer(1, message, 0));
  CHECK(!ring.lanes[0]->offer(2, message, size_t{100} << 20));
  ring.settle();
  CHECK(ring.heard == std::vector<std::string>{"1 news hello"});
  ring.heard.clear();
  ring.cut(0, 2);
  CHECK(ring.lanes[0]->offer(2, message, 0));
  ring.settle();
  CHECK(ring.heard.empty());
}

}  // namespace
}  // namespace dyno::lane_test
