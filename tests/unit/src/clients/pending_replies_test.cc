// SPDX-License-Identifier: Apache-2.0
//
// Replies that clients of a ring still wait for: their order, and which new requests conflict with
// them.
#include "src/clients/pending_replies.h"

#include <doctest/doctest.h>

#include <array>
#include <memory>
#include <span>
#include <string>

namespace dyno::pending_replies_test {

using dyno::ByteBuffer;
using dyno::PendingReplies;
using dyno::PendingReply;
using dyno::Token;
using Meeting = PendingReplies::Meeting;

namespace {

struct Client {
  int64_t total = 0;
  PendingReplies pending;

  PendingReplies::Place ask(bool write, std::vector<Token> tokens) {
    auto place = std::make_shared<PendingReply>(total);
    pending.add(place, write, tokens);
    return place;
  }
  bool meets(bool write, std::span<const Token> tokens) const {
    return pending.meeting(write, tokens, 0) != Meeting::kNone;
  }
  std::string hand_over() {
    ByteBuffer out;
    pending.hand_over(&out);
    return std::string(out.view());
  }
};

}  // namespace

TEST_CASE("replies that are ready wait behind one that is not, even if that is thrown away") {
  Client client;
  auto first = client.ask(false, {1});
  client.pending.add_ready("b");
  client.pending.add_ready("c");
  auto last = client.ask(false, {2});
  CHECK(client.pending.size() == 4);
  CHECK(client.total == 2);
  CHECK(client.hand_over().empty());
  first->silent = true;
  first->settle("a");
  CHECK(client.hand_over() == "bc");
  CHECK(client.pending.size() == 1);
  first.reset();
  CHECK(client.total == 0);
}

TEST_CASE("replies that are ready are freed with their client") {
  int64_t total = 0;
  const auto place = std::make_shared<PendingReply>(total);
  {
    PendingReplies pending;
    pending.add(place, false, {});
    pending.add_ready("large");
  }
  CHECK(total == 0);
}

TEST_CASE("a batch is complete whatever has been asked since") {
  Client client;
  ByteBuffer out;
  auto first = client.ask(false, {1});
  auto second = client.ask(false, {2});
  client.pending.end_batch();
  auto third = client.ask(false, {3});
  auto fourth = client.ask(false, {4});
  first->settle("a");
  CHECK_FALSE(client.pending.hand_over(&out));
  second->settle("b");
  CHECK(client.pending.hand_over(&out));
  third->settle("c");
  CHECK_FALSE(client.pending.hand_over(&out));
  fourth->settle("d");
  CHECK(client.pending.hand_over(&out));
}

TEST_CASE("replies keep the order of their requests") {
  Client client;
  auto first = client.ask(false, {1});
  auto second = client.ask(false, {2});
  auto third = client.ask(false, {3});
  second->settle("b");
  CHECK(client.hand_over().empty());
  third->silent = true;
  third->settle("c");
  first->settle("a");
  CHECK(client.hand_over() == "ab");
  CHECK(client.pending.empty());
  first.reset();
  second.reset();
  third.reset();
  CHECK(client.total == 0);
}

TEST_CASE("a request meets a pending one for its key when one of them writes") {
  Client client;
  // Tokens whose marks are the same, so that the keys themselves have to be looked at.
  const std::array<Token, 1> near = {5};
  const std::array<Token, 1> other = {6};
  const std::array<Token, 1> far = {Token{1} << 31};
  auto read = client.ask(false, {5, far[0]});
  CHECK_FALSE(client.meets(false, near));
  CHECK(client.meets(true, near));
  CHECK(client.meets(true, far));
  CHECK_FALSE(client.meets(true, other));
  auto write = client.ask(true, {6});
  CHECK(client.meets(false, other));
  write->settle("");
  CHECK_FALSE(client.meets(false, other));
  read->settle("");
  CHECK(client.hand_over().empty());
  CHECK_FALSE(client.meets(true, near));
}

TEST_CASE("a request can follow in a group only if all that it meets are in that group") {
  Client client;
  const std::array<Token, 1> key = {5};
  const std::array<Token, 2> both = {6, 7};
  auto first = client.ask(false, {5});
  client.ask(false, {5})->group = 1;
  client.ask(true, {6})->group = 1;
  auto other = client.ask(true, {7});
  CHECK(client.pending.meeting(true, key, 1) == Meeting::kElsewhere);
  CHECK(client.pending.meeting(false, both, 1) == Meeting::kElsewhere);
  first->settle("");
  other->settle("");
  CHECK(client.pending.meeting(true, key, 1) == Meeting::kInGroup);
  CHECK(client.pending.meeting(true, key, 2) == Meeting::kElsewhere);
  CHECK(client.pending.meeting(false, both, 1) == Meeting::kInGroup);
}

TEST_CASE("a chain lasts from a request that was held up until nothing is pending") {
  Client client;
  auto first = client.ask(true, {5});
  client.pending.hold_up();
  first->settle("");
  client.hand_over();
  CHECK(client.pending.is_chained());
  auto second = client.ask(true, {5});
  CHECK(client.pending.is_chained());
  second->settle("");
  client.hand_over();
  CHECK_FALSE(client.pending.is_chained());
}

}  // namespace dyno::pending_replies_test
