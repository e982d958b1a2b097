// SPDX-License-Identifier: Apache-2.0
//
// What a durable member commits, undoes and says, as the test plays the others.
#include "ring/consensus/group_member.h"

#include <doctest/doctest.h>

#include "ring/core/planted_fault.h"
#include "tests/support/finds.h"
#include "tests/support/log_parts.h"
#include "tests/support/model_raft_disk.h"
#include "tests/support/small_ring.h"

namespace dyno::group_member_test {
namespace {

constexpr LinkId kLink = 7;

// As the leader of term 2 it has written a key, and has restarted before anybody else had that.
struct Restarted : LogParts {
  Restarted() {
    append_entry(log, 1);
    append_entry(log, 2, "a=1@256;", /*is_own=*/true);
    (void)store.apply_state(log.at(2)->frames);
    KeptLog kept{{.election = {2, 0, false},
                  .survival = disk.mark,
                  .applied = 1,
                  .last = 2,
                  .history = log.history(),
                  .is_caught_up = true,
                  .has_lost = false},
                 {log.at(2)}};
    member = std::make_unique<GroupMember>(now, group, context, &kept, /*is_new=*/false);
    advance();
  }

  void advance() {
    member->advance(now, {.is_filled = true, .is_idle = true}, &committed);
    SharedLogs::Summary summary;
    member->summarize(&summary);
    shared.publish(std::move(summary));
  }
  // Of those for node 1.
  Message take_last(MessageKind kind) {
    std::vector<Message> messages = take(outbox.to_nodes[1]);
    std::erase_if(messages, [kind](const Message& each) { return each.kind != kind; });
    REQUIRE(!messages.empty());
    return messages.back();
  }
  void grant() {
    const auto request = take_last(MessageKind::kRequestVote).as<RequestVote>();
    member->handle_vote(now, 1, {request.term, request.is_pre_vote, 2, true, false});
    advance();
  }
  // Node 1 answers the last message.
  void acknowledge(uint64_t stored, bool is_caught_up = true, uint16_t rank = LogLinks::kNoRank) {
    pass(Followers::kHeartbeatUs);
    advance();
    const Message last = take_last(MessageKind::kAppend);
    const auto append = last.as<Append>();
    member->handle_appended(
        now, 1,
        {append.term, append.sent_us, append.serial, true, stored, {}, stored, is_caught_up, rank});
    advance();
  }
  void win() {
    pass(Election::kPromiseUs);
    advance();
    grant();
    grant();
  }
  [[nodiscard]] CommitWait::Outcome outcome_of_export() const {
    return shared.commit_wait_for(group.ranges).outcome();
  }

  RegisterStore store{1};
  AntiEntropy repair{topology, 0, {}, store, store, outbox};
  SharedLogs shared{1, /*is_durable=*/false};
  ModelRaftDisk disk;
  const MemberContext context{links, store, store, repair, shared, &disk, 100, 1 << 20};
  std::unique_ptr<GroupMember> member;
  std::vector<SharedEntry> committed;
};

// Figure 8 of the paper on Raft: a member with an entry of term 3 could still replace it.
TEST_CASE_FIXTURE(Restarted,
                  "an entry of an earlier term is committed only with one of the leader's") {
  win();
  acknowledge(2);
  CHECK((committed.empty() && member->serving() == nullptr));
  CHECK(outcome_of_export() == CommitWait::Outcome::kPending);
  CHECK(shared.limit_watermark(1, 1000) == 0);
  acknowledge(3);
  CHECK((committed.size() == 1 && member->serving() != nullptr));
  CHECK(outcome_of_export() == CommitWait::Outcome::kConfirmed);
}

TEST_CASE_FIXTURE(Restarted,
                  "the keys of an entry that another leader replaces stay, and are not passed on") {
  member->handle_append(
      now, kLink, 1,
      {.term = 3, .before = 1, .before_term = 1, .commit = 2, .pieces = {{.term = 3}}});
  advance();
  CHECK((store.registers.size() == 1 && committed.empty() && member->undone() == 0));
  const auto answer = take_one(outbox.to_links[kLink], MessageKind::kAppended).as<Appended>();
  CHECK((answer.is_accepted && answer.stored == 2 && !answer.is_caught_up));
  CHECK((!member->status().is_caught_up && !member->status().has_lost));
  CHECK(outcome_of_export() == CommitWait::Outcome::kVoid);
}

TEST_CASE_FIXTURE(Restarted, "the log of a dirty member does not grow while it gets no copy") {
  const std::string frames = "b=" + std::string(100'000, 'x') + "@512;";
  for (uint64_t index = 2; index < 50; ++index) {
    member->handle_append(now, kLink, 1,
                          {.term = 3,
                           .before = index - 1,
                           .before_term = index == 2 ? 1U : 3U,
                           .commit = index,
                           .settled = {0, index, index},
                           .pieces = {{.term = 3, .stamp = 512, .frames = frames}}});
    advance();
  }
  CHECK((!member->dirty().empty() && member->status().applied == 49));
  CHECK(
      (member->bytes() > context.kept_bytes_max / 2 && member->bytes() <= context.kept_bytes_max));
}

TEST_CASE_FIXTURE(Restarted, "a restart does not undo a transaction that was undone before") {
  std::string records;
  TransactionRecord{.kind = TransactionRecord::Kind::kWrote, .stamp = 256, .frames = "a=1@256;"}
      .append_to(&records);
  const auto is_caught_up_after = [&](uint64_t cleaned_term) {
    KeptLog kept{{.election = {2, 0, false},
                  .survival = disk.mark,
                  .applied = 2,
                  .last = 2,
                  .history = log.history(),
                  .is_caught_up = true,
                  .has_lost = false,
                  .cleaned_term = cleaned_term},
                 {std::make_shared<LogEntry>(
                     LogEntry{.term = 2, .index = 2, .is_own = true, .records = records})}};
    return GroupMember(now, group, context, &kept, /*is_new=*/false).status().is_caught_up;
  };
  CHECK((!is_caught_up_after(1) && is_caught_up_after(2)));
}

TEST_CASE_FIXTURE(Restarted,
                  "a former leader is a witness only once its disk says that it is clean") {
  disk.synced = disk.end();
  member->handle_append(
      now, kLink, 1,
      {.term = 3, .before = 2, .before_term = 2, .commit = 3, .pieces = {{.term = 3}}});
  for (int turns = 0; turns < 3; ++turns) advance();
  for (const Message& each : take(outbox.to_links[kLink])) CHECK(!each.as<Appended>().is_caught_up);
  disk.synced = disk.end();
  advance();
  CHECK(take(outbox.to_links[kLink]).back().as<Appended>().is_caught_up);
  CHECK(read_logs(disk.stored()).at(group.id).state.cleaned_term == 2);
}

// It has served, and node 1 replaces its last entry. No other member is caught up.
struct LastCopy : Restarted {
  LastCopy() {
    win();
    acknowledge(3);
    const SharedLeaderState leader_state = member->serving();
    const std::vector tokens{token_of("a", 0)};
    commit_wait.begin(std::make_shared<LeaderStates>(LeaderStates{{leader_state}}));
    commit_wait.note_written(
        *leader_state, leader_state->write({tokens, 512, "a=2@512;", 0, kRequestId, "+OK"}, [] {}));
    append = {.term = leader_state->term() + 1,
              .before = 3,
              .before_term = leader_state->term(),
              .commit = 4};
    append.last = 4;
    append.pieces.emplace_back(EntryPiece{append.term}).is_last = true;
  }

  void depose() {
    for (const SharedLeaderState& leader_state : shared.take_written())
      member->collect(leader_state);
    member->handle_append(now, kLink, 1, append);
    advance();
    for (int round = 0; round < 2; ++round) {
      CHECK(commit_wait.outcome() == CommitWait::Outcome::kPending);
      pass(Followers::kHeartbeatUs);
      advance();
      const LogStatus lacking{.round = take(outbox.to_nodes[1]).back().as<LogQuestion>().round};
      for (const NodeIndex node : {1, 2}) member->handle_status(now, node, group.id, lacking);
      advance();
    }
  }

  static constexpr uint64_t kRequestId = 77;
  CommitWait commit_wait;
  Append append;
};

TEST_CASE_FIXTURE(LastCopy, "a lost write is never called void if its keys are kept") {
  append.pieces.front().frames = "b=1@768;";
  depose();
  CHECK(store.registers["a"].value == "2");
  CHECK(commit_wait.outcome() == CommitWait::Outcome::kUnknown);
  CHECK(member->status().undo.doubted == 5);
}

TEST_CASE_FIXTURE(LastCopy, "the last copy of a key goes through the log, with its write's reply" *
                                Finds{PlantedFault::kKeepsLastCopies}) {
  depose();
  CHECK(shared.limit_watermark(1, 1000) < 512);
  member->handle_append(now, kLink, 1, append);
  advance();
  REQUIRE(take(outbox.to_links[kLink]).back().as<Appended>().rank == LogLinks::kMustLead);
  member->handle_timeout_now(now, {append.term});
  outbox.to_nodes.clear();
  advance();
  grant();
  acknowledge(5, /*is_caught_up=*/false);
  advance();
  CHECK((member->status().is_caught_up && commit_wait.outcome() == CommitWait::Outcome::kUnknown));
  acknowledge(5);
  CHECK(member->serving() == nullptr);
  CHECK(outcome_of_export() == CommitWait::Outcome::kPending);
  acknowledge(6);
  REQUIRE(member->serving() != nullptr);
  CHECK(committed.back()->frames == "a=2@512;");
  CHECK(member->serving()->reply_table().find(kRequestId, 3).reply == "+OK");
}

TEST_CASE_FIXTURE(Restarted,
                  "a leader that is not caught up hands over to the member with the suffix") {
  win();
  member->lose_keys();
  acknowledge(3, /*is_caught_up=*/false, LogLinks::kMustLead);
  CHECK(take_last(MessageKind::kTimeoutNow).as<TimeoutNow>().term != 0);
}

TEST_CASE_FIXTURE(Restarted, "no transaction is called absent while a suffix may yet decide it") {
  win();
  const auto is_answered = [&](bool has_witness) {
    acknowledge(3, has_witness);
    member->handle_question(1, {.asker = 9, .transactions = {{.id = {}, .term = 2}}});
    advance();
    return !member->take_messages().answers.empty();
  };
  CHECK(!is_answered(false));
  CHECK(is_answered(true));
}

TEST_CASE_FIXTURE(Restarted, "a leader serves only beside a caught-up follower") {
  win();
  acknowledge(3, /*is_caught_up=*/false);
  CHECK((committed.size() == 1 && member->serving() == nullptr));
  SUBCASE("until that denies it") {
    acknowledge(3);
    CHECK(member->serving() != nullptr);
    acknowledge(3, /*is_caught_up=*/false);
    CHECK(member->serving() == nullptr);
  }
  SUBCASE("unless that mistake is planted") {
    plant(PlantedFault::kServesAlone);
    advance();
    plant(PlantedFault::kNone);
    CHECK(member->serving() != nullptr);
  }
}

TEST_CASE_FIXTURE(
    Restarted,
    "it votes when the promise of its former process has ended, and the disk has the vote") {
  const RequestVote request{.term = 3, .last = 2, .last_term = 2};
  member->handle_request_vote(now, kLink, 1, request);
  CHECK(!take_one(outbox.to_links[kLink], MessageKind::kVote).as<Vote>().is_granted);
  pass(Election::kPromiseUs);
  disk.synced = disk.end();
  member->handle_request_vote(now, kLink, 1, request);
  advance();
  CHECK(outbox.to_links[kLink].empty());
  disk.synced = disk.end();
  advance();
  CHECK(take_one(outbox.to_links[kLink], MessageKind::kVote).as<Vote>().is_granted);
}

TEST_CASE_FIXTURE(Restarted, "a leader of an earlier term is told of the later one") {
  member->handle_append(now, kLink, 1, {.term = 1, .before = 1, .before_term = 1});
  const auto answer = take_one(outbox.to_links[kLink], MessageKind::kAppended).as<Appended>();
  CHECK((!answer.is_accepted && answer.term == 2));
}

TEST_CASE_FIXTURE(Restarted, "a leader that hears from no majority steps down") {
  win();
  acknowledge(3);
  const SharedLeaderState leader_state = member->serving();
  REQUIRE((leader_state != nullptr && leader_state->has_lease_at(now.mono_us)));
  pass(4 * Election::kPromiseUs);
  advance();
  CHECK((member->serving() == nullptr && !leader_state->is_leading()));
}

TEST_CASE_FIXTURE(Restarted, "keys do not expire past an entry that is not merged") {
  const int64_t written_ms = now.unix_ms - 1000;
  const EntryPiece piece{.term = 3, .stamp = first_stamp_of(written_ms), .frames = "b=1@512;"};
  Append append{.term = 3,
                .before = 2,
                .before_term = 2,
                .commit = 2,
                .last = 3,
                .unix_ms = now.unix_ms,
                .pieces = {piece}};
  member->handle_append(now, kLink, 1, append);
  advance();
  CHECK(member->expiry_limit_ms(now) < written_ms);
  append.commit = 3;
  member->handle_append(now, kLink, 1, append);
  advance();
  CHECK(member->expiry_limit_ms(now) > written_ms);
}

TEST_CASE_FIXTURE(Restarted, "what an undecided transaction has written is dirty after a restart" *
                                 Finds{PlantedFault::kRestartKeepsIntents}) {
  LogEntry entry{.term = 2, .index = 2, .is_own = true};
  TransactionRecord{TransactionRecord::Kind::kWrote, {1, 1}, 256, "b=1@256;"}.append_to(
      &entry.records);
  KeptLog kept{{.election = {2, 0, false},
                .survival = disk.mark,
                .applied = 2,
                .last = 2,
                .history = log.history(),
                .is_caught_up = true,
                .has_lost = false},
               {std::make_shared<LogEntry>(std::move(entry))}};
  CHECK_FALSE(GroupMember(now, group, context, &kept, /*is_new=*/false).status().is_caught_up);
}

}  // namespace
}  // namespace dyno::group_member_test
