// SPDX-License-Identifier: Apache-2.0
//
// Replies that clients of a ring still wait for: their order, and which new requests conflict with
// them.
#include "src/network/pending_replies.h"

#include <doctest/doctest.h>

#include <array>
#include <memory>
#include <string>

using dyno::ByteBuffer;
using dyno::PendingReplies;
using dyno::PendingReply;
using dyno::Token;

namespace {

struct Client {
  int64_t total = 0;
  PendingReplies pending;

  PendingReplies::Place ask(bool write, std::vector<Token> tokens) {
    auto place = std::make_shared<PendingReply>(total);
    pending.add(place, write, tokens);
    return place;
  }
  std::string hand_over() {
    ByteBuffer out;
    pending.hand_over(&out);
    return std::string(out.view());
  }
};

}  // namespace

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
  CHECK_FALSE(client.pending.met_by(false, near));
  CHECK(client.pending.met_by(true, near));
  CHECK(client.pending.met_by(true, far));
  CHECK_FALSE(client.pending.met_by(true, other));
  auto write = client.ask(true, {6});
  CHECK(client.pending.met_by(false, other));
  write->settle("");
  CHECK_FALSE(client.pending.met_by(false, other));
  read->settle("");
  CHECK(client.hand_over().empty());
  CHECK_FALSE(client.pending.met_by(true, near));
}

TEST_CASE("of several pending requests that a request meets, the latest is found") {
  Client client;
  const std::array<Token, 1> key = {5};
  auto first = client.ask(true, {5});
  auto second = client.ask(true, {6, 5});
  auto read = client.ask(false, {5});
  client.ask(true, {7});
  CHECK(client.pending.met_by(true, key) == read.get());
  CHECK(client.pending.met_by(false, key) == second.get());
  second->settle("");
  CHECK(client.pending.met_by(false, key) == first.get());
}
