// SPDX-License-Identifier: Apache-2.0
//
// The parts of the write log together, on a disk that may fail.
#include "src/storage/write_log.h"

#include <doctest/doctest.h>

#include <chrono>
#include <future>
#include <thread>

#include "engine/disk/store_damage.h"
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
    REQUIRE(store.open({.path = folder + "/db", .files = faults}) == "");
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
  faults->presync = [&, end = let_go.get_future().share()] {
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
  writes.put_together({{"log:1", SharedBytes(large)}, {"log:2", SharedBytes("4")}});
  writes.stop();
  for (const bool is_reopened : {false, true}) {
    if (is_reopened) lose_power();
    CHECK(
        (stored("replaced") == large && stored("{a}large") == large && stored("medium") == medium));
    CHECK((stored("earlier") == "1" && stored("{a}small") == "2" && stored("shrunk") == "3"));
    CHECK((record("log:1") == large && record("log:2") == "4"));
  }
}

TEST_CASE_FIXTURE(Logged, "a large value is written once, and stays in no buffer") {
  constexpr size_t kBytes = size_t{7} << 20;
  node.run({"SET", "large", std::string(kBytes, 'v')});
  REQUIRE(writes.drain(kPatienceMs));
  CHECK(bytes_of_logs(folder + "/db") < kBytes / 4);
  CHECK(store.figures().memory_bytes < kBytes);
  lose_power();
  CHECK(stored("large").size() == kBytes);
}

TEST_CASE_FIXTURE(Logged, "a large value whose file fails is written when the disk recovers") {
  const std::string large(size_t{7} << 20, 'v');
  node("SET earlier 1");
  REQUIRE(writes.drain(kPatienceMs));
  faults->ending = "settling";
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
