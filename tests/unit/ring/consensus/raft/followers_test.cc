// SPDX-License-Identifier: Apache-2.0
//
// Both ends of the replication: how a follower's log becomes that of its leader, and what the
// leader learns from the answers.
#include "ring/consensus/raft/followers.h"

#include <doctest/doctest.h>

#include "ring/consensus/raft/election.h"
#include "ring/consensus/raft/log_receiver.h"
#include "tests/support/log_parts.h"

namespace dyno::followers_test {
namespace {

constexpr uint64_t kTerm = 9;

// Node 1 is a LogReceiver, and node 2 is silent.
struct Pair : LogParts {
  // Returns how many messages node 1 has got.
  size_t deliver() {
    followers->send(now, leader_commit, {});
    const std::vector<Message> messages = take(outbox.to_nodes[1]);
    for (const Message& message : messages) {
      LogReceiver::Changes changes = receiver.receive(message.as<Append>(), applied, &commit);
      removed += changes.removed.size();
      if (changes.reset_at) {
        reset_at = changes.reset_at;
        applied = std::max(copy.base(), std::min(applied, *reset_at));
      }
      has_all |= changes.has_all;
    }
    return messages.size();
  }
  void answer() {
    const std::optional<Appended> said =
        receiver.take_answer(std::min(synced, copy.last()), applied);
    if (said) followers->handle_appended(now, 1, *said);
  }
  void exchange() {
    for (int i = 0; i < 10; ++i) {
      (void)deliver();
      answer();
      pass(5 * kMicrosPerMs);
    }
  }
  // The leader is elected with entries of these terms.
  void lead(const std::vector<uint64_t>& terms) {
    append_entries(log, terms);
    followers = std::make_unique<Followers>(now, group, links, log, kTerm);
    append_entry(log, kTerm);
  }
  [[nodiscard]] bool are_equal() const {
    return copy.last() == log.last() && copy.history() == log.history();
  }

  std::unique_ptr<Followers> followers;
  uint64_t leader_commit = 0;
  RaftLog copy;
  LogReceiver receiver{copy};
  uint64_t commit = 0;
  uint64_t applied = 0;
  uint64_t synced = UINT64_MAX;
  size_t removed = 0;
  std::optional<uint64_t> reset_at;
  bool has_all = false;
};

TEST_CASE_FIXTURE(Pair, "a busy follower counts as heard, and extends no lease") {
  lead({});
  exchange();
  const int64_t lease_us = followers->lease_us();
  pass(2000 * kMicrosPerMs);
  followers->note_busy(now, 1);
  CHECK(followers->heard_us() == now.mono_us);
  CHECK(followers->lease_us() == lease_us);
}

TEST_CASE("any log becomes the leader's, and loses only what differs") {
  // Figure 7 of the paper on Raft, and a log without entries.
  const std::vector<std::pair<std::vector<uint64_t>, size_t>> logs = {
      {{1, 1, 1, 4, 4, 5, 5, 6, 6}, 0},
      {{1, 1, 1, 4}, 0},
      {{1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 6}, 1},
      {{1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 7, 7}, 2},
      {{1, 1, 1, 4, 4, 4, 4}, 2},
      {{1, 1, 1, 2, 2, 2, 3, 3, 3, 3, 3}, 8},
      {{}, 0}};
  for (const auto& each : logs) {
    Pair pair;
    append_entries(pair.copy, each.first);
    pair.lead({1, 1, 1, 4, 4, 5, 5, 6, 6, 6});
    pair.exchange();
    CHECK((pair.are_equal() && pair.has_all && !pair.reset_at));
    CHECK(pair.removed == each.second);
    CHECK(pair.followers->stored_by_majority(11) == 11);
  }
}

TEST_CASE_FIXTURE(Pair, "a follower commits nothing that is not known to be the leader's") {
  append_entries(copy, {1, 2, 2});
  lead({1, 3, 3});
  leader_commit = 3;
  (void)deliver();
  CHECK((commit == 0 && !has_all));
  exchange();
  CHECK((commit == 3 && copy.term_at(3) == 3));
}

TEST_CASE_FIXTURE(Pair, "an entry counts for a member when its disk has it") {
  synced = 0;
  lead({});
  exchange();
  CHECK((are_equal() && followers->stored_by_majority(1) == 0));
  synced = 1;
  answer();
  CHECK((followers->stored_by_majority(1) == 1 && followers->stored_by_majority(0) == 0));
  followers->link_up(1);
  CHECK(followers->stored_by_majority(1) == 0);
}

TEST_CASE_FIXTURE(Pair, "the lease counts from the sending of what was answered") {
  static_assert(Followers::kLeaseUs < Election::kPromiseUs);
  lead({});
  const int64_t sent_us = now.mono_us;
  (void)deliver();
  CHECK(followers->lease_us() < sent_us);
  pass(Followers::kHeartbeatUs - 1);
  answer();
  CHECK(followers->lease_us() == sent_us + Followers::kLeaseUs);
  CHECK(followers->heard_us() == now.mono_us);
  CHECK(deliver() == 0);
  pass(1);
  CHECK(deliver() == 1);
}

TEST_CASE_FIXTURE(Pair, "an answer to a message that was never sent changes nothing") {
  lead({});
  followers->handle_appended(now, 1, {kTerm, now.mono_us, 99, true, 1});
  CHECK((followers->stored_by_majority(1) == 0 && followers->lease_us() < now.mono_us));
}

TEST_CASE_FIXTURE(Pair, "a large entry goes in pieces, of which only some are on their way") {
  lead({});
  exchange();
  const SharedEntry large = append_entry(log, kTerm, std::string(size_t{5} << 20, 'x') + "end");
  CHECK(deliver() > 1);
  CHECK((deliver() == 0 && copy.last() == 1));
  SUBCASE("they are answered") {}
  SUBCASE("the link breaks") {
    followers->link_up(1);
  }
  exchange();
  REQUIRE(are_equal());
  CHECK((copy.at(2)->frames == large->frames));
}

TEST_CASE_FIXTURE(Pair,
                  "a follower that lacks trimmed entries merges its own, and skips the rest") {
  append_entries(copy, {1, 1});
  lead({1, 1, 1, 1});
  log.trim(4);
  exchange();
  CHECK((commit == 2 && copy.last() == 2 && !reset_at));
  applied = 2;
  exchange();
  CHECK((are_equal() && copy.base() == 4 && reset_at == 2));
}

TEST_CASE_FIXTURE(Pair,
                  "committed entries that a majority has lost are given up, and that is told") {
  append_entries(copy, {1, 1, 1});
  copy.trim(2);
  commit = applied = 3;
  lead({1});
  exchange();
  CHECK((are_equal() && reset_at == 1 && commit == 1));
}

TEST_CASE("pieces that no leader sends are refused") {
  for (const EntryPiece& piece :
       {EntryPiece{.term = 0}, {.term = 1}, {.term = kTerm + 1}, {.term = kTerm, .offset = 1}}) {
    Pair pair;
    append_entry(pair.copy, 2);
    (void)pair.receiver.receive({.term = kTerm, .before = 1, .before_term = 2, .pieces = {piece}},
                                0, &pair.commit);
    CHECK(pair.copy.last() == 1);
    CHECK(!pair.receiver.take_answer(1, 0).value_or(Appended{.is_accepted = true}).is_accepted);
  }
}

}  // namespace
}  // namespace dyno::followers_test
