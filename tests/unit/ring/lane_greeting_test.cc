// SPDX-License-Identifier: Apache-2.0
//
// Which peers a lane talks to: hellos, refusals, lists of nodes that differ, and addresses.
#include "ring/lane.h"
#include "tests/support/small_ring.h"

namespace dyno::lane_greeting_test {
namespace {

Hello hello_of(const SmallRing& ring, NodeIndex node) {
  const Topology::Node& from = ring.topology.node(node);
  Hello hello;
  hello.cluster = "ring";
  hello.dc = from.dc;
  hello.rack = from.rack;
  hello.tokens = from.tokens;
  hello.incarnation = 1;
  hello.topology = ring.topology.fingerprint();
  return hello;
}

// What the lane says to this hello, "welcome" when it is one.
std::string greet(Lane& lane, Now now, Hello hello, LinkId link) {
  std::string bytes;
  write_message(MessageKind::kHello, 0, hello, &bytes);
  lane.drain(now).closes.clear();  // The number of the link is used again.
  lane.accepted_from(link, {});
  lane.accepted(now, link, bytes);
  Outbox& box = lane.drain(now);
  std::string answer = std::exchange(box.to_links[link], {});
  std::string_view rest = answer;
  PeerDecoder decoder;
  PeerMessage message;
  REQUIRE(decoder.next(&rest, &message) == PeerDecoder::Result::kMessage);
  Refusal refusal;
  if (message.kind == MessageKind::kWelcome) return "welcome";
  REQUIRE(read_body(message.body, &refusal));
  REQUIRE(!box.closes.empty());
  CHECK(box.closes.back().link == link);
  return std::string(refusal.reason);
}
// The same of node 0.
std::string greet(SmallRing& ring, Hello hello, LinkId link = 999) {
  return greet(*ring.lanes[0], ring.now, hello, link);
}

TEST_CASE("no view awaits a node whose writes it passes over") {
  SmallRing ring;
  for (NodeIndex node : {0, 1}) ring.cut(2, node);
  ring.pass(5'000);
  Steward& steward = *ring.stewards[0];
  steward.forget(2);
  ring.pass(30'000);
  REQUIRE(steward.view()->passed_over == std::vector<NodeIndex>{2});
  (void)steward.handle_answer(ring.now, 2, {.kind = MessageKind::kAddresses});
  steward.wish(NodeState::kNormal);  // Makes a view before the next tick.
  CHECK(steward.view()->nodes[2].is_awaited);
  CHECK(steward.view()->passed_over.empty());
}

TEST_CASE("who is refused, and why") {
  SmallRing ring;
  Hello good = hello_of(ring, 1);
  Hello hello = good;
  hello.magic = 7;
  CHECK(greet(ring, hello) == "not a Dyno node");
  hello = good;
  hello.version = kPeerVersion + 2;
  CHECK(greet(ring, hello) == "protocol version 5: expected one next to 3");
  hello = good;
  hello.cluster = "other";
  CHECK(greet(ring, hello) == "cluster 'other': expected 'ring'");
  hello = good;
  hello.hash_seed = 1;
  CHECK(greet(ring, hello) == "another hash, hash_seed or redis_cluster");
  hello = good;
  hello.topology ^= 1;
  CHECK(greet(ring, hello).starts_with("another topology"));
  hello = good;
  hello.tokens = {1};
  CHECK(greet(ring, hello) == "a node that is not in the topology");
  CHECK(greet(ring, hello_of(ring, 0)) == "a node that says to be this one");
  hello = good;
  hello.lane = 1;
  CHECK(greet(ring, hello) == "a lane that it does not have");
  hello = good;
  hello.incarnation = 0;
  CHECK(greet(ring, hello) == "an incarnation of the node that has a successor");
  hello = good;
  hello.version = kPeerVersion + 1;
  CHECK(greet(ring, hello) == "welcome");
}

TEST_CASE("a horizon in the future makes no node drop its data") {
  SmallRing ring;
  Heartbeat heartbeat;
  heartbeat.state = static_cast<uint8_t>(NodeState::kNormal);
  heartbeat.sent_us = ring.now.mono_us;
  heartbeat.unix_ms = ring.now.unix_ms;
  heartbeat.horizon = first_stamp_of(ring.now.unix_ms + 1000);
  std::string answer;
  write_message(MessageKind::kHeartbeatAnswer, 0, heartbeat, &answer);
  CHECK(ring.lanes[0]->received(ring.now, 1, answer) == answer.size());
  std::string question;
  write_message(MessageKind::kHeartbeat, 0, heartbeat, &question);
  CHECK(ring.lanes[0]->accepted(ring.now, SmallRing::link_of(2, 0), question) == question.size());
  ring.pass(5000);
  CHECK(ring.stewards[0]->drops() == 0);
  CHECK(ring.stewards[0]->own_state() == NodeState::kNormal);
}

TEST_CASE("a node of 0.3.0 is accepted, and an earlier one is told the way") {
  SmallRing ring;
  Hello hello = hello_of(ring, 1);
  hello.flags = 0xebdf;  // As both 0.2.0 and 0.3.0 send them.
  for (const uint16_t version : {0, 1}) {
    hello.version = version;
    CHECK(greet(ring, hello) ==
          "a node of Dyno 0.2.0 or earlier: upgrade all nodes to 0.3.0 first, and then to a later "
          "version");
  }
  hello.version = kPeerVersion2;
  CHECK(greet(ring, hello) == "welcome");
}

// Two racks and another data center, as the first node's steward sees them.
struct TwoDcs {
  Topology topology = [] {
    Topology made;
    REQUIRE(
        Topology::make(
            {{"dc1", "r1", {0}, "h", 1}, {"dc1", "r2", {0}, "h", 2}, {"dc2", "r1", {0}, "h", 3}},
            &made)
            .empty());
    return made;
  }();
  RegisterStore store{1};
  SharedLogs logs{1, /*is_durable=*/false};
  Steward steward{topology, 0, 1, StewardOptions{}, store, logs};
};

TEST_CASE("a stale node keeps its data as long as it could not copy any") {
  TwoDcs ring;
  Steward& steward = ring.steward;
  Now now{0, 1'800'000'000'000};
  // For a minute, node 1 tells of a horizon in its own heartbeats, or in its answers.
  const auto hear = [&](MessageKind kind) {
    for (uint64_t number = 1; number <= 600; ++number) {
      now = {now.mono_us + 100'000, now.unix_ms + 100};
      steward.handle_timeout(now);
      std::string body;
      BodyWriter writer(&body);
      const auto state = static_cast<uint8_t>(NodeState::kNormal);
      Heartbeat{number, now.mono_us, now.unix_ms, 0, state, 900, Completeness::kAll, 800}.visit(
          writer);
      const PeerMessage message{kind, 0, 0, body};
      (void)(Steward::is_answer(kind) ? steward.handle_answer(now, 1, message)
                                      : steward.handle_question(now, 7, 1, message));
    }
  };
  steward.begin(300, 0);
  hear(MessageKind::kHeartbeat);
  CHECK(steward.own_state() == NodeState::kLoading);
  CHECK(steward.drops() == 0);
  steward.link_up(now, 1, {});
  hear(MessageKind::kHeartbeatAnswer);
  CHECK(steward.drops() == 1);
}

TEST_CASE("an incarnation that has a successor is not listened to") {
  SmallRing ring;
  Hello hello = hello_of(ring, 1);
  hello.incarnation = 2;
  CHECK(greet(ring, hello) == "welcome");
  ring.settle();
  CHECK(greet(ring, hello_of(ring, 1), 998) == "an incarnation of the node that has a successor");
}

// With what a process says of itself beside its place.
Hello claim(Hello hello, uint64_t draw, std::string_view host, std::string* extensions) {
  Claim claim{draw, host, 7, "", 0};
  extensions->clear();
  append_extension(kClaimTag, claim, extensions);
  hello.extensions = *extensions;
  return hello;
}

TEST_CASE("a process from elsewhere gets a place only when the one that has it is away") {
  SmallRing ring;
  std::string bytes;
  Hello hello = hello_of(ring, 1);
  hello.incarnation = 2;
  const std::string taken = "another process has the place of the node, and is there at h:2";
  CHECK(greet(ring, claim(hello, 1, "new", &bytes)) == taken);
  ring.cut(0, 1);
  CHECK(greet(ring, claim(hello, 1, "new", &bytes)) == taken);
  ring.pass(400);
  CHECK(greet(ring, claim(hello, 5, "new", &bytes)) == "welcome");
  ring.settle();
  // Of two that were started together one has it, whoever came first.
  CHECK(greet(ring, claim(hello, 4, "newer", &bytes), 998) ==
        "an incarnation of the node that has a successor");
  CHECK(greet(ring, claim(hello, 6, "newest", &bytes), 997) == "welcome");
  ring.settle();
  CHECK(greet(ring, claim(hello, 5, "new", &bytes), 996) ==
        "an incarnation of the node that has a successor");
}

TEST_CASE("what one node has let in, all let in") {
  SmallRing ring;
  std::string bytes;
  Hello hello = hello_of(ring, 1);
  hello.incarnation = 2;
  Addresses addresses{{{1, 2, 5, "new", 7, "new", 7}}};
  write_message(MessageKind::kAddresses, 0, addresses, &bytes, kSkip);
  CHECK(ring.lanes[0]->received(ring.now, 2, bytes) == bytes.size());
  ring.settle();
  CHECK(greet(ring, claim(hello, 6, "newer", &bytes)).starts_with("another process has the place"));
  CHECK(greet(ring, claim(hello, 5, "new", &bytes)) == "welcome");
}

TEST_CASE("a node notices when another one does not reach it, and repair brings its writes") {
  SmallRing ring;
  auto cannot_reach = [&](NodeIndex node) {
    return ring.stewards[0]->view()->nodes[node].cannot_reach;
  };
  ring.pass(3000);
  ring.bar(1, 0);
  REQUIRE(ring.ask(1, "k=new", Level::kDcOne).starts_with("0"));
  ring.pass(FailureDetector::kReachUs / kMicrosPerMs - 200);
  CHECK_FALSE(cannot_reach(1));
  ring.pass(400);
  CHECK(cannot_reach(1));
  CHECK_FALSE(cannot_reach(2));
  ring.pass(25'000);
  CHECK(ring.stores[0]->registers["k"].value == "new");
  SUBCASE("until it does") {
    ring.join(0, 1);
  }
  SUBCASE("until it is down") {
    ring.bar(0, 1);
  }
  ring.pass(5000);
  CHECK_FALSE(cannot_reach(1));
}

TEST_CASE("an empty node does not serve while a replica that it cannot reach sends heartbeats") {
  SmallRing ring;
  SharedLogs logs{1, /*is_durable=*/false};
  Steward steward(ring.topology, 0, 1, StewardOptions{}, *ring.stores[0], logs);
  Heartbeat heartbeat;
  heartbeat.state = static_cast<uint8_t>(NodeState::kNormal);
  heartbeat.complete = 1;
  std::string body;
  BodyWriter writer(&body);
  writer(heartbeat);
  const PeerMessage message{MessageKind::kHeartbeat, 0, 0, body};
  for (Now now; now.mono_us < 3 * Bootstrap::kGraceUs; now.mono_us += Bootstrap::kGraceUs / 4) {
    REQUIRE(steward.handle_question(now, 1, 1, message) == Handled::kDone);
    steward.handle_timeout(now);
    CHECK(steward.own_state() == NodeState::kLoading);
  }
}

TEST_CASE("a node that fills its memory says so, whatever it is to be") {
  SmallRing ring;
  SharedLogs logs{1, /*is_durable=*/false};
  Steward steward(ring.topology, 0, 1, StewardOptions{}, *ring.stores[0], logs);
  for (NodeState wished : {NodeState::kLeaving, NodeState::kStandby, NodeState::kNormal}) {
    steward.wish(wished);
    CHECK(steward.own_state() == NodeState::kLoading);
  }
}

TEST_CASE("a node that all refuse does not begin without the data that they have") {
  SmallRing ring;
  SharedLogs logs{1, /*is_durable=*/false};
  Steward steward(ring.topology, 0, 1, StewardOptions{}, *ring.stores[0], logs);
  int64_t now_us = 0;
  for (; now_us < 3 * Bootstrap::kGraceUs; now_us += Bootstrap::kGraceUs / 4) {
    steward.turned_away({now_us, 0});
    steward.handle_timeout({now_us, 0});
    CHECK(steward.own_state() == NodeState::kLoading);
  }
  // Nobody is there any more.
  steward.handle_timeout({now_us + 3 * Bootstrap::kGraceUs, 0});
  CHECK(steward.own_state() == NodeState::kNormal);
}

TEST_CASE("a node whose list is contradicted gives up, unless the others may be wrong") {
  SmallRing ring;
  SharedLogs logs{1, /*is_durable=*/false};
  Steward steward(ring.topology, 0, 1, StewardOptions{}, *ring.stores[0], logs);
  Now now{0, 0};
  const auto pass = [&](bool is_refused) {
    for (int i = 0; i < 8; ++i, now.mono_us += Steward::kOutvotedUs / 4) {
      if (is_refused) steward.turned_away(now, /*has_data=*/true);
      steward.handle_timeout(now);
    }
  };
  bool gives_up = false;
  SUBCASE("it is new") {
    gives_up = true;
  }
  SUBCASE("it has served") {
    pass(false);
  }
  SUBCASE("more nodes have its list") {
    steward.link_up(now, 2, {});
  }
  steward.set_contradicts(1, true);
  SUBCASE("the other one has ended") {
    steward.dial_failed(1);
  }
  pass(true);
  CHECK(steward.view()->has_wrong_list == gives_up);
}

TEST_CASE("nodes that all who serve refuse do not begin empty beside each other") {
  SmallRing ring;
  std::vector<NodeSpec> specs;
  for (const Topology::Node& node : ring.topology.nodes()) {
    specs.push_back({node.dc, node.rack, node.tokens, node.address.host, node.address.port});
  }
  specs.push_back({"new", "r0", {0}, "h", 4});
  specs.push_back({"new", "r1", {0}, "h", 5});
  Topology topology;
  REQUIRE(Topology::make(specs, &topology).empty());
  RegisterStore store(4);
  SharedLogs logs{1, /*is_durable=*/false};
  Steward steward(topology, 3, 1, StewardOptions{}, store, logs);
  Lane lane(topology, Identity{"ring", 0, 3, 1, 1}, 0, LaneOptions{}, store, logs, &steward);
  Now now = ring.now;
  steward.link_up(now, 4, {});
  for (int i = 0; i < 8; ++i) {
    lane.dialed(now, 0);
    const std::string hello = std::exchange(lane.drain(now).to_nodes[0], {});
    ring.lanes[0]->accepted_from(999, {});
    (void)ring.lanes[0]->accepted(ring.now, 999, hello);
    const std::string refusal = std::exchange(ring.lanes[0]->drain(ring.now).to_links[999], {});
    CHECK(lane.received(now, 0, refusal) == refusal.size());
    CHECK(lane.drain(now).hangups.back().second.find("the same in all ring.seeds") !=
          std::string::npos);
    now.mono_us += Bootstrap::kGraceUs / 2;
    steward.handle_timeout(now);
    CHECK(steward.own_state() == NodeState::kLoading);
  }
  // Nobody is there any more.
  now.mono_us += 3 * Bootstrap::kGraceUs;
  steward.handle_timeout(now);
  CHECK(steward.own_state() == NodeState::kNormal);
}

TEST_CASE("addresses that cannot be are refused") {
  SmallRing ring;
  std::string bytes;
  Hello hello = hello_of(ring, 1);
  hello.incarnation = 2;
  for (std::string_view host : {std::string_view("a b"), std::string_view("a\"b"),
                                std::string_view("a\nb"), std::string_view("a\0b", 3)}) {
    CHECK(greet(ring, claim(hello, 1, host, &bytes)) == "an address that cannot be");
  }
  bytes = std::string("\x80\x01\0\0\0x", 6);
  hello.extensions = bytes;
  CHECK(greet(ring, hello) == "a broken claim");
  for (NodeAddress bad :
       {NodeAddress{1, 0, 1, "h", 1, "", 0}, NodeAddress{1, 1, 1, "", 1, "", 0},
        NodeAddress{1, 1, 1, "h", 0, "", 0}, NodeAddress{1, 1, 1, "h", 1, "\n", 1}}) {
    SmallRing other;
    Addresses addresses{{bad}};
    bytes.clear();
    write_message(MessageKind::kAddresses, 0, addresses, &bytes, kSkip);
    CHECK(other.lanes[0]->received(other.now, 2, bytes) == bytes.size());
    CHECK(other.lanes[0]->drain(other.now).hangups.size() == 1);
  }
}

TEST_CASE("a link that is about to be closed cannot greet again, as another node") {
  SmallRing ring;
  Lane& lane = *ring.lanes[0];
  REQUIRE(greet(ring, hello_of(ring, 1)) == "welcome");
  const LinkId replaced = SmallRing::link_of(1, 0);
  REQUIRE(lane.drain(ring.now).closes.size() == 1);
  REQUIRE(lane.drain(ring.now).closes[0].link == replaced);
  std::string bytes;
  Hello hello = hello_of(ring, 2);
  write_message(MessageKind::kHello, 0, hello, &bytes);
  CHECK(lane.accepted(ring.now, replaced, bytes) == bytes.size());
  CHECK(lane.drain(ring.now).to_links[replaced].empty());
  CHECK(lane.drain(ring.now).closes.size() == 1);
}

TEST_CASE("the lane of a hello is told from its first bytes") {
  SmallRing ring;
  Hello hello = hello_of(ring, 1);
  hello.lane = 5;
  std::string bytes;
  write_message(MessageKind::kHello, 0, hello, &bytes);
  CHECK(hello_lane(bytes) == 5);
  CHECK_FALSE(hello_lane(std::string_view(bytes).substr(0, bytes.size() - 1)));
  CHECK(hello_lane("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n") == 0);
}

}  // namespace
}  // namespace dyno::lane_greeting_test
