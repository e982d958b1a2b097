// SPDX-License-Identifier: Apache-2.0
//
// Two data centers with three racks each: what goes over a gateway, and when a stream leaves it.
#include "ring/replication/gateways.h"

#include <doctest/doctest.h>

#include "tests/support/small_ring.h"

namespace dyno::gateways_test {
namespace {

constexpr NodeIndex kFar = 3;  // 3, 4 and 5 are the other data center's.
constexpr NodeIndex kFirst = kFar;

class Near {
 public:
  Near() {
    std::vector<NodeSpec> specs;
    for (uint16_t i = 0; i < 6; ++i) {
      std::string dc = i < kFar ? "a" : "b";
      specs.push_back({dc, "r" + std::to_string(i), {0}, "h", static_cast<uint16_t>(i + 1)});
    }
    REQUIRE(Topology::make(specs, &topology).empty());
    streams = std::make_unique<Streams>(topology, NodeIndex{0}, limits, nullptr);
    gateways = std::make_unique<Gateways>(topology, NodeIndex{0}, uint16_t{0}, uint16_t{1}, limits,
                                          *streams);
    see(NodeState::kNormal, kFirst);
    for (NodeIndex node = kFar; node < 6; ++node) link_up(node, 1);
  }

  void see(NodeState state, NodeIndex node) {
    auto view = std::make_shared<View>();
    view->nodes.resize(6);
    for (auto& each : view->nodes) each.state = NodeState::kNormal;
    view->nodes[node].state = state;
    gateways->set_view(view);
  }
  void link_up(NodeIndex node, uint16_t lanes) {
    REQUIRE(streams->to(node)->link_up(1));
    gateways->link_up(node, lanes);
  }
  void publish(Stamp stamp) {
    streams->publish(std::make_shared<const Frame>(Frame{stamp, {Token{7}}, "frame"}), nullptr);
  }
  void acknowledge(NodeIndex node, uint64_t through) {
    Ack ack;
    ack.through = through;
    REQUIRE(streams->to(node)->acknowledge(ack).valid);
  }
  void pass(int64_t ms) {
    now.mono_us += ms * kMicrosPerMs;
    gateways->handle_timeout(now);
  }
  // "gateway: targets of the first frame / of the second ...", in bits.
  std::string fill() {
    std::map<NodeIndex, std::string> out;
    gateways->fill(&out);
    std::string text;
    for (auto& [node, bytes] : out) {
      std::string_view rest = bytes;
      PeerDecoder decoder;
      PeerMessage message;
      while (decoder.next(&rest, &message) == PeerDecoder::Result::kMessage) {
        Relay relay;
        REQUIRE(message.kind == MessageKind::kRelay);
        REQUIRE(read_body(message.body, &relay));
        text += std::to_string(node) + ":";
        for (const RelayFrame& frame : relay.frames) text += " " + std::to_string(frame.targets);
        for (const RelayTarget& target : relay.targets) text += target.has_mark ? " mark" : "";
      }
    }
    return text;
  }

  Topology topology;
  StreamLimits limits;
  Now now{1'000'000, 0};
  std::unique_ptr<Streams> streams;
  std::unique_ptr<Gateways> gateways;
};

TEST_CASE("a frame for three racks crosses once, and marks go with it") {
  Near near;
  near.publish(1);
  near.publish(2);
  CHECK(near.fill() == "3: 7 7");
  CHECK(near.fill().empty());
  for (auto& [node, sender] : near.streams->all()) sender.set_mark(9, 9);
  CHECK(near.fill() == "3: mark mark mark");
  CHECK(near.gateways->counts().frames == 2);
  CHECK(near.gateways->counts().copies == 6);
  CHECK(near.gateways->carries(4));
  CHECK_FALSE(near.gateways->carries(1));
}

TEST_CASE("a frame crosses once although the acks of the last one come at different times") {
  Near near;
  for (auto& [node, sender] : near.streams->all()) sender.set_window(1);
  near.publish(1);
  near.publish(2);
  CHECK(near.fill() == "3: 7");
  CHECK(near.fill().empty());
  near.acknowledge(4, 1);
  CHECK(near.fill() == "3: 7");
}

TEST_CASE("streams with dirty slots return to the gateway once their peers have the reset") {
  Near near;
  near.publish(1);
  for (auto& [node, sender] : near.streams->all()) sender.begin_anew();
  near.publish(2);
  CHECK(near.fill().empty());
  std::string direct;
  for (NodeIndex node = kFar; node < 6; ++node) CHECK(near.streams->to(node)->fill(&direct));
  near.publish(3);
  CHECK(near.fill().empty());
  for (NodeIndex node = kFar; node < 6; ++node) near.acknowledge(node, 2);
  for (auto& [node, sender] : near.streams->all()) sender.set_mark(9, 9);
  CHECK(near.fill() == "3: 7");
}

TEST_CASE("a gateway leaves room for a stream that is sent directly") {
  Near near;
  near.streams->to(5)->link_down();
  near.link_up(5, 2);
  for (Stamp stamp = 1; stamp < 1000; ++stamp) near.publish(stamp);
  std::map<NodeIndex, std::string> out;
  const auto leaves_some_of = [&](int64_t room) {
    std::vector<int64_t> rooms = {0, room};
    near.gateways->fill(&out, rooms);
    return rooms[1] > 0;
  };
  CHECK(leaves_some_of(1000));
  CHECK(!out[kFirst].empty());
  // They take turns where one frame needs all of it.
  for (int turn = 0; turn < 6; ++turn) CHECK(leaves_some_of(4) == (turn % 2 == 1));
}

TEST_CASE("the memory of a frame counts once, for as long as any stream has it") {
  Near near;
  const auto memory_bytes = [&] {
    int64_t sum = 0;
    for (auto& [node, sender] : near.streams->all()) sum += sender.share_bytes();
    return sum;
  };
  near.streams->publish(std::make_shared<const Frame>(Frame{1, {Token{7}}, std::string(9000, 'x')}),
                        nullptr);
  for (auto& [node, sender] : near.streams->all()) {
    CHECK(memory_bytes() > 10240);
    CHECK(memory_bytes() < 11000);
    sender.begin_anew();
  }
  CHECK(memory_bytes() == 0);
}

// Nodes 3 and 5 have two frames, which node 4 is to be sent again.
void leave_4_behind(Near& near) {
  near.publish(1);
  near.publish(2);
  CHECK(near.fill() == "3: 7 7");
  near.acknowledge(3, 2);
  near.acknowledge(5, 2);
  near.streams->to(4)->rewind();
}

TEST_CASE("streams that stand at different places meet again") {
  Near near;
  leave_4_behind(near);
  near.publish(3);
  CHECK(near.fill() == "3: 2 2 7");
}

TEST_CASE("a gateway whose neighbours leave the ring gets its stream directly") {
  Near near;
  near.publish(1);
  REQUIRE(near.fill() == "3: 7");
  RingDocument document = near.topology.document().successor(1);
  for (NodeIndex node = kFirst + 1; node < 6; ++node) {
    document.members[node].role = Role::kDeparted;
    document.members[node].tokens.clear();
  }
  near.topology = Topology(std::make_shared<const RingDocument>(document));
  CHECK(near.streams->follow().empty());
  near.gateways->follow(near.topology);
  near.publish(2);
  CHECK(near.fill().empty());
  CHECK_FALSE(near.gateways->carries(kFirst));
}

TEST_CASE("a gateway that goes is left, and what it had is sent again") {
  Near near;
  near.publish(1);
  CHECK(near.fill() == "3: 7");
  near.acknowledge(5, 1);
  SUBCASE("its link is lost") {
    near.gateways->link_down(3);
    near.streams->to(3)->link_down();
    // Two are left, of which one acknowledged the frame.
    CHECK(near.fill() == "4: 1");
    CHECK(near.gateways->counts().left == 3);
  }
  SUBCASE("it is silent") {
    near.see(NodeState::kDown, 3);
    near.pass(100);
    CHECK(near.fill().empty());
    near.pass(600);
    CHECK(near.fill() == "4: 3");
    // What is on its way is not sent again for a gateway that is back.
    near.see(NodeState::kNormal, 3);
    near.publish(2);
    CHECK(near.fill() == "4: 7");
    for (NodeIndex node : {3, 4, 5}) near.acknowledge(node, 2);
    near.pass(5000);
    near.publish(3);
    CHECK(near.fill() == "3: 7");
  }
  SUBCASE("it has no link to another") {
    near.gateways->refused(near.now, 3, 4);
    CHECK_FALSE(near.gateways->carries(4));
    std::string direct;
    CHECK(near.streams->to(4)->fill(&direct));
    near.publish(2);
    CHECK(near.fill() == "3: 3");
    near.pass(6000);
    near.publish(3);
    CHECK(near.fill().ends_with(" 7"));
  }
  SUBCASE("nothing comes back") {
    near.pass(100);
    near.pass(900);
    CHECK(near.fill().empty());
    for (const char* next : {"4: 3", "5: 3"}) {
      near.pass(1100);
      CHECK(near.fill() == next);
      near.pass(100);
    }
  }
}

TEST_CASE("marks go directly while there are no frames, which would show that they get lost") {
  Near near;
  near.publish(1);
  CHECK(near.fill() == "3: 7");
  for (NodeIndex node : {3, 4, 5}) near.acknowledge(node, 1);
  near.pass(100);
  near.pass(1100);
  for (auto& [node, sender] : near.streams->all()) sender.set_mark(9, 9);
  CHECK(near.fill().empty());
  CHECK_FALSE(near.gateways->carries(4));
  CHECK(near.gateways->counts().left == 0);
  near.publish(10);
  CHECK(near.fill().starts_with("3: 7"));
}

TEST_CASE("while the line carries nothing, the last gateway is kept") {
  Near near;
  near.publish(1);
  std::string sent;
  for (int turn = 0; turn < 50; ++turn) {
    sent += near.fill();
    near.pass(100);
  }
  CHECK(sent == "3: 74: 75: 7");
  CHECK(near.gateways->carries(4));
}

TEST_CASE("a stream waits for one that is close behind only if it is late itself") {
  Near near;
  leave_4_behind(near);
  near.streams->to(4)->set_window(1);
  near.publish(3);
  SUBCASE("in time") {
    CHECK(near.fill() == "3: 2 5");
  }
  SUBCASE("late") {
    near.publish(first_stamp_of(kStampEpochMs + Gateways::kLateMs));
    CHECK(near.fill() == "3: 2");
    near.acknowledge(4, 1);
    CHECK(near.fill() == "3: 2 7 7");
  }
}

TEST_CASE("a peer that acknowledges nothing is not sent the same again and again") {
  Near near;
  near.publish(1);
  CHECK(near.fill() == "3: 7");
  near.acknowledge(3, 1);
  near.acknowledge(4, 1);
  near.pass(100);
  near.pass(1100);
  CHECK_FALSE(near.gateways->carries(5));
  near.pass(6000);
  near.publish(2);
  CHECK(near.fill() == "3: 3");
  std::string direct;
  CHECK(near.streams->to(5)->fill(&direct));
  near.acknowledge(5, 2);
  near.pass(100);
  near.publish(3);
  CHECK(near.fill() == "3: 7");
}

TEST_CASE("who cannot take part is sent to directly") {
  Near near;
  near.link_up(4, 2);
  near.publish(1);
  CHECK(near.fill() == "3: 3");
  CHECK_FALSE(near.gateways->carries(4));
  near.link_up(5, 2);
  near.publish(2);
  CHECK(near.fill().empty());
  CHECK_FALSE(near.gateways->carries(3));
}

TEST_CASE("an acknowledgement of what is to be sent again is good, of what never was is not") {
  Near near;
  for (Stamp stamp = 1; stamp <= 4; ++stamp) near.publish(stamp);
  CHECK(near.fill() == "3: 7 7 7 7");
  near.gateways->refused(near.now, 3, 4);
  CHECK(near.streams->to(4)->sent() == 0);
  near.acknowledge(4, 3);
  CHECK(near.streams->to(4)->sent() == 3);
  Ack ack;
  ack.through = 5;
  CHECK_FALSE(near.streams->to(4)->acknowledge(ack).valid);
}

// The first node of a ring of one data center is told this on the link of the second.
std::string close_reason(MessageKind kind, auto body) {
  SmallRing ring;
  std::string bytes;
  write_message(kind, 0, body, &bytes);
  ring.lanes[0]->accepted(ring.now, 110, bytes);
  Outbox& box = ring.lanes[0]->drain(ring.now);
  return box.closes.empty() ? "" : box.closes.front().reason;
}

TEST_CASE("relays that nobody may send") {
  Relay relay;
  relay.targets = {{9, 1, false, 0, 0}};
  CHECK(close_reason(MessageKind::kRelay, relay).starts_with("a relay to a node"));
  relay.targets = {{1, 1, false, 0, 0}};
  CHECK(close_reason(MessageKind::kRelay, relay).starts_with("a relay to a node"));
  relay.targets.assign(65, {2, 1, false, 0, 0});
  CHECK(close_reason(MessageKind::kRelay, relay) == "a broken relay");
  Relayed relayed;
  relayed.origin = 1;
  CHECK(close_reason(MessageKind::kRelayed, relayed) == "a broken relayed");
  // Of no stream that is here: passed over.
  relayed.origin = 500;
  CHECK(close_reason(MessageKind::kRelayed, relayed).empty());
  relayed.origin = 2;
  relayed.incarnation = 77;
  relayed.batch.frames = {{1, "broken"}};
  CHECK(close_reason(MessageKind::kRelayed, relayed).empty());
}

}  // namespace
}  // namespace dyno::gateways_test
