// SPDX-License-Identifier: Apache-2.0
//
// What a restart finds of a log, wherever the disk had got to.
#include "ring/consensus/raft/log_records.h"

#include <doctest/doctest.h>

#include "tests/support/log_parts.h"
#include "tests/support/model_raft_disk.h"

namespace dyno::log_records_test {
namespace {

constexpr GroupId kGroup = 3;

// A process that begins on what the disk has.
struct Restarted {
  explicit Restarted(ModelRaftDisk found) : disk(std::move(found)) {
    kept = read_logs(disk.stored())[kGroup];
    strays = records.restore(&kept, &log);
  }
  [[nodiscard]] bool has_forgotten() const { return kept.state.election.has_forgotten; }

  ModelRaftDisk disk;
  RaftLog log;
  LogRecords records{kGroup, log, &disk};
  KeptLog kept;
  std::vector<SharedEntry> strays;
};

struct Saving {
  void save(uint64_t trimmed = 0) {
    state.history = log.history();
    records.save(now, state, trimmed);
  }

  Now now;
  ModelRaftDisk disk;
  RaftLog log;
  LogRecords records{kGroup, log, &disk};
  KeptState state{.election = {2, 1, false}, .is_caught_up = true, .has_lost = false};
};

TEST_CASE_FIXTURE(Saving, "votes and entries count when the disk has them, and then survive") {
  disk.synced = 0;
  append_entry(log, 1, "a");
  append_entry(log, 2, "b");
  save();
  CHECK((records.stored() == 0 && !records.has_vote()));
  disk.synced = disk.end();
  CHECK((records.stored() == 2 && records.has_vote()));
  const Restarted next(disk);
  CHECK((next.kept.state.election == state.election && next.kept.state.is_caught_up));
  REQUIRE((next.log.history() == log.history() && next.log.last() == 2));
  CHECK((next.log.at(2)->frames == "b" && next.strays.empty()));
}

TEST_CASE_FIXTURE(Saving, "a crash amid entries that were not acknowledged costs nothing else") {
  append_entry(log, 1);
  save();
  const LogPosition acknowledged = disk.end();
  append_entries(log, {1, 2});
  save();
  for (disk.synced = acknowledged; disk.synced <= disk.end(); ++disk.synced) {
    const Restarted next(disk);
    CHECK((!next.has_forgotten() && next.log.last() >= 1 && next.strays.empty()));
  }
}

TEST_CASE_FIXTURE(Saving, "a member that has forgotten remembers only with the whole log on disk") {
  state = {.election = {.term = 2}};
  save();
  append_entries(log, {1, 1, 2});
  state.election.has_forgotten = false;
  save();
  for (disk.synced = 0; disk.synced <= disk.end(); ++disk.synced) {
    const Restarted next(disk);
    CHECK(next.has_forgotten() == (next.log.last() < 3));
  }
}

TEST_CASE_FIXTURE(Saving, "a disk that may have lost something keeps no promises") {
  append_entries(log, {1, 1});
  save();
  append_entry(log, 1);
  save();
  SUBCASE("it is a copy, or has not been synced") {
    disk.mark = "other files";
  }
  SUBCASE("an entry is missing") {
    records.erase(*log.at(2));
  }
  const Restarted next(disk);
  CHECK((next.has_forgotten() && next.kept.state.has_lost && !next.kept.state.is_caught_up));
}

TEST_CASE_FIXTURE(Saving, "an own entry that has left the log is found until it is erased") {
  append_entry(log, 1);
  const SharedEntry own = append_entry(log, 1, "own", /*is_own=*/true);
  disk.put_entry({kGroup, own});
  save();
  CHECK(Restarted(disk).log.last() == 2);
  (void)log.truncate(1);
  records.truncate(1);
  CHECK(records.stored() == 1);
  append_entry(log, 2);
  save();
  const Restarted next(disk);
  CHECK((next.log.last_term() == 2 && next.strays.size() == 1 && !next.has_forgotten()));
  records.erase(*own);
  CHECK(Restarted(disk).strays.empty());
}

TEST_CASE_FIXTURE(Saving, "what is applied is saved a little later, and trimmed entries go") {
  append_entries(log, {1, 1, 1});
  save();
  const LogPosition before = disk.end();
  state.applied = 2;
  save(/*trimmed=*/1);
  CHECK(disk.end() == before);
  now.mono_us = records.next_timeout();
  save(/*trimmed=*/1);
  const Restarted next(disk);
  CHECK((next.kept.state.applied == 2 && next.log.base() == 1 && next.log.last() == 3));
  CHECK((!next.has_forgotten() && records.next_timeout() == kNever));
  records.erase_all();
  CHECK(read_logs(disk.stored()).empty());
}

TEST_CASE_FIXTURE(Saving, "all is written again when the disk has dropped writes") {
  append_entry(log, 1, "a");
  append_entry(log, 1, "own", /*is_own=*/true);
  save();
  disk.puts.clear();
  ++disk.recovered;
  save();
  const Restarted next(disk);
  CHECK((next.log.last() == 2 && next.kept.state.election == state.election));
}

TEST_CASE("without a disk, all counts at once") {
  RaftLog log;
  LogRecords records(kGroup, log, nullptr);
  append_entry(log, 1);
  CHECK((records.stored() == 1 && records.has_vote()));
}

}  // namespace
}  // namespace dyno::log_records_test
