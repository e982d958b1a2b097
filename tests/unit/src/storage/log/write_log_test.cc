// SPDX-License-Identifier: Apache-2.0
//
// The parts of the write log together, on a disk that may fail.
#include "src/storage/log/write_log.h"

#include <doctest/doctest.h>

#include <chrono>
#include <future>
#include <thread>

#include "tests/support/stored_node.h"

namespace dyno::write_log_test {
namespace {

constexpr int64_t kPatienceMs = 60'000;

struct Logged : StoredNode {
  Logged() {
    config.storage.fsync = StorageFsync::kAlways;
    config.log.level = LogLevel::kNothing;
    const auto note_state = [this](const std::string& why) {
      if (!why.empty() && !std::exchange(has_failed, true)) failed.set_value();
    };
    writes.start({[] {}, note_state, [](SlotIndex) { return true; }});
    node.replica.set_log(&writes);
  }

  void lose_power() {
    faults->cut_power();
    writes.stop();
    store.close();
    faults->lose_unsynced();
    open();
  }

  Config config;
  Log log{config.log};
  bool has_failed = false;
  std::promise<void> failed;
  WriteLog writes{node.replica, store, config.storage, size_t{1} << 20, {}, log};
};

TEST_CASE_FIXTURE(Logged, "a drained write is in the store") {
  node("SET key 1");
  REQUIRE(writes.drain(kPatienceMs));
  CHECK(writes.safe() == WriteLog::position_of_thread());
  CHECK(stored("key") == "1");
}

TEST_CASE_FIXTURE(Logged, "the writes of a turn share a batch, unless they are large") {
  const auto await_disk = [this] {
    const uint64_t position = WriteLog::position_of_thread();
    for (int ms = 0; ms < kPatienceMs && writes.safe() < position; ++ms)
      std::this_thread::sleep_for(std::chrono::milliseconds(1));
    REQUIRE(writes.safe() == position);
  };
  SUBCASE("always") {}
  SUBCASE("everysec") {
    config.storage.fsync = StorageFsync::kEverysec;
  }
  config.storage.await_write = true;
  const WriteLog::Turns turns;
  for (int i = 1; i <= 100; ++i) {
    node("SET key " + std::to_string(i));
    std::this_thread::sleep_for(std::chrono::microseconds(100));
  }
  CHECK(writes.safe() == 0);
  // As after a long command, which has lost its loop.
  std::thread([this] { writes.end_turn(); }).join();
  await_disk();
  CHECK(writes.figures().batches == 1);
  CHECK(stored("key") == "100");
  node.run({"SET", "large", std::string(100'000, 'v')});
  await_disk();
  node("SET drained 1");
  REQUIRE(writes.drain(kPatienceMs));
  CHECK(stored("drained") == "1");
  node("SET last 1");
  writes.stop();
  CHECK(stored("last") == "1");
}

TEST_CASE_FIXTURE(Logged, "writes go on while the disk takes those of the last second") {
  std::promise<void> let_go;
  std::atomic<bool> has_begun{false};
  rocksdb::IOStatus outcome;
  SUBCASE("it succeeds") {}
  SUBCASE("it fails") {
    outcome = faults->failure;
  }
  faults->during_sync = [&, end = let_go.get_future().share()] {
    if (has_begun.exchange(true)) return rocksdb::IOStatus::OK();
    end.wait();
    return outcome;
  };
  config.storage.fsync = StorageFsync::kEverysec;
  for (int ms = 0; ms < kPatienceMs && !has_begun; ms += 10) {
    node.run({"SET", "filler", std::string(4000, 'v')});
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
  CHECK(has_begun);
  node("SET during 1");
  CHECK(writes.drain(kPatienceMs));
  const uint64_t position = writes.safe();
  let_go.set_value();
  const auto is_over = [&] {
    return writes.kept() >= position && (outcome.ok() || writes.failures() > 0) &&
           !writes.has_failed();
  };
  for (int ms = 0; ms < kPatienceMs && !is_over(); ms += 10) {
    writes.look();
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
  CHECK(is_over());
  CHECK((writes.failures() == 0) == outcome.ok());
  lose_power();
  CHECK(stored("during") == "1");
}

TEST_CASE_FIXTURE(Logged, "large values keep their order with the writes around them") {
  const std::string large(size_t{7} << 20, 'v');
  const std::string medium(SharedBytes::kWorthBytes, 'm');
  node("MSET replaced old earlier 1");
  node.run({"SET", "replaced", large});
  node.run({"MSET", "{a}large", large, "{a}small", "2", "shrunk", large});
  node.run({"SET", "medium", medium});
  node("SET shrunk 3");
  writes.put_entry({7, std::make_shared<LogEntry>(LogEntry{.index = 1, .records = large})});
  writes.stop();
  for (const bool is_reopened : {false, true}) {
    if (is_reopened) lose_power();
    CHECK(
        (stored("replaced") == large && stored("{a}large") == large && stored("medium") == medium));
    CHECK((stored("earlier") == "1" && stored("{a}small") == "2" && stored("shrunk") == "3"));
    CHECK(store.entries().at(0).entry->records == large);
  }
}

TEST_CASE_FIXTURE(Logged,
                  "the writes of an entry are in the log once, on a leader and a follower") {
  const Group group{.id = 7, .ranges = {kAllTokens}};
  SharedLogs logs(1, /*is_durable=*/true);
  writes.put_ahead(logs);
  const SharedLeaderState leader_state = LeaderState::begin(group, 1, 1, logs);
  size_t bytes = 0;
  for (const size_t size : {size_t{10'000}, size_t{20'000}, SharedBytes::kWorthBytes}) {
    node.replica.set_log(nullptr);
    node.run({"SET", "led" + std::to_string(size), std::string(size, 'v')});
    node.run({"SET", "followed" + std::to_string(size), std::string(size, 'v')});
    const std::vector<ReplicaNode::Written> frames = std::exchange(node.written, {});
    const std::string_view led = frames.at(0).frame;
    (void)leader_state->write({.frames = led}, [&] { writes.append({&led, 1}); });
    const GroupEntry entry{8, std::make_shared<LogEntry>(LogEntry{1, size, 0, 0, frames[1].frame})};
    const std::string_view followed = entry.entry->frames;
    writes.put_entry(entry);
    const EntrySource source({entry.id()}, followed);
    writes.append({&followed, 1});
    bytes += 2 * size;
  }
  writes.stop();
  CHECK(store.figures().log_bytes < bytes + 2000);
  lose_power();
  CHECK((stored("led20000").size() == 20'000 && stored("followed10000").size() == 10'000));
}

TEST_CASE_FIXTURE(Logged, "a value that fills the buffer leaves it without a further write") {
  constexpr size_t kBytes = size_t{25} << 20;
  node.run({"SET", "large", std::string(kBytes, 'v')});
  REQUIRE(writes.drain(kPatienceMs));
  for (int ms = 0; ms < kPatienceMs && store.figures().memory_bytes >= kBytes; ++ms)
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  CHECK((store.figures().memory_bytes < kBytes && store.figures().log_bytes < 1000));
  lose_power();
  CHECK(stored("large").size() == kBytes);
}

TEST_CASE_FIXTURE(Logged, "a large value that the log refuses is written when the disk recovers") {
  const std::string large(size_t{7} << 20, 'v');
  node("SET earlier 1");
  REQUIRE(writes.drain(kPatienceMs));
  faults->taken_percent = 50;
  faults->failing_appends = 1;
  node.run({"SET", "large", large});
  failed.get_future().wait();
  REQUIRE(writes.drain(kPatienceMs));
  lose_power();
  CHECK((stored("earlier") == "1" && stored("large") == large));
}

TEST_CASE_FIXTURE(Logged, "a disk that recovers gets what it has missed, kept or not") {
  faults->failing_appends = 1;
  node("SET refused 1");
  failed.get_future().wait();
  const std::string large(MissedWrites::kLaterBytesMax, 'v');
  node.run({"SET", "kept", large});
  node("SET in_gap 3");
  REQUIRE(writes.drain(kPatienceMs));
  CHECK(!writes.has_failed());
  CHECK(stored("refused") == "1");
  CHECK(stored("kept") == large);
  CHECK(stored("in_gap") == "3");
}

}  // namespace
}  // namespace dyno::write_log_test
