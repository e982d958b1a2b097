// SPDX-License-Identifier: Apache-2.0
//
// Both ends of a read lease: which keys a follower may read, and how long the leader waits for it.
#include "ring/consensus/raft/read_lease.h"

#include <doctest/doctest.h>

#include "ring/consensus/raft/followers.h"
#include "ring/consensus/raft/lease_holder.h"
#include "ring/consensus/raft/log_receiver.h"
#include "tests/support/log_parts.h"
#include "tests/support/small_ring.h"

namespace dyno::read_lease_test {
namespace {

constexpr uint64_t kTerm = 9;
constexpr int64_t kMs = kMicrosPerMs;

// Node 1 has readers. Node 2 stores all at once.
struct Reader : LogParts {
  Reader() {
    append_entry(log, kTerm);
    followers.allow_reads(true);
    holder.lease()->note_reader();
    exchange();
    REQUIRE(covers("k"));
  }

  void lead() {
    commit = std::max(commit, followers.stored_by_readers(now, log.last()));
    followers.send(now, commit, {});
    for (const Message& message : take(outbox.to_nodes[2])) {
      const auto append = message.as<Append>();
      followers.handle_appended(now, 2, {kTerm, append.sent_us, append.serial, true, log.last()});
    }
  }
  void follow() {
    for (const Message& message : take(outbox.to_nodes[1])) {
      (void)receiver.receive(message.as<Append>(), applied, &known_commit);
      holder.handle_append(message.as<Append>(), known_commit);
    }
    open.read_through(known_commit);
    if (merges) applied = known_commit;
    holder.advance(now, {true, kTerm, applied, expired_ms});
    std::optional<Appended> answer = receiver.take_answer(copy.last(), applied);
    if (!answer) return;
    answer->is_caught_up = true;
    answer->reads_asked_us = holder.ask(now);
    followers.handle_appended(now, 1, *answer);
  }
  void exchange(int rounds = 30) {
    for (int i = 0; i < rounds; ++i) {
      lead();
      follow();
      pass(5 * kMs);
    }
  }
  void record(TransactionRecord record, std::string frames = "") {
    LogEntry entry{.term = kTerm, .index = log.last() + 1, .frames = std::move(frames)};
    record.append_to(&entry.records);
    log.append(std::make_shared<const LogEntry>(std::move(entry)));
    exchange();
  }
  [[nodiscard]] bool covers(std::string_view key) const {
    const Token token = token_of(key, 0);
    return holder.lease()->covers({&token, 1}, now.mono_us);
  }

  Followers followers{now, group, links, log, kTerm};
  uint64_t commit = 0;
  RaftLog copy;
  LogReceiver receiver{copy};
  OpenTransactions open{copy};
  RegisterStore store{1};
  LeaseHolder holder{copy, open, store};
  uint64_t known_commit = 0;
  uint64_t applied = 0;
  bool merges = true;
  int64_t expired_ms = 0;
};

TEST_CASE_FIXTURE(Reader, "a key is not read from its write's arrival to its merge") {
  append_entry(log, kTerm, "k=v@1;");
  lead();
  CHECK(commit < log.last());
  merges = false;
  exchange();
  CHECK(commit == log.last());
  CHECK(!covers("k"));
  CHECK(covers("other"));
  merges = true;
  exchange();
  CHECK(covers("k"));
}

TEST_CASE_FIXTURE(Reader, "nor while a transaction that has written it is undecided") {
  using Kind = TransactionRecord::Kind;
  record({Kind::kWrote, {1, 1}, 1, "k=v@1;"});
  record({Kind::kPrepared, {1, 1}});
  CHECK(applied == log.last());
  CHECK(!covers("k"));
  SUBCASE("also under a later lease") {
    holder.drop();
    exchange();
    CHECK(!covers("k"));
  }
  CHECK(covers("other"));
  record({Kind::kCommitted, {1, 1}}, "k=v@1;");
  CHECK(covers("k"));
}

TEST_CASE_FIXTURE(Reader, "a silent holder delays a commit until after its lease") {
  append_entry(log, kTerm, "k=v@1;");
  const int64_t began_us = now.mono_us;
  for (lead(); commit < log.last(); lead()) pass(kMs);
  CHECK(now.mono_us - began_us <= LeaseGrant::kLeaseUs);
  pass(-LeaseGrant::kLeaseUs / 11);
  CHECK(!covers("k"));
}

TEST_CASE_FIXTURE(Reader, "one that lags gets no lease for a while") {
  append_entry(log, kTerm, "k=v@1;");
  lead();
  pass(LeaseGrant::kLagUs + 1);
  lead();
  exchange();
  CHECK(!covers("k"));
  exchange(250);
  CHECK(covers("k"));
}

TEST_CASE_FIXTURE(Reader, "a revoked lease binds until the holder has answered") {
  followers.allow_reads(false);
  lead();
  CHECK(followers.reads_until_us() > now.mono_us);
  follow();
  CHECK(!covers("k"));
  CHECK(followers.reads_until_us() <= now.mono_us);
}

TEST_CASE_FIXTURE(Reader, "a late message brings no lease back") {
  holder.handle_append({.term = kTerm, .serial = 1'000'000}, known_commit);
  holder.handle_append({.term = kTerm, .serial = 999'999, .reads_until_us = kNever}, known_commit);
  holder.advance(now, {true, kTerm, applied, 0});
  CHECK(!covers("k"));
}

TEST_CASE_FIXTURE(Reader, "without readers it ends") {
  exchange(500);
  CHECK(!holder.lease()->is_held());
  CHECK(followers.reads_until_us() <= now.mono_us);
}

TEST_CASE_FIXTURE(Reader, "a member that has expired keys ahead of the leader reads none") {
  expired_ms = now.unix_ms + 500;
  follow();
  expired_ms = 0;
  exchange();
  CHECK(!covers("k"));
  exchange(100);
  CHECK(covers("k"));
}

}  // namespace
}  // namespace dyno::read_lease_test
