// SPDX-License-Identifier: Apache-2.0
//
// How commands write a leader's entries, and when their replies may be given.
#include "ring/consensus/proposals/leader_state.h"

#include <doctest/doctest.h>

#include "ring/consensus/proposals/entry_writer.h"
#include "ring/consensus/proposals/shared_logs.h"

namespace dyno::leader_state_test {
namespace {

using enum CommitWait::Outcome;

// Of two slots of one group, and of another group.
constexpr Token kKey = 1;
constexpr Token kNeighbour = Token{1} << 20;
constexpr Token kOther = Token{1} << 31;
constexpr Token kNotLed = kOther + 1;
constexpr int64_t kLeaseUs = 1000;

struct Leading {
  Leading() { leader_state->extend_lease(kLeaseUs); }

  [[nodiscard]] CommitWait commit_wait() const {
    CommitWait made;
    made.begin(leader_states);
    return made;
  }
  CommitWait write(const std::vector<Token>& tokens, Stamp stamp = 100,
                   const std::string& frame = "x") {
    CommitWait made = commit_wait();
    writer.use(&made);
    for (const Token token : tokens) CHECK(writer.add(token, stamp, frame) == (token != kNotLed));
    int stored = 0;
    writer.commit([&] { ++stored; });
    CHECK(stored == 1);
    writer.use(nullptr);
    return made;
  }
  [[nodiscard]] CommitWait read(const std::vector<Token>& tokens, int64_t now_us = 0) const {
    CommitWait made = commit_wait();
    made.note_read(tokens, now_us);
    return made;
  }
  static void undo(LeaderState& of) {
    (void)of.take_entries();
    CHECK((of.note_undone() && !of.note_undone()));
  }

  SharedLogs logs{1, /*is_durable=*/false};
  const SharedLeaderState leader_state =
      LeaderState::begin({.id = 1, .ranges = {{0, kOther - 1}}}, 7, 10, logs);
  const SharedLeaderState other =
      LeaderState::begin({.id = 2, .ranges = {{kOther, kOther}}}, 8, 1, logs);
  const SharedLeaderStates leader_states =
      std::make_shared<const LeaderStates>(LeaderStates{{leader_state, other}});
  EntryWriter writer;
};

TEST_CASE_FIXTURE(Leading, "commands share an entry until it is taken or full, and none is split") {
  write({kKey}, 200, "a");
  write({kKey, kNeighbour}, 100, "b");
  const std::vector<SharedEntry> first = leader_state->take_entries();
  REQUIRE(first.size() == 1);
  CHECK((first[0]->term == 7 && first[0]->index == 10 && first[0]->is_own));
  CHECK((first[0]->frames == "abb" && first[0]->stamp == 100));
  write({kKey, kKey}, 300, std::string(100'000, 'c'));
  write({kKey}, 400, "d");
  const std::vector<SharedEntry> next = leader_state->take_entries();
  REQUIRE(next.size() == 2);
  CHECK((next[0]->frames.size() == 200'000 && next[1]->frames == "d" && next[1]->index == 12));
}

TEST_CASE_FIXTURE(Leading, "a write, and all that have seen it, wait for its commit") {
  const std::vector<CommitWait> commit_waits{write({kKey}), read({kKey}), read({})};
  CHECK(read({kNeighbour}).empty());
  CommitWait::Outcome of_write = kConfirmed;
  CommitWait::Outcome of_reads = kConfirmed;
  SUBCASE("it is outstanding") {
    of_write = of_reads = kPending;
    leader_state->step_down(0);
  }
  SUBCASE("it comes") {
    leader_state->commit(10);
    other->extend_lease(kLeaseUs);
    CHECK(read({kKey}).empty());
  }
  SUBCASE("it never will, but the keys still have the write") {
    of_write = kPending;
    of_reads = kVoid;
    leader_state->lose_from(10, /*is_doubtful=*/false);
  }
  SUBCASE("it never will, and the write is undone") {
    of_write = of_reads = kVoid;
    leader_state->lose_from(10, /*is_doubtful=*/false);
    undo(*leader_state);
  }
  SUBCASE("this node will never know") {
    of_write = kUnknown;
    of_reads = kVoid;
    leader_state->lose_from(10, /*is_doubtful=*/true);
  }
  CHECK(commit_waits[0].outcome() == of_write);
  CHECK((commit_waits[1].outcome() == of_reads && commit_waits[2].outcome() == of_reads));
}

TEST_CASE_FIXTURE(Leading, "a read without a lease waits for one that covers it") {
  CHECK(read({kKey}, kLeaseUs - 1).empty());
  const CommitWait covered = read({kKey}, kLeaseUs);
  const CommitWait late = read({kKey}, 2 * kLeaseUs);
  CHECK(covered.outcome() == kPending);
  leader_state->extend_lease(2 * kLeaseUs);
  CHECK((covered.outcome() == kConfirmed && late.outcome() == kPending));
  leader_state->step_down(3 * kLeaseUs);
  CHECK((covered.outcome() == kConfirmed && late.outcome() == kVoid));
}

TEST_CASE_FIXTURE(Leading, "a leader that steps down returns the rest of its lease") {
  leader_state->step_down(10);
  CHECK(read({kKey}, 10).outcome() == kVoid);
}

TEST_CASE_FIXTURE(Leading, "the commit of a write stands for a lease") {
  CommitWait made = write({kKey});
  made.note_read(std::vector{kKey}, 2 * kLeaseUs);
  leader_state->commit(10);
  CHECK(made.outcome() == kConfirmed);
}

TEST_CASE_FIXTURE(Leading, "what is written after the end of a term is lost at once") {
  const CommitWait before = write({kKey});
  CHECK(leader_state->end().size() == 1);
  const CommitWait late = write({kNeighbour});
  CHECK((leader_state->is_lost(11) && !leader_state->note_undone() && late.outcome() == kPending));
  undo(*leader_state);
  CHECK(late.outcome() == kVoid);
  CHECK((before.outcome() == kPending && !leader_state->is_decided()));
  leader_state->commit(10);
  CHECK((before.outcome() == kConfirmed && leader_state->is_decided()));
}

TEST_CASE_FIXTURE(Leading, "commands of which a part may last have an unknown outcome") {
  CommitWait made;
  SUBCASE("in another group") {
    made = write({kKey, kOther});
    other->commit(1);
    CHECK(made.outcome() == kPending);
  }
  SUBCASE("in no log") {
    made = write({kKey, kNotLed});
  }
  SUBCASE("in an earlier entry") {
    made = write({kKey});
    leader_state->close_entry();
    made.add(write({kKey}));
    leader_state->commit(10);
  }
  leader_state->lose_from(leader_state->last(), /*is_doubtful=*/false);
  CHECK(made.outcome() == kUnknown);
}

TEST_CASE_FIXTURE(Leading, "a flush marks all slots of its logs, and is void if they lose it") {
  CommitWait made = commit_wait();
  writer.use(&made);
  writer.add_flush(*leader_state, 100, "flush");
  writer.add_flush(*other, 100, "flush");
  writer.commit([] {});
  CHECK((leader_state->mark_of(kNeighbour) == 10 && other->mark_of(kOther) == 1));
  leader_state->lose_from(10, /*is_doubtful=*/false);
  CHECK(made.outcome() == kUnknown);
  other->lose_from(1, /*is_doubtful=*/false);
  undo(*leader_state);
  CHECK(made.outcome() == kPending);
  undo(*other);
  CHECK(made.outcome() == kVoid);
}

TEST_CASE_FIXTURE(Leading, "a pop that was served waits for the last write of its slot") {
  write({kKey});
  leader_state->commit(10);
  leader_state->close_entry();
  write({kKey});
  CommitWait served = commit_wait();
  served.note_served(std::vector{kKey});
  CHECK(served.outcome() == kPending);
  leader_state->lose_from(11, /*is_doubtful=*/false);
  CHECK(served.outcome() == kUnknown);
}

TEST_CASE_FIXTURE(Leading, "without a commit wait, frames are for the streams") {
  CHECK((!writer.add(kKey, 100, "x") && writer.empty()));
}

}  // namespace
}  // namespace dyno::leader_state_test
