// SPDX-License-Identifier: Apache-2.0
//
// Which locks a coordinator asks for and keeps while it knows no leader of one of two groups.
#include "ring/transactions/transaction.h"

#include <doctest/doctest.h>

#include <map>
#include <set>

namespace dyno::leaderless_keys_test {
namespace {

using Names = std::set<std::string>;

// Node 5 of three racks of two. The leaders grant all locks; other requests stay parked.
struct Host : TransactionHost {
  Host() {
    std::vector<NodeSpec> specs;
    for (uint16_t i = 0; i < 6; ++i) {
      const Token token = i % 2 == 0 ? near.token : far.token;
      specs.push_back(
          {"dc", "r" + std::to_string(i / 2), {token}, "h", static_cast<uint16_t>(i + 1)});
    }
    REQUIRE(Topology::make(specs, &ring).empty());
    known.groups = std::make_shared<const Groups>(ring);
    for (const Group& group : known.groups->all()) known.by_group.push_back({group.members[0], 1});
    transaction = std::make_shared<Transaction>(*this, Level::kDcQuorum, 1);
  }
  virtual ~Host() = default;

  Now now() const override { return time; }
  int64_t timeout_us() const override { return 2000 * kMicrosPerMs; }
  TransactionId next_id() override { return {1, ++attempts}; }
  TransactionCounts& counts() override { return counted; }
  NodeIndex runner_of(Token token, Level) const override {
    return known.groups->all()[known.groups->find(0, token)].members[0];
  }
  NodeIndex self() const override { return 5; }
  const Leaders* leaders() const override { return &known; }
  bool awaits_other_dcs(Level) const override { return false; }
  bool has_one_runner(Level) const override { return true; }
  bool has_leader(Level) const override { return true; }
  const Topology& topology() const override { return ring; }
  void send(Sent sent, std::function<void(std::string)> then) override {
    call_at(time.mono_us, [this, sent, then] { deliver(sent, then); });
  }
  void call_at(int64_t mono_us, std::function<void()> call) override {
    calls.emplace(std::max(mono_us, time.mono_us), std::move(call));
  }

  void deliver(const Sent& sent, const std::function<void(std::string)>& then) {
    const RequestKey& key = sent.request.keys.front();
    const NodeIndex leader = known.of(0, key.token);
    if (leader == kNoNode) {
      return call_at(time.mono_us + kMicrosPerMs, [this, sent, then] { deliver(sent, then); });
    }
    std::string context = sent.request.context;
    const LockOrder order = take_lock_order(&context).value();
    if (order.verb == LockOrder::Verb::kLock) locked.insert(key.name);
    if (order.verb == LockOrder::Verb::kRelease) locked.erase(key.name);
    const GroupId group = known.groups->all()[known.groups->find(0, key.token)].id;
    LockStanding standing{.lease_us = kMicrosPerMs};
    standing.groups.push_back({{group, 1, 0}, false});
    then(with_standing(std::move(standing), leader, {}));
  }
  void pass(int64_t ms) {
    const int64_t end_us = time.mono_us + ms * kMicrosPerMs;
    while (!calls.empty() && calls.begin()->first <= end_us) {
      auto due = calls.extract(calls.begin());
      time.mono_us = due.key();
      due.mapped()();
    }
    time.mono_us = end_us;
  }
  void know_far_leader(bool knows) {
    known.by_group[known.groups->find(0, far.token)].node =
        knows ? runner_of(far.token, Level::kDcQuorum) : kNoNode;
  }
  Transaction::Then note_result() {
    result = "none";
    return [this](std::string error) { result = std::move(error); };
  }
  void lock(std::vector<RequestKey> keys) {
    Transaction::Wish wish;
    wish.keys = std::move(keys);
    wish.writes = true;
    wish.work = [](const Transaction::Part&) { return Transaction::Work{}; };
    transaction->lock(std::move(wish), note_result());
  }

  const RequestKey near{0, "near", 0};
  const RequestKey far{0, "far", Token{1} << 31};
  Topology ring;
  Leaders known;
  Now time{1'000'000, 1'000'000};
  uint64_t attempts = 0;
  TransactionCounts counted;
  std::multimap<int64_t, std::function<void()>> calls;
  std::shared_ptr<Transaction> transaction;
  Names locked;
  std::string result;
};

TEST_CASE_FIXTURE(Host, "no key stays locked while another has no leader") {
  SUBCASE("from the start") {
    know_far_leader(false);
    lock({near, far});
    pass(1);
  }
  SUBCASE("since it was asked") {
    lock({near, far});
    know_far_leader(false);
    pass(1);
    REQUIRE(locked == Names{"near"});
    pass(150);
  }
  CHECK(locked.empty());
  pass(500);
  CHECK(locked.empty());
  know_far_leader(true);
  pass(10);
  CHECK(result.empty());
  CHECK(locked == Names{"near", "far"});
}

TEST_CASE_FIXTURE(Host, "a transaction that comes to a key without a leader starts again") {
  lock({near});
  pass(1);
  REQUIRE(result.empty());
  SUBCASE("at once") {
    know_far_leader(false);
    transaction->extend({far}, note_result());
    pass(1);
  }
  SUBCASE("or when it learns of that") {
    transaction->extend({far}, note_result());
    know_far_leader(false);
    pass(150);
  }
  REQUIRE(result == Transaction::kStartAgain);
  lock({near});
  pass(1);
  CHECK(locked.empty());
}

}  // namespace
}  // namespace dyno::leaderless_keys_test
