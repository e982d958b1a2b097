// SPDX-License-Identifier: Apache-2.0
//
// Whose clock is wrong: the rules of ring/membership/clock_vote.h, one by one.
#include "ring/membership/clock_vote.h"

#include <doctest/doctest.h>

#include <utility>

namespace dyno::clock_vote_test {
namespace {

using enum NodeState;
constexpr int64_t kHourMs = 3'600'000;

int64_t own_offset_ms(NodeState own, std::vector<ClockVote::Voter> peers) {
  ClockVote vote;
  vote.count(own, std::move(peers));
  return vote.own_offset_ms();
}

TEST_CASE("the clock that is far from the median is fenced") {
  ClockVote vote;
  vote.count(kNormal, {{300}, {300}});
  CHECK(vote.own_offset_ms() == -300);
  CHECK_FALSE(vote.is_fenced());
  for (const int64_t offset_ms : {-700, 700}) {
    vote.count(kNormal, {{offset_ms, kFenced}, {offset_ms, kStandby}});
    CHECK(vote.is_fenced());
    vote.count(kNormal, {{offset_ms}, {0}});
    CHECK_FALSE(vote.is_fenced());
  }
}

TEST_CASE("nodes that are loading vote only among themselves") {
  CHECK(own_offset_ms(kNormal, {{-kHourMs, kLoading}, {-kHourMs, kLoading}}) == 0);
  CHECK(own_offset_ms(kLoading, {{kHourMs, kNormal}, {0, kLoading}}) == -kHourMs);
  CHECK(own_offset_ms(kLoading, {{-kHourMs, kLoading}, {-kHourMs, kLoading}}) == kHourMs);
  CHECK(own_offset_ms(kLoading, {}) == 0);
}

TEST_CASE("of two halves the one that writes is right, else the one that is behind") {
  CHECK(own_offset_ms(kNormal, {{-800, kFenced}}) == 0);
  CHECK(own_offset_ms(kFenced, {{800, kNormal}}) == -800);
  for (const NodeState both : {kNormal, kFenced}) {
    CHECK(own_offset_ms(both, {{-800, both}}) == 800);
    CHECK(own_offset_ms(both, {{800, both}}) == 0);
  }
}

TEST_CASE("a node that a majority has found far ahead stays so until others say otherwise") {
  ClockVote vote;
  vote.count(kNormal, {{-800}, {-800}});
  vote.count(kFenced, {});
  CHECK(vote.own_offset_ms() == 0);
  vote.count(kLoading, {{-kHourMs}});
  vote.count(kStandby, {{-kHourMs}});
  CHECK(vote.own_offset_ms() == kHourMs);
  vote.count(kStandby, {});
  CHECK(vote.own_offset_ms() == 0);
  vote.count(kNormal, {{-kHourMs}, {-kHourMs}});
  vote.count(kStandby, {{-kHourMs}});
  vote.count(kStandby, {});
  CHECK(vote.own_offset_ms() == kHourMs);
  vote.count(kStandby, {{-kHourMs, kLoading}});
  CHECK(vote.own_offset_ms() == kHourMs);
  vote.count(kStandby, {{0, kLoading}});
  CHECK(vote.own_offset_ms() == 0);
}

}  // namespace
}  // namespace dyno::clock_vote_test
