// SPDX-License-Identifier: Apache-2.0
//
// Reservations of one node: who may write a slot when several want to.
#include "ring/reservations.h"

#include <doctest/doctest.h>

#include <array>

namespace dyno {
namespace {

constexpr int64_t kMs = kMicrosPerMs;
constexpr int64_t kFor = 500 * kMs;

// Four racks; the node is in the one that is preferred second for the slot of `token`.
struct Fixture {
  static Now at(int64_t ms) { return {ms * kMs, 1'800'000'000'000 + ms}; }

  static Topology four_racks() {
    std::vector<NodeSpec> specs;
    for (int i = 1; i <= 4; ++i) {
      specs.push_back({"dc1", "r" + std::to_string(i), {0}, "host", static_cast<uint16_t>(i)});
    }
    Topology made;
    REQUIRE(Topology::make(specs, &made).empty());
    return made;
  }
  // By preference for the slot of `token`.
  std::array<RackNumber, 4> racks() const {
    RackSet left;
    for (const Topology::Rack& rack : topology.racks()) left.insert(rack.number);
    std::array<RackNumber, 4> racks{};
    for (RackNumber& rack : racks) {
      rack = topology.preferred_rack(0, slot_of(token[0]), left);
      left.erase(rack);
    }
    return racks;
  }
  NodeIndex node_of(RackNumber rack) const {
    NodeIndex node = 0;
    while (topology.node(node).rack_number != rack) ++node;
    return node;
  }

  const std::array<Token, 1> token{0x12345678};
  const Topology topology = four_racks();
  const RackNumber first = racks()[0];
  const RackNumber own = racks()[1];
  const RackNumber third = racks()[2];
  const RackNumber fourth = racks()[3];
  Reservations reservations{topology, node_of(own)};
};

TEST_CASE_FIXTURE(Fixture, "a slot is reserved for one rack at a time") {
  CHECK(reservations.reserve(at(0), token, third, kFor));
  CHECK(reservations.reserve(at(100), token, third, kFor));
  CHECK_FALSE(reservations.reserve(at(100), token, first, kFor));
  CHECK_FALSE(reservations.reserve(at(599), token, own, kFor));
  // Another slot is free.
  CHECK(reservations.reserve(at(100), std::array<Token, 1>{0}, first, kFor));
}

TEST_CASE_FIXTURE(Fixture, "a renewal shortens nothing, and a refusal reserves nothing") {
  CHECK(reservations.reserve(at(0), token, third, kFor));
  CHECK(reservations.reserve(at(1), token, third, 10 * kMs));
  const std::array<Token, 2> two{0, token[0]};
  CHECK_FALSE(reservations.reserve(at(499), two, first, kFor));
  CHECK(reservations.rival(std::span(two).first(1), own).turn == 0);
}

TEST_CASE_FIXTURE(Fixture, "after a slow write the next ones of its slot ask for longer") {
  CHECK(reservations.reserve(at(0), token, own, kFor));
  reservations.needed(at(10), token, 10 * kMs);
  CHECK(reservations.first_us(at(10), token) == Reservations::kFirstUs);
  reservations.needed(at(150), token, 150 * kMs);
  CHECK(reservations.first_us(at(200), token) == 300 * kMs);
  CHECK(reservations.first_us(at(200), std::array<Token, 1>{0}) == Reservations::kFirstUs);
  CHECK(reservations.first_us(at(61'000), token) == Reservations::kFirstUs);
}

TEST_CASE_FIXTURE(Fixture, "who was refused is next, unless it no longer asks") {
  CHECK(reservations.reserve(at(0), token, third, kFor));
  CHECK_FALSE(reservations.reserve(at(450), token, fourth, kFor));
  CHECK_FALSE(reservations.reserve(at(460), token, third, kFor));
  CHECK_FALSE(reservations.reserve(at(490), token, first, kFor));
  CHECK_FALSE(reservations.reserve(at(500), token, third, kFor));
  CHECK(reservations.reserve(at(500), token, fourth, kFor));
  CHECK_FALSE(reservations.reserve(at(950), token, first, kFor));
  CHECK(reservations.reserve(at(1051), token, third, kFor));
}

TEST_CASE_FIXTURE(Fixture,
                  "a write of this node yields to a preferred rack, but only before it runs") {
  const int64_t turn = reservations.reserve(at(0), token, own, kFor);
  CHECK_FALSE(reservations.reserve(at(1), token, third, kFor));
  CHECK_FALSE(reservations.is_lost(token));
  CHECK(reservations.run(token, turn, kFor));
  CHECK_FALSE(reservations.reserve(at(2), token, first, kFor));
  reservations.ran(token);
  // From now on, whoever asks learns of the write.
  CHECK(reservations.reserve(at(3), token, third, kFor));
  CHECK(reservations.is_lost(token));
  CHECK_FALSE(reservations.run(token, turn, 501 * kMs));

  const int64_t lost = reservations.reserve(at(600), token, own, kFor);
  CHECK(reservations.reserve(at(601), token, first, kFor));
  CHECK_FALSE(reservations.run(token, lost, 1100 * kMs));
  // The reservation of another write of this node does not make up for that.
  const int64_t next = reservations.reserve(at(1200), token, own, kFor);
  CHECK_FALSE(reservations.run(token, lost, 1700 * kMs));
  CHECK(reservations.run(token, next, 1700 * kMs));
}

TEST_CASE_FIXTURE(Fixture, "of two nodes that want the same slots, exactly one yields") {
  for (Token second = 0; second < 64 * kTokensPerSlot; second += kTokensPerSlot) {
    const std::array here{token[0], second};
    const std::array there{second, token[0]};
    Reservations one{topology, node_of(own)};
    Reservations other{topology, node_of(third)};
    REQUIRE(one.reserve(at(0), here, own, kFor));
    REQUIRE(other.reserve(at(0), there, third, kFor));
    const bool yields = one.reserve(at(1), there, third, kFor) != 0;
    CHECK(yields == (other.reserve(at(1), here, own, kFor) == 0));
  }
}

TEST_CASE_FIXTURE(Fixture, "the rival of a rack is the last other one that had the slot") {
  CHECK_FALSE(reservations.may_have_rivals(at(0)));
  const int64_t one = reservations.reserve(at(0), token, third, kFor);
  CHECK(reservations.rival(token, third).turn == 0);
  CHECK(reservations.rival(token, first).turn == one);
  const int64_t two = reservations.reserve(at(600), token, first, kFor);
  CHECK(reservations.reserve(at(1200), token, third, kFor) > two);
  CHECK(reservations.reserve(at(1300), token, third, kFor) > two);
  CHECK(reservations.rival(token, third).turn == two);
  CHECK(reservations.rival(token, third).end_us == 1100 * kMs);
  CHECK(reservations.rival(std::array<Token, 1>{0}, third).turn == 0);
  CHECK(reservations.may_have_rivals(at(61'000)));
  CHECK_FALSE(reservations.may_have_rivals(at(62'000)));
}

TEST_CASE_FIXTURE(
    Fixture, "a write that does not end keeps its slot for as long as other nodes keep it for it") {
  const int64_t turn = reservations.reserve(at(0), token, own, kFor);
  CHECK(reservations.run(token, turn, 600 * kMs));
  CHECK_FALSE(reservations.reserve(at(599), token, first, kFor));
  CHECK(reservations.reserve(at(600), token, first, kFor));
  reservations.ran(token);
  CHECK_FALSE(reservations.reserve(at(700), token, third, kFor));
}

TEST_CASE_FIXTURE(Fixture,
                  "a slot is free again when the writes that it was reserved for have ended") {
  const SlotIndex slot = slot_of(token[0]);
  CHECK(reservations.reserve(at(0), token, third, kFor, 1000));
  // The rack has asked again since, for a write that has not ended.
  CHECK(reservations.reserve(at(2), token, third, kFor, 1001));
  CHECK(reservations.reserve(at(2), token, third, kFor, 900));
  reservations.release(at(3), slot, third, 1000);
  reservations.release(at(3), slot, fourth, 2000);
  CHECK_FALSE(reservations.reserve(at(3), token, fourth, kFor, 2));
  reservations.release(at(3), slot, third, 1001);
  CHECK(reservations.reserve(at(4), token, fourth, kFor, 3));
}

TEST_CASE_FIXTURE(Fixture, "a node releases a slot when the last of its writes there has ended") {
  const std::array<Token, 2> two{token[0], 0};
  const int64_t one_asked = reservations.ask(at(5), token);
  const int64_t two_asked = reservations.ask(at(5), two);
  CHECK(one_asked == 5 * kMs);
  CHECK(two_asked > one_asked);
  Unreserve free = reservations.ended(two);
  CHECK(free.slots == std::vector<uint16_t>{0});
  CHECK(free.asked_us == two_asked);
  CHECK(reservations.ended(token).slots == std::vector<uint16_t>{slot_of(token[0])});
  // Whoever asks later is not mistaken for one of them.
  CHECK(reservations.ask(at(4), token) > free.asked_us);
}

}  // namespace
}  // namespace dyno
