// SPDX-License-Identifier: Apache-2.0
//
// For whom a member votes, when it stands, and which votes make it the leader.
#include "ring/consensus/raft/election.h"

#include <doctest/doctest.h>

#include "tests/support/finds.h"
#include "tests/support/log_parts.h"

namespace dyno::election_test {
namespace {

using enum Election::Part;

constexpr uint64_t kTerm = 5;

struct Voter : LogParts {
  explicit Voter(bool has_forgotten = false)
      : election(group, links, log, {.term = kTerm, .has_forgotten = has_forgotten}, 0) {
    append_entries(log, {4, 4});
  }

  bool grants(NodeIndex from, const Ballot& ballot) {
    return election.handle_ballot(now, from, ballot).is_granted;
  }
  static Ballot ballot_of(uint64_t term) { return {.term = term, .last = 2, .last_term = 4}; }
  // Lets time pass until it asks the others.
  Ballot next_ballot(bool is_ready = true) {
    for (int i = 0; i < 10; ++i) {
      if (const std::optional<Ballot> ballot = election.take_ballot()) return *ballot;
      pass(std::max<int64_t>(election.next_timeout() - now.mono_us, 0));
      election.handle_timeout(now, is_ready);
    }
    FAIL("it asks nobody");
    return {};
  }
  void grant(NodeIndex from, const Ballot& ballot, bool has_forgotten = false) {
    election.handle_vote(now, from, {ballot.term, ballot.is_trial, kTerm, true, has_forgotten});
  }

  Election election;
};

TEST_CASE_FIXTURE(Voter, "it votes once in a term, and only for a log that is as good as its own") {
  CHECK(!grants(1, {.term = 6, .last = 1, .last_term = 4}));
  CHECK(!grants(1, {.term = 6, .last = 9, .last_term = 3}));
  CHECK(grants(1, {.term = 6, .last = 1, .last_term = 5}));
  CHECK(!grants(2, ballot_of(6)));
  CHECK(grants(1, ballot_of(6)));
  CHECK(grants(2, ballot_of(7)));
  CHECK(!grants(2, ballot_of(6)));
  CHECK(election.kept() == Election::Kept{7, 2, false});
}

TEST_CASE_FIXTURE(Voter, "a pre-vote changes nothing") {
  const Election::Kept before = election.kept();
  CHECK(grants(1, {.term = 6, .is_trial = true, .last = 2, .last_term = 4}));
  CHECK(!grants(1, {.term = kTerm, .is_trial = true, .last = 2, .last_term = 4}));
  CHECK(next_ballot().is_trial);
  CHECK(election.kept() == before);
}

TEST_CASE_FIXTURE(Voter,
                  "it keeps its promise to a leader, unless that one has returned its lease" *
                      Finds{PlantedFault::kVotesDespiteLease}) {
  election.follow(now, 1);
  pass(Election::kPromiseUs - 1);
  Ballot ballot = ballot_of(6);
  CHECK(!grants(2, ballot));
  ballot.returned_term = kTerm - 1;
  CHECK(!grants(2, ballot));
  CHECK((election.term() == kTerm && election.next_timeout() > now.mono_us));
  SUBCASE("it has") {
    ballot.returned_term = kTerm;
  }
  SUBCASE("the time is up") {
    pass(1);
  }
  CHECK(grants(2, ballot));
}

TEST_CASE_FIXTURE(Voter, "it leads after a pre-vote and a vote, until it sees a later term") {
  const Ballot trial = next_ballot();
  grant(1, trial);
  const Ballot ballot = next_ballot();
  CHECK((!ballot.is_trial && std::cmp_equal(ballot.term, now.unix_ms)));
  grant(2, trial);
  grant(2, ballot_of(ballot.term - 1));
  election.handle_vote(now, 2, {.ballot_term = ballot.term, .term = ballot.term});
  CHECK(election.part() == kCandidate);
  grant(1, ballot);
  CHECK(election.leads());
  CHECK(!grants(2, ballot_of(ballot.term + 1)));
  CHECK(election.leads());
  election.observe(now, ballot.term + 1);
  CHECK(election.part() == kFollower);
}

TEST_CASE("a member that has forgotten counts only if all agree who are waited for") {
  for (const bool is_self : {false, true}) {
    for (const bool is_excused : {false, true}) {
      Voter voter(is_self);
      voter.links.peers[2].is_given_up = is_excused;
      for (const Election::Part next : {kCandidate, kLeader}) {
        const Ballot ballot = voter.next_ballot();
        voter.grant(1, ballot, !is_self);
        CHECK((voter.election.part() == next) == is_excused);
        voter.grant(2, ballot, /*has_forgotten=*/true);
        CHECK(voter.election.part() == next);
      }
      CHECK(!voter.election.kept().has_forgotten);
    }
  }
}

TEST_CASE("it acknowledges nothing until both others have told their terms") {
  Voter voter(/*has_forgotten=*/true);
  voter.election.handle_status(voter.now, 1, {.term = 6});
  CHECK(!voter.election.may_acknowledge());
  voter.election.handle_status(voter.now, 2, {.term = 9});
  CHECK((voter.election.may_acknowledge() && voter.election.term() == 9));
}

TEST_CASE("members stand in the order of their ranks, and those that could serve go first") {
  const auto delay_us = [](uint16_t rank, bool is_ready) {
    Voter voter;
    voter.links.peers[0].rank = rank;
    const int64_t since_us = voter.now.mono_us;
    (void)voter.next_ballot(is_ready);
    return voter.now.mono_us - since_us;
  };
  CHECK(delay_us(1, true) == 0);
  CHECK(delay_us(1, true) < delay_us(3, true));
  CHECK(delay_us(3, true) < delay_us(1, false));
}

TEST_CASE_FIXTURE(Voter, "it does not stand while its leader is busy, but promises nothing more") {
  election.follow(now, 1);
  pass(Election::kPromiseUs);
  election.note_busy(now, 2);
  CHECK(election.next_timeout() == now.mono_us);
  for (const NodeIndex busy : {NodeIndex{1}, links.self}) {
    election.note_busy(now, busy);
    CHECK(election.next_timeout() == now.mono_us + Election::kPromiseUs);
    pass(Election::kPromiseUs);
  }
  CHECK(grants(2, ballot_of(6)));
}

TEST_CASE_FIXTURE(Voter, "an heir stands at once, but not by the order of a former leader") {
  election.follow(now, 1);
  election.handle_take_over(now, {kTerm - 1});
  CHECK(election.part() == kFollower);
  election.handle_take_over(now, {kTerm});
  const Ballot ballot = election.take_ballot().value_or(Ballot{});
  CHECK((!ballot.is_trial && ballot.returned_term == kTerm));
}

}  // namespace
}  // namespace dyno::election_test
