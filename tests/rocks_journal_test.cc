// SPDX-License-Identifier: Apache-2.0
//
// How the journal of a store is read back from a disk that fails.
#include <doctest/doctest.h>
#include <rocksdb/file_system.h>
#include <unistd.h>

#include <atomic>
#include <filesystem>

#include "engine/disk/rocks_store.h"

namespace dyno {
namespace {

using rocksdb::IOStatus;

// Fails one read of a data file.
class FlakyDisk final : public rocksdb::FileSystemWrapper {
 public:
  FlakyDisk() : FileSystemWrapper(Default()) {}

  IOStatus NewRandomAccessFile(const std::string& path, const rocksdb::FileOptions& options,
                               std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                               rocksdb::IODebugContext* context) override {
    const IOStatus status = target()->NewRandomAccessFile(path, options, file, context);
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

TEST_CASE("a page that cannot be read is not taken for a gap") {
  const std::string folder =
      std::filesystem::temp_directory_path() / ("dyno-journal-" + std::to_string(::getpid()));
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
  put("settled");
  REQUIRE(store.compact() == "");
  put("in a file of one family");
  REQUIRE(store.snapshot(folder + "/snapshot") == "");
  store.close();
  REQUIRE(store.open(options) == "");
  put("in the log, for the other");
  for (int reads = 0; disk->reads_left < 0; ++reads) {
    store.close();
    disk->reads_left = reads;
    const std::string why = store.open(options);
    CHECK_MESSAGE((why.empty() || RocksStore::may_pass(why)), why);
  }
  store.close();
  std::filesystem::remove_all(folder);
}

}  // namespace
}  // namespace dyno
