// SPDX-License-Identifier: Apache-2.0
//
// The real log, checkpointer and recovery on a simulated disk, with a crash at every step.
#include "engine/disk/checkpoint/checkpointer.h"

#include <doctest/doctest.h>

#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "tests/support/simulated_storage.h"

namespace dyno::checkpointer_test {
namespace {

using Lie = SimulatedStorage::Lie;

const HashRule kRule{0};

// All that a store has.
struct Content {
  std::map<std::string, std::string> records;
  std::map<uint64_t, std::string> entries;  // Their frames, by index.
  bool operator==(const Content&) const = default;
};

std::string frame_of(std::string_view key, Stamp stamp, const std::string& value, bool is_set) {
  FrameWriter frame;
  if (is_set) frame.add(0, key, {.kind = FactKind::kClear, .stamp = stamp});
  frame.add(0, key, {.kind = FactKind::kValue, .stamp = stamp, .value = value});
  return std::string(frame.finish());
}

GroupEntry entry_of(uint64_t index, std::string frames) {
  return {7, std::make_shared<LogEntry>(LogEntry{1, index, 0, 0, std::move(frames)})};
}

struct Store {
  Store() {
    WriteAheadLog log(disk);
    REQUIRE(begin_log(log, 0) == "");
  }

  // Returns what it finds; nothing if the log is damaged.
  std::optional<Content> start() {
    running.reset();
    Replay replay = replay_log(disk, disk.checkpoint.end, kRule);
    if (replay.end.kind == LogEnd::Kind::kDamaged) return std::nullopt;
    Content found{disk.checkpoint.records, {}};
    SimulatedStorage::add(*replay.buffer, &found.records);
    for (const GroupEntry& each : replay.entries.all()) {
      found.entries[each.entry->index] = each.entry->frames;
    }
    running.emplace(disk, disk, buffer_bytes);
    if (!running->open(std::move(replay), false).empty()) running.reset();
    return found;
  }

  SimulatedStorage disk;
  size_t buffer_bytes = 2000;
  std::optional<Checkpointer> running;
};

// Writes as a member of a group does, until the process ends. Merges append to their records, so
// one that is applied twice shows.
struct Crashing : Store {
  // Returns false if the store has lost or invented something.
  bool live(int steps, bool loses_power) {
    disk.restart();
    disk.end_after(steps);
    const std::optional<Content> found = start();
    if (!found || std::ranges::find(possible, *found) == possible.end()) return false;
    // Until the start has synced them, a loss of power may still take the last writes.
    if (running) possible = {*found};
    for (int i = 0; running && i < 60 && write_one();) ++i;
    running.reset();
    if (loses_power) disk.lose_power();
    return true;
  }

  bool write_one() {
    Content next = possible.back();
    WriteBatch batch;
    const std::string key = "k" + std::to_string(random() % 6);
    const std::string value(1 + random() % 900, static_cast<char>('a' + ++writes % 26));
    std::string frames = frame_of(key, writes << 8 | 1, value, /*is_set=*/false);
    if (random() % 2 == 0) {
      batch.put_entry(entry_of(writes, frames));
      next.entries[writes] = frames;
    } else if (random() % 2 == 0) {
      batch.put({hash_key(key, kRule).slot(), 0, key}, next.records[key] = value);
    }
    if (!next.entries.empty() && random() % 2 == 0) {
      const auto applied = next.entries.extract(next.entries.begin());
      const EntryId id{7, 1, applied.key()};
      const auto count = [&](const Delta& delta, const RecordKey&) {
        next.records[std::string(delta.key)] += frames.back();
      };
      frames = applied.mapped();
      REQUIRE(batch.add_frames({frames, nullptr, EntryPlace{id}}, kRule, count));
      batch.erase_entry(id);
    }
    const bool sync = random() % 5 == 0;
    possible.push_back(next);
    if (!running->write(batch, sync).empty()) return false;
    const bool makes_checkpoint = random() % 15 == 0;
    if (makes_checkpoint && !running->checkpoint().empty()) return false;
    if (sync || makes_checkpoint) possible = {next};
    return true;
  }

  std::mt19937 random{1};
  uint64_t writes = 0;
  std::vector<Content> possible{1};  // What may survive a loss of power, the oldest first.
};

// How many of the runs fail, each of which has its first crash at another step.
int failures_with(Lie lie) {
  int failures = 0;
  for (int steps = 0; steps < 150; ++steps) {
    Crashing store;
    store.disk.lie = lie;
    store.random.seed(static_cast<unsigned>(steps));
    store.disk.random.seed(static_cast<unsigned>(steps));
    // The later crashes strike while it starts, or soon after.
    const bool is_sound = store.live(steps, steps % 3 != 0) &&
                          store.live(steps % 11, steps % 2 != 0) && store.live(steps % 37, true) &&
                          store.live(0, true);
    failures += is_sound ? 0 : 1;
  }
  return failures;
}

TEST_CASE("a crash at any step leaves a prefix of the batches, with all that were synced") {
  CHECK(failures_with(Lie::kNone) == 0);
}

TEST_CASE("that check finds a reply before its sync, and a segment that goes too early") {
  CHECK(failures_with(Lie::kSyncsNoSegment) > 0);
  CHECK(failures_with(Lie::kSyncsNoName) > 0);
  CHECK(failures_with(Lie::kSyncsNoCheckpoint) > 0);
}

TEST_CASE("the end of the process alone loses nothing that was written") {
  for (int steps = 5; steps < 150; ++steps) {
    Crashing store;
    REQUIRE(store.live(steps, /*loses_power=*/false));
    store.disk.restart();
    const std::optional<Content> found = store.start();
    const auto last_two =
        std::span(store.possible).last(std::min<size_t>(2, store.possible.size()));
    REQUIRE(std::ranges::find(last_two, found) != last_two.end());
  }
}

struct Started : Store {
  Started() {
    buffer_bytes = size_t{256} << 10;
    REQUIRE(start());
  }
  void write(const WriteBatch& batch) { REQUIRE(running->write(batch, /*sync=*/false) == ""); }
  void apply(std::string_view frames, std::optional<EntryPlace> place = {}) {
    WriteBatch batch;
    REQUIRE(batch.add_frames({frames, nullptr, place}, kRule, {}));
    write(batch);
  }
  void put_entry(const GroupEntry& entry) {
    WriteBatch batch;
    batch.put_entry(entry);
    write(batch);
  }
};

TEST_CASE_FIXTURE(Started, "the frames of an entry are stored once, unless the log lacks them") {
  const std::string first = frame_of("a", 0x101, std::string(10'000, '1'), true);
  const std::string second = frame_of("b", 0x101, std::string(10'000, '2'), true);
  const GroupEntry entry = entry_of(1, first + second);
  put_entry(entry);
  apply(second, EntryPlace{entry.id(), first.size()});
  CHECK(disk.bytes_written < 20'500);
  apply(frame_of("c", 0x101, std::string(10'000, '3'), true), EntryPlace{entry.id(), 0});
  apply(first, EntryPlace{{7, 1, 2}, 0});
  CHECK(disk.bytes_written > 40'000);
  CHECK(start()->records == std::map<std::string, std::string>{{"a", "1"}, {"b", "2"}, {"c", "3"}});
}

TEST_CASE_FIXTURE(Started, "keys that are set again and again take no memory, and a bounded log") {
  const std::string value(1000, 'v');
  put_entry(entry_of(1, frame_of("never applied", 0x101, std::string(200'000, 'e'), true)));
  for (uint64_t i = 1; i <= 20'000; ++i) {
    apply(frame_of("k" + std::to_string(i % 100), i << 8 | 1, value, /*is_set=*/true));
    const Checkpointer::Figures now = running->figures();
    REQUIRE(now.memory_bytes < 250'000);
    REQUIRE(now.log_bytes < 24 * buffer_bytes);
  }
  CHECK(disk.bytes_written < 24'000'000);
  const std::optional<Content> found = start();
  CHECK(found->entries.size() == 1);
  // A checkpoint has each key once.
  CHECK(found->records.at("k0").size() < 40);
}

TEST_CASE_FIXTURE(Started, "a SET does not override a later one, nor anything but a SET") {
  apply(frame_of("late", 0x301, "3", true) + frame_of("late", 0x201, "2", true));
  apply(frame_of("other", 0x201, "2", false) + frame_of("other", 0x301, "3", true));
  apply(frame_of("other", 0x401, "4", true) + frame_of("other", 0x501, "5", false));
  CHECK(start()->records == std::map<std::string, std::string>{{"late", "32"}, {"other", "245"}});
}

TEST_CASE_FIXTURE(Started, "a frozen checkpoint has nothing that is written meanwhile") {
  apply(frame_of("before", 0x101, "1", true));
  put_entry(entry_of(1, "frames"));
  const auto copy = [&](uint64_t end, std::span<const GroupEntry> entries) {
    apply(frame_of("during", 0x101, std::string(2 * buffer_bytes, '2'), true));
    CHECK(disk.checkpoint.records == std::map<std::string, std::string>{{"before", "1"}});
    CHECK((disk.checkpoint.end == end && entries.size() == 1));
    return std::string();
  };
  CHECK(running->freeze({}, copy) == "");
  CHECK(start()->records.contains("during"));
}

TEST_CASE_FIXTURE(Started, "a damaged log leaves what came before the damage") {
  for (const char* key : {"a", "b", "c"}) apply(frame_of(key, 0x101, std::string(100, *key), true));
  std::string& bytes = disk.bytes_of(1);
  bytes[bytes.find("bbbb")] = 'x';
  CHECK(running->verify_log().kind == LogEnd::Kind::kDamaged);
  const Replay replay = replay_log(disk, 0, kRule);
  CHECK((replay.end.kind == LogEnd::Kind::kDamaged && replay.buffer->size() == 1));
}

}  // namespace
}  // namespace dyno::checkpointer_test
