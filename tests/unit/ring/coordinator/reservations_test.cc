// SPDX-License-Identifier: Apache-2.0
//
// Reservations of one node: who may write a slot when several want to.
#include "ring/coordinator/reservations.h"

#include <doctest/doctest.h>

#include <array>

namespace dyno::reservations_test {
namespace {

constexpr int64_t kMs = kMicrosPerMs;
constexpr int64_t kFor = 500 * kMs;

// A node of one of four racks.
struct Fixture {
  static Now at(int64_t ms) { return {ms * kMs, 1'800'000'000'000 + ms}; }

  // For a write that is new at that time.
  int64_t reserve(int64_t ms, std::span<const Token> tokens, RackNumber rack, int64_t for_us,
                  int64_t asked_us = 0) {
    return reservations.reserve(at(ms), tokens, {ms, rack}, for_us, asked_us);
  }

  const std::array<Token, 1> token{0x12345678};
  const RackNumber first = 1;
  const RackNumber own = 2;
  const RackNumber third = 3;
  const RackNumber fourth = 4;
  Reservations reservations{own};
};

TEST_CASE_FIXTURE(Fixture, "a slot is reserved for one rack at a time") {
  CHECK(reserve(0, token, third, kFor));
  CHECK(reserve(100, token, third, kFor));
  CHECK_FALSE(reserve(100, token, first, kFor));
  CHECK_FALSE(reserve(599, token, own, kFor));
  // Another slot is free.
  CHECK(reserve(100, std::array<Token, 1>{0}, first, kFor));
}

TEST_CASE_FIXTURE(Fixture, "a renewal shortens nothing, and a refusal reserves nothing") {
  CHECK(reserve(0, token, third, kFor));
  CHECK(reserve(1, token, third, 10 * kMs));
  const std::array<Token, 2> two{0, token[0]};
  CHECK_FALSE(reserve(499, two, first, kFor));
  CHECK(reservations.rival(std::span(two).first(1), own).turn == 0);
}

TEST_CASE_FIXTURE(Fixture, "after a slow write the next ones of its slot ask for longer") {
  CHECK(reserve(0, token, own, kFor));
  reservations.needed(at(10), token, 10 * kMs);
  CHECK(reservations.first_us(at(10), token) == Reservations::kFirstUs);
  reservations.needed(at(150), token, 150 * kMs);
  CHECK(reservations.first_us(at(200), token) == 300 * kMs);
  CHECK(reservations.first_us(at(200), std::array<Token, 1>{0}) == Reservations::kFirstUs);
  CHECK(reservations.first_us(at(61'000), token) == Reservations::kFirstUs);
}

TEST_CASE_FIXTURE(Fixture, "the oldest write that was refused is next, unless it no longer asks") {
  CHECK(reserve(0, token, third, kFor));
  CHECK(reserve(400, token, third, kFor));
  CHECK_FALSE(reserve(410, token, own, kFor));
  // The rack is busy, and would keep the slot for ever. But an older write may renew it.
  CHECK_FALSE(reserve(420, token, third, kFor));
  CHECK(reservations.reserve(at(450), token, {400, third}, kFor));
  CHECK_FALSE(reserve(500, token, first, kFor));
  CHECK_FALSE(reservations.reserve(at(510), token, {410, own}, kFor));
  CHECK_FALSE(reservations.reserve(at(950), token, {500, first}, kFor));
  SUBCASE("it asks") {
    CHECK(reservations.reserve(at(950), token, {410, own}, kFor));
  }
  SUBCASE("it has gone") {
    CHECK(reserve(1010, token, third, kFor));
  }
}

TEST_CASE_FIXTURE(Fixture, "a write claims all its slots, also those behind one that is taken") {
  const std::array<Token, 2> two{token[0], 0};
  CHECK(reserve(0, token, third, kFor));
  CHECK_FALSE(reserve(1, two, own, kFor));
  CHECK_FALSE(reserve(2, std::span(two).last(1), first, kFor));
}

TEST_CASE_FIXTURE(Fixture, "a write of this node yields to an older one, but only before it runs") {
  const Reservations::Asker older{-1, fourth};
  const int64_t turn = reserve(0, token, own, kFor);
  CHECK_FALSE(reserve(1, token, first, kFor));
  CHECK_FALSE(reservations.is_lost(token));
  CHECK(reservations.run(token, turn, kFor));
  CHECK_FALSE(reservations.reserve(at(2), token, older, kFor));
  reservations.ran(token);
  // From now on, whoever asks learns of the write.
  CHECK(reservations.reserve(at(3), token, older, kFor));
  CHECK(reservations.is_lost(token));
  CHECK_FALSE(reservations.run(token, turn, 501 * kMs));

  const int64_t lost = reserve(600, token, own, kFor);
  CHECK(reservations.reserve(at(601), token, older, kFor));
  CHECK_FALSE(reservations.run(token, lost, 1100 * kMs));
  // The reservation of another write of this node does not make up for that.
  const int64_t next = reserve(1200, token, own, kFor);
  CHECK_FALSE(reservations.run(token, lost, 1700 * kMs));
  CHECK(reservations.run(token, next, 1700 * kMs));
}

TEST_CASE_FIXTURE(Fixture, "of two nodes whose writes are equally old, exactly one yields") {
  Reservations other{third};
  REQUIRE(reserve(0, token, own, kFor));
  REQUIRE(other.reserve(at(0), token, {0, third}, kFor));
  CHECK_FALSE(reservations.reserve(at(1), token, {0, third}, kFor));
  CHECK(other.reserve(at(1), token, {0, own}, kFor));
}

TEST_CASE_FIXTURE(Fixture, "the rival of a rack is the last other one that had the slot") {
  CHECK_FALSE(reservations.may_have_rivals(at(0)));
  const int64_t one = reserve(0, token, third, kFor);
  CHECK(reservations.rival(token, third).turn == 0);
  CHECK(reservations.rival(token, first).turn == one);
  const int64_t two = reserve(600, token, first, kFor);
  CHECK(reserve(1200, token, third, kFor) > two);
  CHECK(reserve(1300, token, third, kFor) > two);
  CHECK(reservations.rival(token, third).turn == two);
  CHECK(reservations.rival(token, third).end_us == 1100 * kMs);
  CHECK(reservations.rival(std::array<Token, 1>{0}, third).turn == 0);
  CHECK(reservations.may_have_rivals(at(61'000)));
  CHECK_FALSE(reservations.may_have_rivals(at(62'000)));
}

TEST_CASE_FIXTURE(
    Fixture, "a write that does not end keeps its slot for as long as other nodes keep it for it") {
  const int64_t turn = reserve(0, token, own, kFor);
  CHECK(reservations.run(token, turn, 600 * kMs));
  CHECK_FALSE(reserve(599, token, first, kFor));
  CHECK(reserve(600, token, first, kFor));
  reservations.ran(token);
  CHECK_FALSE(reserve(700, token, third, kFor));
}

TEST_CASE_FIXTURE(Fixture,
                  "a slot is free again when the writes that it was reserved for have ended") {
  const SlotIndex slot = slot_of(token[0]);
  CHECK(reserve(0, token, third, kFor, 1000));
  // The rack has asked again since, for a write that has not ended.
  CHECK(reserve(2, token, third, kFor, 1001));
  CHECK(reserve(2, token, third, kFor, 900));
  reservations.release(at(3), slot, third, 1000);
  reservations.release(at(3), slot, fourth, 2000);
  CHECK_FALSE(reserve(3, token, fourth, kFor, 2));
  reservations.release(at(3), slot, third, 1001);
  CHECK(reserve(4, token, fourth, kFor, 3));
}

TEST_CASE_FIXTURE(Fixture,
                  "a node releases a slot up to the first of its writes that has not ended") {
  const std::array<Token, 3> more{token[0], 0, 0};
  const std::vector<uint16_t> slot{slot_of(token[0])};
  const int64_t one = reservations.ask(at(5), token);
  const int64_t two = reservations.ask(at(5), more);
  const int64_t three = reservations.ask(at(5), token);
  CHECK(one == 5 * kMs);
  CHECK(two > one);
  const auto releases = [&](std::span<const Token> tokens, int64_t asked_us) {
    const std::vector<Unreserve> all = reservations.ended(tokens, asked_us);
    REQUIRE(all.size() == 1);
    return std::pair(all[0].slots, all[0].asked_us);
  };
  CHECK(releases(more, two) == std::pair(std::vector<uint16_t>{0}, three));
  CHECK(releases(token, one) == std::pair(slot, three - 1));
  CHECK(releases(token, three) == std::pair(slot, three));
  // Whoever asks later is not mistaken for one of them.
  CHECK(reservations.ask(at(4), token) > three);
}

}  // namespace
}  // namespace dyno::reservations_test
