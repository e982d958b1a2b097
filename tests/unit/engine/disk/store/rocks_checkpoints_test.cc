// SPDX-License-Identifier: Apache-2.0
//
// The files that the checkpoints of a store make, and how they are read back after failures.
#include <doctest/doctest.h>
#include <rocksdb/file_system.h>
#include <unistd.h>

#include <atomic>
#include <filesystem>

#include "engine/disk/store/rocks_store.h"

namespace dyno::rocks_checkpoints_test {
namespace {

using rocksdb::IOStatus;

std::string new_folder() {
  return std::filesystem::temp_directory_path() /
         ("dyno-checkpoints-" + std::to_string(::getpid()));
}

// Fails one read of a data file.
class FlakyDisk final : public rocksdb::FileSystemWrapper {
 public:
  FlakyDisk() : FileSystemWrapper(Default()) {}

  IOStatus NewRandomAccessFile(const std::string& path, const rocksdb::FileOptions& options,
                               std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                               rocksdb::IODebugContext* context) override {
    IOStatus status = target()->NewRandomAccessFile(path, options, file, context);
    if (status.ok()) *file = std::make_unique<File>(std::move(*file), reads_left);
    return status;
  }
  const char* Name() const override { return "flaky"; }

  std::atomic<int> reads_left{-1};

 private:
  struct File final : rocksdb::FSRandomAccessFileOwnerWrapper {
    File(std::unique_ptr<FSRandomAccessFile> file, std::atomic<int>& reads_left)
        : FSRandomAccessFileOwnerWrapper(std::move(file)), left(reads_left) {}
    IOStatus Read(uint64_t at, size_t size, const rocksdb::IOOptions& options, rocksdb::Slice* read,
                  char* room, rocksdb::IODebugContext* context) const override {
      if (left-- == 0) return IOStatus::IOError("flaky");
      return target()->Read(at, size, options, read, room, context);
    }

    std::atomic<int>& left;
  };
};

TEST_CASE("the index of a file takes little memory, even with long keys") {
  constexpr size_t kKeys = 2000;
  constexpr size_t kKeyBytes = 8000;
  RocksStore store;
  const std::string folder = new_folder();
  REQUIRE(store.open({.path = folder + "/db", .cache_bytes = 0}) == "");
  RocksStore::Batch batch;
  for (size_t i = 0; i < kKeys; ++i) {
    batch.put({0, 0, std::to_string(i) + std::string(kKeyBytes, 'k')}, "value");
  }
  REQUIRE(store.write(batch, /*sync=*/false) == "");
  REQUIRE(store.shorten_log() == "");
  CHECK(store.figures().memory_bytes < kKeys * kKeyBytes / 8);
  store.close();
  std::filesystem::remove_all(folder);
}

TEST_CASE("a store that is set aside is not replaced by the one that it has succeeded") {
  const std::string path = new_folder();
  std::filesystem::create_directories(path + "/db");
  std::filesystem::create_directories(path + "/db.succeeded/CURRENT");
  const StoreFolder folder(path + "/db");
  CHECK(folder.set_aside(path + "/damaged", 1) == "");
  CHECK_FALSE(folder.has_store());
  std::filesystem::remove_all(path);
}

TEST_CASE("a failed attempt to set a store aside loses neither its end nor its successor") {
  const std::string path = new_folder();
  for (const char* each : {"/db", "/db.successor", "/damaged/db/earlier"}) {
    std::filesystem::create_directories(path + each);
  }
  const StoreFolder folder(path + "/db");
  CHECK(folder.set_aside(path + "/damaged", 7) != "");
  std::filesystem::remove_all(path + "/damaged");
  CHECK(folder.set_aside(path + "/damaged", 8) == "");
  CHECK(StoreFolder(path + "/damaged/db").ended_ms() == 7);
  CHECK(std::filesystem::exists(path + "/damaged/db/successor"));
  std::filesystem::remove_all(path);
}

TEST_CASE("a checkpoint that cannot be read is not taken for damage") {
  const std::string folder = new_folder();
  const auto disk = std::make_shared<FlakyDisk>();
  RocksStore::Options options;
  options.path = folder + "/db";
  options.files = disk;
  RocksStore store;
  const auto put = [&](std::string_view name) {
    RocksStore::Batch batch;
    batch.put(name, "value");
    REQUIRE(store.write(batch, /*sync=*/true) == "");
  };
  REQUIRE(store.open(options) == "");
  put("in a checkpoint");
  REQUIRE(store.compact() == "");
  put("in that of a snapshot");
  REQUIRE(store.snapshot(folder + "/snapshot") == "");
  store.close();
  REQUIRE(store.open(options) == "");
  put("in the log");
  for (int reads = 0; disk->reads_left < 0; ++reads) {
    store.close();
    disk->reads_left = reads;
    const std::string why = store.open(options);
    CHECK_MESSAGE((why.empty() || is_transient(why)), why);
  }
  store.close();
  std::filesystem::remove_all(folder);
}

}  // namespace
}  // namespace dyno::rocks_checkpoints_test
