// SPDX-License-Identifier: Apache-2.0
//
// A pop is said to have taken nothing only if its reply cannot have been dropped.
#include "ring/coordinator/pop_replies.h"

#include <doctest/doctest.h>

namespace dyno::pop_replies_test {
namespace {

using Found = PopReplies::Found;

Now at_second(int64_t second) {
  return {second * 1000 * kMicrosPerMs, 0};
}

RequestId request_id_of(uint64_t id, uint64_t after) {
  return {.number = id, .group = 7, .term = 1, .after = after};
}

}  // namespace

TEST_CASE("a pop's reply outlasts its link, however busy the others are") {
  PopReplies replies;
  replies.begin(1, request_id_of(1, 10));
  CHECK(replies.find(3, request_id_of(1, 10)).kind == Found::kRunning);
  replies.link_ended(1);
  replies.keep(at_second(0), 1, request_id_of(1, 10), 11, "job");
  for (int second = 1; second < 100; ++second) {
    replies.keep(at_second(second), 2, request_id_of(1 + second, 10), 11 + second, "other");
    replies.drop_old(at_second(second));
  }
  CHECK(replies.find(3, request_id_of(1, 10)).reply == "job");
  CHECK(replies.find(3, request_id_of(1000, 10)).kind == Found::kNothingTaken);
  replies.drop_old(at_second(400));
  CHECK(replies.find(3, request_id_of(1, 10)).kind == Found::kForgotten);
  CHECK(replies.find(3, request_id_of(1000, 11)).kind == Found::kNothingTaken);
}

TEST_CASE("a pop's reply that its own link has pushed out is forgotten") {
  PopReplies replies;
  replies.keep(at_second(0), 1, request_id_of(1, 10), 11, std::string(size_t{5} << 20, 'x'));
  replies.keep(at_second(1), 1, request_id_of(2, 10), 12, "job");
  CHECK(replies.find(1, request_id_of(1, 10)).kind == Found::kTaken);
  SUBCASE("unless its node was cut off") {
    replies.link_ended(1);
    replies.keep(at_second(10), 1, request_id_of(3, 10), 13, "job");
    CHECK(replies.find(1, request_id_of(1, 10)).kind == Found::kTaken);
    replies.drop_old(at_second(301));
  }
  SUBCASE("by a later pop") {
    replies.keep(at_second(10), 1, request_id_of(3, 10), 13, "job");
  }
  CHECK(replies.find(1, request_id_of(1, 10)).kind == Found::kForgotten);
}

}  // namespace dyno::pop_replies_test
