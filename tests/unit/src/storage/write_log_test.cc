// SPDX-License-Identifier: Apache-2.0
//
// The parts of the write log together, on a disk that may fail.
#include "src/storage/write_log.h"

#include <doctest/doctest.h>

#include <future>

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
