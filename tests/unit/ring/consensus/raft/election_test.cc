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

  bool grants(NodeIndex from, const RequestVote& request) {
    return election.handle_request_vote(now, from, request).is_granted;
  }
  static RequestVote request_of(uint64_t term) { return {.term = term, .last = 2, .last_term = 4}; }
  // Lets time pass until it asks the others.
  RequestVote next_request(bool is_ready = true) {
    for (int i = 0; i < 10; ++i) {
      if (const std::optional<RequestVote> request = election.take_vote_request()) return *request;
      pass(std::max<int64_t>(election.next_timeout() - now.mono_us, 0));
      election.handle_timeout(now, is_ready);
    }
    FAIL("it asks nobody");
    return {};
  }
  void grant(NodeIndex from, const RequestVote& request, bool has_forgotten = false) {
    election.handle_vote(now, from,
                         {request.term, request.is_pre_vote, kTerm, true, has_forgotten});
  }

  Election election;
};

TEST_CASE_FIXTURE(Voter, "it votes once in a term, and only for a log that is as good as its own") {
  CHECK(!grants(1, {.term = 6, .last = 1, .last_term = 4}));
  CHECK(!grants(1, {.term = 6, .last = 9, .last_term = 3}));
  CHECK(grants(1, {.term = 6, .last = 1, .last_term = 5}));
  CHECK(!grants(2, request_of(6)));
  CHECK(grants(1, request_of(6)));
  CHECK(grants(2, request_of(7)));
  CHECK(!grants(2, request_of(6)));
  CHECK(election.kept() == Election::Kept{7, 2, false});
}

TEST_CASE_FIXTURE(Voter, "a pre-vote changes nothing") {
  const Election::Kept before = election.kept();
  CHECK(grants(1, {.term = 6, .is_pre_vote = true, .last = 2, .last_term = 4}));
  CHECK(!grants(1, {.term = kTerm, .is_pre_vote = true, .last = 2, .last_term = 4}));
  CHECK(next_request().is_pre_vote);
  CHECK(election.kept() == before);
}

TEST_CASE_FIXTURE(Voter,
                  "it keeps its promise to a leader, unless that one has returned its lease" *
                      Finds{PlantedFault::kVotesDespiteLease}) {
  election.follow(now, 1);
  pass(Election::kPromiseUs - 1);
  RequestVote request = request_of(6);
  CHECK(!grants(2, request));
  request.returned_term = kTerm - 1;
  CHECK(!grants(2, request));
  CHECK((election.term() == kTerm && election.next_timeout() > now.mono_us));
  SUBCASE("it has") {
    request.returned_term = kTerm;
  }
  SUBCASE("the time is up") {
    pass(1);
  }
  CHECK(grants(2, request));
}

TEST_CASE_FIXTURE(Voter, "it leads after a pre-vote and a vote, until it sees a later term") {
  const RequestVote pre_vote = next_request();
  grant(1, pre_vote);
  const RequestVote request = next_request();
  CHECK((!request.is_pre_vote && std::cmp_equal(request.term, now.unix_ms)));
  grant(2, pre_vote);
  grant(2, request_of(request.term - 1));
  election.handle_vote(now, 2, {.request_term = request.term, .term = request.term});
  CHECK(election.part() == kCandidate);
  grant(1, request);
  CHECK(election.leads());
  CHECK(!grants(2, request_of(request.term + 1)));
  CHECK(election.leads());
  election.observe(now, request.term + 1);
  CHECK(election.part() == kFollower);
}

TEST_CASE("a member that has forgotten counts only if all agree who are waited for") {
  for (const bool is_self : {false, true}) {
    for (const bool is_excused : {false, true}) {
      Voter voter(is_self);
      voter.links.peers[2].is_given_up = is_excused;
      for (const Election::Part next : {kCandidate, kLeader}) {
        const RequestVote request = voter.next_request();
        voter.grant(1, request, !is_self);
        CHECK((voter.election.part() == next) == is_excused);
        voter.grant(2, request, /*has_forgotten=*/true);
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
    (void)voter.next_request(is_ready);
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
  CHECK(grants(2, request_of(6)));
}

TEST_CASE_FIXTURE(Voter, "a transferee stands at once, but not by the order of a former leader") {
  election.follow(now, 1);
  election.handle_timeout_now(now, {kTerm - 1});
  CHECK(election.part() == kFollower);
  election.handle_timeout_now(now, {kTerm});
  const RequestVote request = election.take_vote_request().value_or(RequestVote{});
  CHECK((!request.is_pre_vote && request.returned_term == kTerm));
}

}  // namespace
}  // namespace dyno::election_test
