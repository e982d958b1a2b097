// SPDX-License-Identifier: Apache-2.0
//
// What a write waits for when other lanes have written its tokens, and who is woken.
#include "ring/coordinator/write_board.h"

#include <doctest/doctest.h>

namespace dyno::write_board_test {
namespace {

struct ThreeLanes {
  struct Write {
    uint16_t lane = 0;
    std::vector<Token> tokens;
    WriteBoard::Earlier earlier = {};
  };

  static Topology three_racks() {
    Topology made;
    REQUIRE(Topology::make(
                {{"dc", "r1", {0}, "h", 1}, {"dc", "r2", {0}, "h", 2}, {"dc", "r3", {0}, "h", 3}},
                &made)
                .empty());
    return made;
  }
  Write begin(uint16_t lane, std::vector<Token> tokens) {
    Write write{lane, std::move(tokens)};
    board.begin(lane, write.tokens, &write.earlier);
    return write;
  }
  Write end(Write write, uint64_t order) {
    board.end(write.lane, write.tokens, order, &write.earlier);
    return write;
  }
  Arrival at(NodeIndex peer, Write& write) {
    return board.arrival(write.lane, peer, write.tokens, &write.earlier);
  }

  WriteBoard board{3};
};

TEST_CASE_FIXTURE(ThreeLanes, "a write waits neither for itself nor for other tokens") {
  (void)begin(0, {1});
  (void)end(begin(1, {2}), 5);
  Write write = end(begin(1, {7, 7, 8}), 6);
  CHECK(at(1, write) == Arrival::kArrived);
}

TEST_CASE_FIXTURE(ThreeLanes, "one peer must have the earlier writes of all lanes") {
  (void)end(begin(0, {7}), 5);
  (void)end(begin(1, {8}), 9);
  Write write = end(begin(2, {7, 8}), 1);
  (void)end(begin(0, {7}), 6);
  board.set_progress(0, 1, 5);
  board.set_progress(1, 1, 8);
  board.set_progress(1, 2, 9);
  CHECK(at(1, write) == Arrival::kComing);
  CHECK(at(2, write) == Arrival::kComing);
  board.set_progress(1, 1, 9);
  CHECK(board.take_watchers(1) == 0b110);
  CHECK(board.take_watchers(1) == 0);
  CHECK(at(1, write) == Arrival::kArrived);
}

TEST_CASE_FIXTURE(ThreeLanes, "a write whose frames are still to come is waited for") {
  uint16_t lane = 0;
  SUBCASE("of another lane") {}
  SUBCASE("of the same") {
    lane = 1;
  }
  const Write first = begin(lane, {7});
  Write second = end(begin(1, {7}), 1);
  board.set_progress(lane, 1, 4);
  CHECK(at(1, second) == Arrival::kComing);
  (void)end(first, 5);
  (void)begin(lane, {7});
  CHECK(at(1, second) == Arrival::kComing);
  board.set_progress(lane, 1, 5);
  CHECK(at(1, second) == Arrival::kArrived);
}

TEST_CASE_FIXTURE(ThreeLanes, "a stream that is stuck holds up only what it has not brought") {
  (void)end(begin(0, {7}), 5);
  (void)end(begin(0, {8}), 6);
  board.set_progress(0, 1, 5);
  board.set_progress(0, 1, std::nullopt);
  Write after_old = end(begin(1, {7}), 1);
  Write after_new = end(begin(1, {8}), 2);
  CHECK(at(1, after_old) == Arrival::kArrived);
  CHECK(at(1, after_new) == Arrival::kStuck);
}

TEST_CASE_FIXTURE(ThreeLanes, "an earlier write that the peer could not merge has not arrived") {
  (void)end(begin(0, {7}), 5);
  Write write = end(begin(1, {7}), 1);
  Write unrelated = end(begin(1, {70}), 2);
  board.note_unmerged(1, 7);
  for (const NodeIndex peer : {1, 2}) board.set_progress(0, peer, 5);
  CHECK(at(1, write) == Arrival::kStuck);
  CHECK(at(2, write) == Arrival::kArrived);
  CHECK(at(1, unrelated) == Arrival::kArrived);
  board.note_lost_acks(2);
  CHECK(at(2, write) == Arrival::kStuck);
  CHECK(at(1, unrelated) == Arrival::kArrived);
}

}  // namespace
}  // namespace dyno::write_board_test
