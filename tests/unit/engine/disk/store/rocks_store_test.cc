// SPDX-License-Identifier: Apache-2.0
//
// The data set on disk: merged frames are read back, forgotten data leaves the files, and what loss
// of power and failing disks may do.
#include "engine/disk/store/rocks_store.h"

#include <doctest/doctest.h>
#include <pthread.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <map>
#include <memory>
#include <random>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "engine/replica/delta/delta.h"
#include "engine/replica/delta/delta_fold.h"
#include "tests/support/rocks_faulty_disk.h"

namespace dyno::rocks_store_test {
namespace {

using rocksdb::IOStatus;

constexpr SlotIndex kSlot = 77;

struct Disk {
  explicit Disk(const std::string& suffix = "") {
    folder += suffix;
    options = FaultyDisk::options(faults, folder + "/db");
    REQUIRE(store.open(options) == "");
  }
  ~Disk() {
    store.close();
    std::filesystem::remove_all(folder);
  }

  std::string set(const std::string& name, Stamp stamp, const std::string& value, bool sync) {
    return put(name, {.kind = FactKind::kValue, .stamp = stamp, .value = value}, sync);
  }
  std::string put(const std::string& name, const Fact& fact, bool sync = false, int db = 0) {
    FrameWriter writer;
    writer.add(db, name, fact);
    RocksStore::Batch batch;
    batch.merge({kSlot, db, name}, writer.finish());
    return store.write(batch, sync);
  }
  // Name -> value, of strings; what else is known of a key counts as empty.
  std::map<std::string, std::string> read() {
    std::map<std::string, std::string> found;
    CHECK(store.read_slot(kSlot, [&](int, std::string_view name, std::string_view frame) {
      std::vector<Delta> deltas;
      CHECK(read_frame(frame, &deltas) == "");
      std::string& value = found[std::string(name)];
      for (const Delta& delta : deltas) {
        for (const Fact& fact : delta.facts) {
          if (fact.kind == FactKind::kValue) value = fact.value;
        }
      }
    }) == "");
    return found;
  }
  std::filesystem::path newest_log() const {
    std::filesystem::path newest;
    for (const auto& each : std::filesystem::directory_iterator(options.path)) {
      if (each.path().extension() == ".wal") newest = std::max(newest, each.path());
    }
    return newest;
  }
  // Whether it ends with more zeros than a value of these tests has.
  bool log_has_zeros() const {
    std::ifstream log(newest_log(), std::ios::binary);
    const std::string bytes(std::istreambuf_iterator<char>(log), {});
    return bytes.ends_with(std::string(size_t{20} << 10, '\0'));
  }
  void reopen() {
    store.close();
    REQUIRE(store.open(options) == "");
  }
  void lose_power() {
    faults->cut_power();
    store.close();
    faults->lose_unsynced();
    REQUIRE(store.open(options) == "");
  }
  // As its owner does after a failure.
  void resume_until_it_works() {
    bool forgets = false;
    std::string why;
    for (int i = 0; i < 10; ++i) {
      why = store.resume(&forgets);
      if (why.empty() && set("probe", 1, "x", true).empty()) return;
    }
    FAIL("it does not go on: " << why);
  }

  std::string folder =
      std::filesystem::temp_directory_path() / ("dyno-rocks-store-" + std::to_string(::getpid()));
  std::shared_ptr<FaultyDisk> faults = std::make_shared<FaultyDisk>();
  RocksStore::Options options;
  RocksStore store;
};

TEST_CASE("what is merged is read back, the later write wins in any order") {
  Disk disk;
  CHECK(disk.set("a", 20, "later", false) == "");
  CHECK(disk.set("a", 10, "earlier", false) == "");
  CHECK(disk.set("b", 10, "other", false) == "");
  std::map<std::string, std::string> wanted = {{"a", "later"}, {"b", "other"}};
  CHECK(disk.read() == wanted);
  disk.reopen();
  CHECK(disk.read() == wanted);
  CHECK(disk.store.compact() == "");
  CHECK(disk.read() == wanted);
  size_t others = 0;
  auto count = [&](int, std::string_view, std::string_view) { ++others; };
  CHECK(disk.store.read_slot(kSlot - 1, count) == "");
  CHECK(disk.store.read_slot(kSlot + 1, count) == "");
  CHECK(others == 0);
}

TEST_CASE("erased keys are gone, and what comes after that stays") {
  Disk disk;
  CHECK(disk.set("a", 10, "old", false) == "");
  CHECK(disk.store.compact() == "");
  CHECK(disk.set("b", 10, "old", false) == "");
  FrameWriter writer;
  writer.add(0, "a", {.kind = FactKind::kValue, .stamp = 5, .value = "older, and alone now"});
  RocksStore::Batch batch;
  for (const char* name : {"a", "b"}) batch.erase({kSlot, 0, name});
  batch.merge({kSlot, 0, "a"}, writer.finish());
  CHECK(disk.store.write(batch, false) == "");
  std::map<std::string, std::string> wanted = {{"a", "older, and alone now"}};
  CHECK(disk.read() == wanted);
  disk.reopen();
  CHECK(disk.store.compact() == "");
  CHECK(disk.read() == wanted);
}

TEST_CASE("a scratch store is emptied, and takes values again") {
  Disk disk;
  disk.store.close();
  disk.options.is_scratch = true;
  disk.options.files = nullptr;
  REQUIRE(disk.store.open(disk.options) == "");
  for (int round = 0; round < 3; ++round) {
    std::string value = "value" + std::to_string(round);
    RocksStore::Batch batch;
    batch.put({kSlot, 0, "a"}, value);
    REQUIRE(disk.store.write(batch, false) == "");
    std::vector<RocksStore::KeyRead> reads(1);
    reads[0].slot = kSlot;
    reads[0].name = "a";
    disk.store.read_keys(reads);
    CHECK(reads[0].bytes == value);
    if (round == 1) std::filesystem::remove_all(disk.options.path);
    REQUIRE(disk.store.erase_all() == "");
    disk.store.read_keys(reads);
    CHECK(reads[0].failure.empty());
    CHECK(reads[0].bytes.empty());
  }
}

// Has room for the file of a flush, but not for that of a compaction. That fails late, when writes
// have stopped for it.
class NarrowDisk final : public rocksdb::FileSystemWrapper {
 public:
  NarrowDisk() : FileSystemWrapper(Default()) {}

  IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                           std::unique_ptr<rocksdb::FSWritableFile>* file,
                           rocksdb::IODebugContext* context) override {
    std::array<char, 16> thread{};
    pthread_getname_np(pthread_self(), thread.data(), thread.size());
    if (is_narrow && path.ends_with(".sst") && std::string_view(thread.data()) == "rocksdb:low") {
      std::this_thread::sleep_for(std::chrono::seconds(1));
      return IOStatus::NoSpace(path);
    }
    return target()->NewWritableFile(path, options, file, context);
  }
  const char* Name() const override { return "narrow"; }

  std::atomic<bool> is_narrow{true};
};

TEST_CASE("a scratch store that cannot compact says so, and goes on when it can") {
  const auto narrow = std::make_shared<NarrowDisk>();
  Disk disk;
  disk.store.close();
  disk.options.is_scratch = true;
  disk.options.files = narrow;
  disk.options.buffer_bytes = size_t{64} << 10;
  REQUIRE(disk.store.open(disk.options) == "");
  const std::string value(20000, 'v');
  int written = 0;
  const auto write = [&] {
    RocksStore::Batch batch;
    batch.put(std::to_string(written++ % 3), value);
    return disk.store.write(batch, false).empty();
  };
  for (int failures = 0; failures < 3; ++failures) {
    while (write()) REQUIRE(written < 1000);
    narrow->is_narrow = failures < 2;
    for (bool forgets = false; !disk.store.resume(&forgets).empty();) {
      std::this_thread::sleep_for(std::chrono::milliseconds(10));
    }
  }
  for (int i = 0; i < 200; ++i) REQUIRE(write());
}

TEST_CASE("a store does not wait for the compaction of another") {
  std::array disks{Disk(), Disk("-other")};
  std::atomic<int> begun{0};
  std::atomic<int> met{0};
  std::vector<std::jthread> threads;
  for (Disk& disk : disks) {
    disk.options.note_compaction = [&](bool begins) {
      if (!begins || ++begun > 2) return;
      const auto end = std::chrono::steady_clock::now() + std::chrono::seconds(20);
      while (begun < 2 && std::chrono::steady_clock::now() < end) std::this_thread::yield();
      met += begun >= 2;
    };
    disk.reopen();
    REQUIRE(disk.set("key", make_stamp(1000, 0, 1), "value", false) == "");
    threads.emplace_back([&] { CHECK(disk.store.compact() == ""); });
  }
  threads.clear();
  CHECK(met == 2);
}

TEST_CASE("the changes of many slots become records in their order, few to a slot or many") {
  Disk disk;
  std::mt19937 random(1);
  std::map<SlotIndex, std::map<std::string, std::string>> wanted;
  RocksStore::Batch batch;
  for (int i = 0; i < 2000; ++i) {
    const auto slot = static_cast<SlotIndex>(kSlotCount - 1 - random() % (1 + random() % 300));
    const std::string name = "k" + std::to_string(random() % 5);
    batch.put({slot, 0, name}, wanted[slot][name] = std::to_string(i));
    batch.put("other", std::to_string(i));
  }
  REQUIRE(disk.store.write(batch, false) == "");
  REQUIRE(disk.store.compact() == "");
  for (const auto& [slot, records] : wanted) {
    std::map<std::string, std::string> found;
    auto add = [&](int, std::string_view name, std::string_view bytes) {
      found.emplace(name, bytes);
    };
    CHECK(disk.store.read_slot(slot, add) == "");
    CHECK(found == records);
  }
  std::string other;
  CHECK(disk.store.get("other", &other) == "");
  CHECK(other == "1999");
}

TEST_CASE("other records are kept apart") {
  Disk disk;
  RocksStore::Batch batch;
  batch.put("name", "bytes");
  CHECK(disk.store.write(batch, true) == "");
  disk.reopen();
  std::string bytes;
  CHECK(disk.store.get("name", &bytes) == "");
  CHECK(bytes == "bytes");
  CHECK(disk.store.get("another", &bytes) == "");
  CHECK(bytes.empty());
  CHECK(disk.read().empty());
  batch.erase("name");
  CHECK(disk.store.write(batch, true) == "");
  CHECK(disk.store.get("name", &bytes) == "");
  CHECK(bytes.empty());
}

TEST_CASE("a large record is not read by who looks around it") {
  Disk disk;
  FrameWriter writer;
  writer.add(0, "k", {.kind = FactKind::kValue, .stamp = 10, .value = "small"});
  RocksStore::Batch batch;
  for (SlotIndex slot : {kSlot - 5, kSlot + 5}) batch.merge({slot, 0, "k"}, writer.finish());
  REQUIRE(disk.store.write(batch, false) == "");
  REQUIRE(disk.set("large", 10, std::string(1 << 20, 'x'), false) == "");
  REQUIRE(disk.store.compact() == "");

  const uint64_t read = disk.store.figures().cache_misses;
  for (SlotIndex slot : {kSlot - 1, kSlot + 1}) {
    CHECK(disk.store.read_slot(slot, [](int, std::string_view, std::string_view) {
      FAIL_CHECK("it has no record");
    }) == "");
  }
  CHECK(disk.store.figures().cache_misses == read);
  CHECK(disk.read().size() == 1);
  CHECK(disk.store.figures().cache_misses > read);
}

TEST_CASE("what is forgotten leaves the files, and not before") {
  Disk disk;
  RocksStore::Batch forgotten;
  for (int i = 0; i < 1000; ++i) {
    std::string name = "k" + std::to_string(i);
    REQUIRE(disk.set(name, 10, std::string(200, 'x'), false) == "");
    if (i == 7) continue;
    REQUIRE(disk.put(name, {.kind = FactKind::kMemberGone, .stamp = 20, .element = "m"}) == "");
    forgotten.erase({kSlot, 0, name});
  }
  CHECK(disk.store.compact() == "");
  CHECK(disk.read().size() == 1000);
  const uint64_t before = disk.store.figures().disk_bytes;
  CHECK(disk.store.write(forgotten, false) == "");
  CHECK(disk.store.compact() == "");
  CHECK(disk.read() == std::map<std::string, std::string>{{"k7", std::string(200, 'x')}});
  CHECK(disk.store.figures().disk_bytes < before);
  CHECK(disk.store.figures().keys_estimate <= 2);
}

TEST_CASE("a tombstone goes with its mark") {
  Disk disk;
  REQUIRE(disk.put("k", {.kind = FactKind::kMemberGone, .stamp = 20, .element = "m"}) == "");
  for (Stamp horizon : {19, 20}) {
    CHECK(disk.store.compact() == "");
    CHECK(disk.read().size() == 1);
    RocksStore::Batch batch;
    batch.merge({kSlot, 0, "k"}, horizon_mark(horizon));
    CHECK(disk.store.write(batch, false) == "");
  }
  CHECK(disk.read().empty());
  CHECK(disk.store.compact() == "");
  CHECK(disk.read().empty());
}

// Writes and erases random keys, with a checkpoint every few dozen changes.
struct RandomChanges {
  using Values = std::map<std::string, std::string>;

  RandomChanges() {
    disk.options.buffer_bytes = size_t{16} << 10;
    disk.reopen();
  }
  std::string change(bool sync) {
    const std::string name = "k" + std::to_string(random() % 40);
    const std::string value = std::string(random() % 600, '.') + std::to_string(history.size());
    Values& values = history.emplace_back(history.back());
    if (random() % 4 != 0) {
      values[name] = value;
      return disk.set(name, ++writes << 8 | 1, value, sync);
    }
    values.erase(name);
    RocksStore::Batch batch;
    batch.erase({kSlot, 0, name});
    return disk.store.write(batch, sync);
  }

  Disk disk;
  std::mt19937 random{1};
  Stamp writes = 0;
  std::vector<Values> history{1};  // After each change.
};

TEST_CASE("reads see every change, in a buffer or in the records") {
  RandomChanges changes;
  for (int i = 0; i < 1000; ++i) {
    REQUIRE(changes.change(false) == "");
    if (i % 300 == 299) changes.disk.reopen();
    REQUIRE(changes.disk.read() == changes.history.back());
    RocksStore::KeyRead read{kSlot, 0, "k7", {}, {}};
    changes.disk.store.read_keys({&read, 1});
    REQUIRE(read.failure == "");
    REQUIRE(read.bytes.empty() != changes.history.back().contains("k7"));
  }
}

TEST_CASE("the loss of power leaves the changes up to some moment since the last sync") {
  RandomChanges changes;
  for (int turn = 0; turn < 40; ++turn) {
    CAPTURE(turn);
    REQUIRE(changes.change(true) == "");
    changes.history = {changes.history.back()};
    for (auto left = changes.random() % 150; left > 0; --left) REQUIRE(changes.change(false) == "");
    changes.disk.lose_power();
    const RandomChanges::Values found = changes.disk.read();
    REQUIRE(std::ranges::find(changes.history, found) != changes.history.end());
    changes.history = {found};
  }
}

TEST_CASE("a store that cannot write a checkpoint refuses changes, and keeps those that it has") {
  for (bool is_sync : {false, true}) {
    RandomChanges changes;
    FaultyDisk& faults = *changes.disk.faults;
    faults.ending = "checkpoint.new";
    (is_sync ? faults.failing_syncs : faults.failing_appends) = 2;
    while (changes.change(false).empty()) REQUIRE(changes.history.size() < 1000);
    changes.history.pop_back();
    CHECK(changes.disk.read() == changes.history.back());
    bool forgets = false;
    CHECK(changes.disk.store.resume(&forgets) != "");
    CHECK(changes.disk.store.resume(&forgets) == "");
    REQUIRE(changes.change(true) == "");
    changes.disk.lose_power();
    CHECK(changes.disk.read() == changes.history.back());
  }
}

TEST_CASE("the store goes on whichever sync of its list of files fails") {
  IOStatus link_failure;
  SUBCASE("with hard links") {}
  SUBCASE("without") {
    link_failure = IOStatus::NotSupported();
  }
  SUBCASE("without, which RocksDB takes for a failure") {
    link_failure = IOStatus::IOError("while link file", "Operation not permitted");
  }
  for (int spared = 0; spared < 6; ++spared) {
    CAPTURE(spared);
    Disk disk;
    disk.faults->link_failure = link_failure;
    REQUIRE(disk.set("before", 10, "v", true) == "");
    std::ifstream(disk.options.path + "/CURRENT") >> disk.faults->ending;
    disk.faults->spared = spared;
    disk.faults->failing_syncs = 1;
    (void)disk.store.compact();
    disk.faults->failing_syncs = 0;
    disk.resume_until_it_works();
    CHECK(disk.store.compact() == "");
    disk.reopen();
    CHECK(disk.read() == std::map<std::string, std::string>{{"before", "v"}, {"probe", "x"}});
  }
}

TEST_CASE("the disk may fill up at the list of files, and then refuse the log") {
  Disk disk;
  REQUIRE(disk.set("before", 10, "v", true) == "");
  disk.faults->failure = rocksdb::IOStatus::NoSpace("the disk is full");
  std::ifstream(disk.options.path + "/CURRENT") >> disk.faults->ending;
  disk.faults->failing_appends = 1;
  CHECK(disk.store.compact() != "");
  disk.faults->ending = ".wal";
  disk.faults->failing_syncs = 1;
  CHECK(disk.set("during", 10, "v", true) != "");
  // RocksDB tries to resume by itself.
  std::this_thread::sleep_for(std::chrono::milliseconds(200));
  disk.faults->failing_syncs = 0;
  disk.resume_until_it_works();
  disk.reopen();
  CHECK(disk.read() == std::map<std::string, std::string>{{"before", "v"}, {"probe", "x"}});
}

TEST_CASE("the list of files stays when the disk is too full for its successor") {
  for (int spared = 0; spared < 6; ++spared) {
    CAPTURE(spared);
    Disk disk;
    disk.options.list_bytes_max = 1;
    disk.reopen();
    REQUIRE(disk.set("before", 10, "v", true) == "");
    // Else the checkpoint's file would meet the failure first, while deletions are switched off.
    REQUIRE(disk.store.compact() == "");
    disk.faults->failure = IOStatus::NoSpace("the disk is full");
    disk.faults->ending = "";
    disk.faults->containing = "MANIFEST";
    disk.faults->spared = spared;
    disk.faults->failing_appends = 1'000'000;
    CHECK(disk.store.compact() != "");
    disk.store.close();
    disk.faults->failing_appends = 0;
    disk.reopen();
    CHECK(disk.read() == std::map<std::string, std::string>{{"before", "v"}});
  }
}

TEST_CASE("a disk may be full when there is nothing to flush") {
  Disk disk;
  disk.faults->failure = IOStatus::NoSpace("no space is left");
  disk.faults->failing_appends = 1;
  CHECK(disk.set("during", 10, "v", true) != "");
  disk.resume_until_it_works();
}

TEST_CASE("the store takes writes while its log goes to the disk for a checkpoint") {
  Disk disk;
  REQUIRE(disk.set("before", 10, "v", false) == "");
  std::string during = "not written";
  disk.faults->during_sync = [&] {
    during = disk.set("during", 10, "v", false);
    return IOStatus::OK();
  };
  REQUIRE(disk.store.compact() == "");
  disk.faults->during_sync = [] { return IOStatus::OK(); };
  CHECK(during == "");
  CHECK(disk.read() == std::map<std::string, std::string>{{"before", "v"}, {"during", "v"}});
  disk.lose_power();
  CHECK(disk.read().contains("before"));
}

TEST_CASE("a sync that fails breaks the log") {
  Disk disk;
  REQUIRE(disk.set("before", 10, "v", false) == "");
  disk.faults->failing_syncs = 1;
  CHECK(disk.store.sync() != "");
  CHECK(disk.store.sync() != "");
  CHECK(disk.set("during", 10, "v", false) != "");
  disk.resume_until_it_works();
  disk.lose_power();
  CHECK(disk.read() == std::map<std::string, std::string>{{"before", "v"}, {"probe", "x"}});
}

TEST_CASE("a log whose sync has failed may be torn when the power fails before the checkpoint") {
  Disk disk;
  REQUIRE(disk.set("before", 10, "v", true) == "");
  const std::filesystem::path failed = disk.newest_log();
  const uintmax_t synced_bytes = std::filesystem::file_size(failed);
  REQUIRE(disk.set("unsynced", 10, "v", false) == "");
  bool forgets = false;
  SUBCASE("at once") {
    disk.faults->failing_syncs = 1;
    REQUIRE(disk.store.sync() != "");
  }
  SUBCASE("while the files are opened anew") {
    std::ifstream(disk.options.path + "/CURRENT") >> disk.faults->ending;
    disk.faults->failing_syncs = 1;
    REQUIRE(disk.store.compact() != "");
    disk.faults->ending = ".wal";
    disk.faults->failing_syncs = 1;
    REQUIRE(disk.store.resume(&forgets) != "");
  }
  disk.faults->ending = "checkpoint.new";
  disk.faults->failing_appends = 1000;
  CHECK(disk.store.resume(&forgets) != "");
  disk.store.close();
  if (std::filesystem::exists(failed)) std::filesystem::resize_file(failed, synced_bytes);
  RocksStore next;
  CHECK(next.open(disk.options) == "");
}

TEST_CASE("a log whose last write has failed keeps the earlier ones") {
  Disk disk;
  REQUIRE(disk.set("before", 10, "v", false) == "");
  disk.faults->failing_appends = 1;
  REQUIRE(disk.set("during", 10, "v", false) != "");
  CHECK(disk.store.sync() == "");
  disk.lose_power();
  CHECK(disk.read() == std::map<std::string, std::string>{{"before", "v"}});
}

TEST_CASE("a log whose sync has failed is not needed once the store goes on") {
  for (int failing_files = 0; failing_files < 2; ++failing_files) {
    Disk disk;
    REQUIRE(disk.set("before", 10, "v", true) == "");
    REQUIRE(disk.store.compact() == "");
    const std::filesystem::path failed = disk.newest_log();
    disk.faults->failing_syncs = 1;
    REQUIRE(disk.set("during", 10, "v", true) != "");
    disk.faults->ending = "checkpoint.new";
    disk.faults->failing_appends = failing_files;
    disk.resume_until_it_works();
    disk.store.close();
    CHECK_FALSE(std::filesystem::exists(failed));
  }
}

TEST_CASE("after a part of a write into zeros the store goes on, and needs no room for a file") {
  Disk disk;
  for (int i = 0; i < 30; ++i) REQUIRE(disk.set("before", 10 + i, "v", true) == "");
  disk.faults->taken_percent = 50;
  disk.faults->failing_appends = 1;
  REQUIRE(disk.set("during", 10, "v", true) != "");
  disk.faults->ending = "checkpoint.new";
  disk.faults->failing_appends = 1000;
  disk.resume_until_it_works();
  CHECK(disk.read() == std::map<std::string, std::string>{{"before", "v"}, {"probe", "x"}});
}

TEST_CASE("entries, and the records that pass with them, outlast checkpoints and snapshots") {
  Disk disk;
  RocksStore::Batch batch;
  batch.put("log:state", "bytes");
  for (const uint64_t index : {1, 2}) {
    batch.put_entry({7, std::make_shared<LogEntry>(LogEntry{1, index, 3, 4, "f", true, "o", "r"})});
  }
  batch.erase_entry({7, 1, 1});
  REQUIRE(disk.store.write(batch, false) == "");
  REQUIRE(disk.store.compact() == "");
  REQUIRE(disk.store.snapshot(disk.folder + "/copy") == "");
  REQUIRE(disk.store.rewrite([](RocksStore&) { return std::string(); }) == "");
  for (const char* name : {"/db", "/copy"}) {
    disk.options.path = disk.folder + name;
    disk.reopen();
    std::vector<std::pair<std::string, std::string>> passing;
    CHECK(disk.store.get_passing(&passing) == "");
    CHECK(passing == decltype(passing){{"log:state", "bytes"}});
    const std::vector<GroupEntry> entries = disk.store.entries();
    REQUIRE((entries.size() == 1 && entries[0].id() == EntryId{7, 1, 2}));
    const LogEntry& entry = *entries[0].entry;
    CHECK((entry.stamp == 3 && entry.seal == 4 && entry.is_own));
    CHECK(entry.frames + entry.replies + entry.records == "for");
  }
}

TEST_CASE("a file that a crash left half taken over is not overwritten") {
  Disk disk;
  REQUIRE(disk.set("a", 10, "v", true) == "");
  REQUIRE(disk.store.compact() == "");
  for (const auto& each : std::filesystem::directory_iterator(disk.options.path)) {
    if (each.path().extension() != ".sst") continue;
    const auto size = each.file_size();
    std::filesystem::create_hard_link(each, disk.folder + "/kept");
    std::filesystem::create_hard_link(each, disk.options.path + "/checkpoint.new");
    REQUIRE(disk.set("b", 10, std::string(size, 'x'), true) == "");
    REQUIRE(disk.store.compact() == "");
    CHECK(std::filesystem::file_size(disk.folder + "/kept") == size);
    return;
  }
  FAIL("there is no file");
}

TEST_CASE("a flush reaches what is older in its database and its tokens alone") {
  Disk disk;
  Fact old{.kind = FactKind::kValue, .stamp = 10, .value = "old"};
  Fact fresh{.kind = FactKind::kValue, .stamp = 30, .value = "fresh"};
  CHECK(disk.put("old", old) == "");
  CHECK(disk.put("other database", old, false, 1) == "");
  CHECK(disk.put("fresh", fresh) == "");
  CHECK(disk.put("other token", old) == "");
  const Token token = token_of("old", 0);
  FlushMap late;
  late.raise({.db = 0, .stamp = 20, .ranges = {{token, token}}});
  late.raise({.db = 0, .stamp = 20, .ranges = {tokens_of(slot_of(token_of("fresh", 0)))}});
  FlushMap early;
  early.raise({.db = 0, .stamp = 5});
  disk.store.raise_flushes(late);
  CHECK(disk.store.raise_flushes(early).of_key(0, "old", 0) == 20);
  CHECK(disk.store.compact() == "");
  std::map<std::string, std::string> wanted = {
      {"other database", "old"}, {"other token", "old"}, {"fresh", "fresh"}};
  CHECK(disk.read() == wanted);
}

TEST_CASE("a key is read without what was flushed since its record was compacted") {
  Disk disk;
  CHECK(disk.put("k", {.kind = FactKind::kMember, .stamp = 10, .element = "older"}) == "");
  CHECK(disk.put("k", {.kind = FactKind::kMember, .stamp = 30, .element = "newer"}) == "");
  CHECK(disk.store.compact() == "");
  FlushMap flush;
  flush.raise({.db = 0, .stamp = 20});
  disk.store.raise_flushes(flush);
  RocksStore::KeyRead read{kSlot, 0, "k", {}, {}};
  disk.store.read_keys({&read, 1});
  CHECK(read.bytes.find("newer") != std::string::npos);
  CHECK(read.bytes.find("older") == std::string::npos);
}

TEST_CASE("a record is not read when a recent change replaces it") {
  Disk disk;
  RocksStore::Batch batch;
  batch.merge({kSlot, 0, "k"}, std::string(1 << 20, '?'));  // Reading this fails.
  REQUIRE(disk.store.write(batch, false) == "");
  REQUIRE(disk.store.shorten_log() == "");
  batch.put({kSlot, 0, "k"}, "anew");
  REQUIRE(disk.store.write(batch, false) == "");
  RocksStore::KeyRead read{kSlot, 0, "k", {}, {}};
  disk.store.read_keys({&read, 1});
  CHECK(read.failure == "");
  CHECK(read.bytes == "anew");
}

TEST_CASE("the loss of power takes only what was not synced") {
  Disk disk;
  for (int turn = 0; turn < 5; ++turn) {
    std::map<std::string, std::string> wanted = disk.read();
    for (int i = 0; i < 50; ++i) {
      std::string name = "s" + std::to_string(turn) + ":" + std::to_string(i);
      REQUIRE(disk.set(name, 10, "value", true) == "");
      wanted[name] = "value";
    }
    std::string last = "unsynced" + std::to_string(turn);
    REQUIRE(disk.set(last, 10, "value", false) == "");
    disk.lose_power();
    CHECK(disk.read() == wanted);
  }
}

TEST_CASE("the loss of power may leave any sectors of writes that replace zeros") {
  Disk disk;
  std::mt19937 random(1);
  std::map<std::string, std::string> wanted;
  Stamp writes = 0;
  auto set = [&](const std::string& name, size_t bytes_max, bool sync) {
    wanted[name] = std::string(random() % bytes_max, random() % 4 == 0 ? '\0' : 'x') + ".";
    REQUIRE(disk.set(name, ++writes << 8 | 1, wanted[name], sync) == "");
  };
  int with_zeros = 0;  // Not in every turn, since a new log may have just begun.
  for (int turn = 0; turn < 60; ++turn) {
    CAPTURE(turn);
    for (auto left = 20 + random() % 20; left > 0; --left) set("synced", 16'000, true);
    with_zeros += disk.log_has_zeros() ? 1 : 0;
    std::vector<std::map<std::string, std::string>> allowed{wanted};
    for (int left = turn % 3; left >= 0; --left) {
      set("unsynced" + std::to_string(left), turn % 2 == 0 ? 2'000 : 90'000, false);
      allowed.push_back(wanted);
    }
    disk.faults->lucky_percent = turn % 5 * 25;
    disk.lose_power();
    wanted = disk.read();
    REQUIRE(std::ranges::find(allowed, wanted) != allowed.end());
  }
  CHECK(with_zeros > 50);
}

TEST_CASE("a directory that another has open keeps the zeros of its log") {
  Disk disk;
  for (int i = 0; i < 30; ++i) REQUIRE(disk.set("k", 10 + i, "v", true) == "");
  RocksStore second;
  CHECK(second.open(disk.options).find("another process") != std::string::npos);
  CHECK(disk.log_has_zeros());
}

TEST_CASE("sync() makes all that was written before survive") {
  Disk disk;
  for (int i = 0; i < 100; ++i) REQUIRE(disk.set("k" + std::to_string(i), 10, "v", false) == "");
  CHECK(disk.store.sync() == "");
  disk.lose_power();
  CHECK(disk.read().size() == 100);
}

TEST_CASE("what a process left to the system survives from the next start on") {
  Disk disk;
  std::map<std::string, std::string> wanted;
  for (int start = 0; start < 3; ++start) {
    std::string name = "k" + std::to_string(start);
    REQUIRE(disk.set(name, 10, "v", false) == "");
    wanted[name] = "v";
    disk.reopen();
  }
  disk.lose_power();
  CHECK(disk.read() == wanted);
}

TEST_CASE("the loss of power between files and while they are merged") {
  Disk disk;
  disk.options.buffer_bytes = size_t{64} << 10;
  disk.reopen();
  std::map<std::string, std::string> wanted;
  for (int turn = 0; turn < 3; ++turn) {
    for (int i = 0; i < 400; ++i) {
      std::string value(1000, static_cast<char>('a' + (i + turn) % 26));
      std::string name = "k" + std::to_string(i % 150);
      REQUIRE(disk.set(name, static_cast<Stamp>(1000 * turn + i + 1) << 8 | 1, value,
                       i % 10 == 9) == "");
      wanted[name] = value;  // The last one is synced, and so are those before it.
    }
    if (turn == 1) CHECK(disk.store.compact() == "");
    disk.lose_power();
    CHECK(disk.read() == wanted);
  }
}

TEST_CASE("a failure is told, and gone when the disk works again") {
  for (bool is_full : {false, true}) {
    for (bool is_sync : {false, true}) {
      CAPTURE(is_full);
      CAPTURE(is_sync);
      Disk disk;
      REQUIRE(disk.set("before", 10, "v", true) == "");
      disk.faults->failure =
          is_full ? IOStatus::NoSpace("no space is left") : IOStatus::IOError("the disk failed");
      (is_sync ? disk.faults->failing_syncs : disk.faults->failing_appends) = 1;
      std::string why = disk.set("during", 10, "v", true);
      CHECK(why.find(is_full ? "no space" : "failed") != std::string::npos);
      disk.resume_until_it_works();
      // Its owner writes anew what was not taken.
      CHECK(disk.set("during", 10, "v", true) == "");
      CHECK(disk.set("after", 10, "v", true) == "");
      std::map<std::string, std::string> wanted = {
          {"before", "v"}, {"during", "v"}, {"after", "v"}, {"probe", "x"}};
      CHECK(disk.read() == wanted);
      disk.lose_power();
      CHECK(disk.read() == wanted);
    }
  }
}

TEST_CASE("a disk that takes nothing is read") {
  Disk disk;
  REQUIRE(disk.set("before", 10, "v", true) == "");
  disk.faults->ending = "";
  disk.faults->failing_appends = 1000;
  CHECK(disk.set("during", 10, "v", true) != "");
  for (int i = 0; i < 3; ++i) {
    bool forgets = false;
    CHECK(disk.store.resume(&forgets) != "");
    CHECK(disk.read() == std::map<std::string, std::string>{{"before", "v"}});
  }
  disk.faults->failing_appends = 0;
  disk.resume_until_it_works();
}

TEST_CASE("a directory that another has open is refused with the reason") {
  Disk disk;
  RocksStore second;
  CHECK(second.open(disk.options).find("another process") != std::string::npos);
}

TEST_CASE("a first start that was cut short keeps nobody from the next one") {
  Disk disk;
  disk.options.path = disk.folder + "/other";
  std::filesystem::create_directories(disk.options.path);
  for (const char* name : {"IDENTITY", "LOCK", "MANIFEST-000001", "000001.dbtmp"}) {
    std::ofstream(disk.options.path + "/" + name) << "begun";
  }
  disk.reopen();
  CHECK(disk.set("a", 10, "v", true) == "");
  disk.reopen();
  CHECK(disk.read() == std::map<std::string, std::string>{{"a", "v"}});
}

TEST_CASE("a snapshot is as the data was") {
  Disk disk;
  CHECK(disk.set("a", 10, "then", false) == "");
  CHECK(disk.store.snapshot(disk.folder + "/copy") == "");
  CHECK(disk.set("a", 20, "now", false) == "");
  disk.options.path = disk.folder + "/copy";
  disk.reopen();
  CHECK(disk.read() == std::map<std::string, std::string>{{"a", "then"}});
}

TEST_CASE("the log leaves the disk when it is shortened") {
  Disk disk;
  for (int i = 0; i < 4; ++i) {
    REQUIRE(disk.set("a", 10 + i, std::string(1 << 20, 'x'), false) == "");
    CHECK(disk.store.figures().log_bytes > 1 << 20);
    if (i % 2 == 0) disk.reopen();
    REQUIRE(disk.store.shorten_log() == "");
    CHECK(disk.store.figures().log_bytes < 100);
    CHECK(std::filesystem::file_size(disk.newest_log()) == disk.store.figures().log_bytes);
  }
}

TEST_CASE("the list of files does not grow with the time that a store is open") {
  Disk disk;
  disk.options.list_bytes_max = 2000;
  disk.reopen();
  for (int i = 0; i < 100; ++i) {
    REQUIRE(disk.set("a", 10 + i, std::to_string(i), true) == "");
    REQUIRE(disk.store.shorten_log() == "");
  }
  size_t bytes = 0;
  for (const auto& each : std::filesystem::directory_iterator(disk.options.path)) {
    if (each.path().filename().string().starts_with("MANIFEST")) bytes += each.file_size();
  }
  CHECK(bytes < 4 * disk.options.list_bytes_max);
  CHECK(disk.store.look() == "");
  CHECK(disk.store.snapshot(disk.folder + "/copy") == "");
  for (const char* name : {"/db", "/copy"}) {
    disk.options.path = disk.folder + name;
    disk.reopen();
    CHECK(disk.read() == std::map<std::string, std::string>{{"a", "99"}});
  }
}

TEST_CASE("a directory that goes is noticed") {
  Disk disk;
  CHECK(disk.store.look() == "");
  std::filesystem::remove_all(disk.options.path);
  CHECK(disk.store.look() != "");
}

}  // namespace
}  // namespace dyno::rocks_store_test
