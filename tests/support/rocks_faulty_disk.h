// SPDX-License-Identifier: Apache-2.0
//
// A disk for RocksDB and the log that remembers how much of each file was synced, can lose the
// rest, and can fail.
#pragma once

#include <doctest/doctest.h>
#include <rocksdb/file_system.h>

#include <algorithm>
#include <atomic>
#include <filesystem>
#include <fstream>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <random>
#include <string>
#include <utility>

#include "engine/disk/log/segment.h"
#include "engine/disk/store/rocks_store.h"

namespace dyno {

class FaultyDisk final : public rocksdb::FileSystemWrapper {
 public:
  using IOStatus = rocksdb::IOStatus;

  FaultyDisk() : FileSystemWrapper(rocksdb::FileSystem::Default()) {}
  const char* Name() const override { return "FaultyDisk"; }

  // The next so many of these fail, after those that are spared; the file's name ends so.
  std::atomic<int> spared{0};
  std::atomic<int> failing_appends{0};
  std::atomic<int> failing_syncs{0};
  size_t taken_percent = 0;  // Of the bytes of an append that fails.
  std::string ending = ".wal";
  std::string containing;  // Its name also has this in it.
  IOStatus failure = IOStatus::IOError("the disk failed");
  IOStatus link_failure;  // Of all hard links.

  // Runs during each sync of a segment, which saves nothing that is written meanwhile.
  std::function<IOStatus()> during_sync = [] { return IOStatus::OK(); };

  // Of the sectors that replaced zeros and were not synced, so many in a hundred survive.
  unsigned lucky_percent = 0;

  // For a store on that disk.
  static RocksStore::Options options(const std::shared_ptr<FaultyDisk>& disk, std::string path) {
    return {.path = std::move(path), .files = disk, .segments = [disk](std::string folder) {
              return std::make_unique<Segments>(*disk, std::move(folder));
            }};
  }

  // Nothing changes any more, and then what was not synced is lost.
  void cut_power() { is_off_.store(true); }
  void lose_unsynced() {
    std::lock_guard lock(mutex_);
    for (const auto& [path, size] : synced_) {
      std::error_code error;
      if (!std::filesystem::exists(path)) continue;
      const size_t room = synced_room_[path];
      std::filesystem::resize_file(path, std::max(size, room), error);
      CHECK_FALSE(error);
      if (room > size) lose_sectors(path, size, room);
    }
    synced_.clear();
    synced_room_.clear();
    is_off_.store(false);
  }

  IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                           std::unique_ptr<rocksdb::FSWritableFile>* made,
                           rocksdb::IODebugContext* context) override {
    if (is_off_) return off();
    IOStatus status = target()->NewWritableFile(path, options, made, context);
    if (!status.ok()) return status;
    {
      std::lock_guard lock(mutex_);
      synced_[path] = 0;
    }
    *made = std::make_unique<File>(*this, path, std::move(*made));
    return status;
  }
  IOStatus ReopenWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                              std::unique_ptr<rocksdb::FSWritableFile>* made,
                              rocksdb::IODebugContext* context) override {
    if (is_off_) return off();
    IOStatus status = target()->ReopenWritableFile(path, options, made, context);
    if (!status.ok()) return status;
    size_t size = std::filesystem::file_size(path);
    *made = std::make_unique<File>(*this, path, std::move(*made), size);
    return status;
  }
  IOStatus RenameFile(const std::string& from, const std::string& to,
                      const rocksdb::IOOptions& options,
                      rocksdb::IODebugContext* context) override {
    if (is_off_) return off();
    std::lock_guard lock(mutex_);
    if (auto found = synced_.find(from); found != synced_.end()) {
      synced_[to] = found->second;
      synced_.erase(from);
    }
    return target()->RenameFile(from, to, options, context);
  }
  IOStatus LinkFile(const std::string& from, const std::string& to,
                    const rocksdb::IOOptions& options, rocksdb::IODebugContext* context) override {
    if (!link_failure.ok()) return link_failure;
    return is_off_ ? off() : target()->LinkFile(from, to, options, context);
  }
  IOStatus DeleteFile(const std::string& path, const rocksdb::IOOptions& options,
                      rocksdb::IODebugContext* context) override {
    return is_off_ ? off() : target()->DeleteFile(path, options, context);
  }

 private:
  class File final : public rocksdb::FSWritableFileOwnerWrapper {
   public:
    File(FaultyDisk& disk, std::string path, std::unique_ptr<rocksdb::FSWritableFile>&& file,
         size_t size = 0)
        : FSWritableFileOwnerWrapper(std::move(file)),
          disk_(disk),
          path_(std::move(path)),
          size_(size) {}

    IOStatus Append(const rocksdb::Slice& bytes, const rocksdb::IOOptions& options,
                    rocksdb::IODebugContext* context) override {
      if (disk_.is_off_) return off();
      if (disk_.fails(&disk_.failing_appends, path_)) {
        const rocksdb::Slice part(bytes.data(), bytes.size() * disk_.taken_percent / 100);
        CHECK(FSWritableFileOwnerWrapper::Append(part, options, context).ok());
        return disk_.failure;
      }
      size_ += bytes.size();
      return FSWritableFileOwnerWrapper::Append(bytes, options, context);
    }
    IOStatus Append(const rocksdb::Slice& bytes, const rocksdb::IOOptions& options,
                    const rocksdb::DataVerificationInfo&,
                    rocksdb::IODebugContext* context) override {
      return Append(bytes, options, context);
    }
    IOStatus Truncate(uint64_t size, const rocksdb::IOOptions& options,
                      rocksdb::IODebugContext* context) override {
      if (disk_.is_off_) return off();
      const std::lock_guard lock(disk_.mutex_);
      // The new size may reach the disk before what was written.
      CHECK_GE(disk_.synced_[path_], size);
      return FSWritableFileOwnerWrapper::Truncate(size, options, context);
    }
    IOStatus Sync(const rocksdb::IOOptions& options, rocksdb::IODebugContext* context) override {
      return synced(FSWritableFileOwnerWrapper::Sync(options, context));
    }
    IOStatus Fsync(const rocksdb::IOOptions& options, rocksdb::IODebugContext* context) override {
      return synced(FSWritableFileOwnerWrapper::Fsync(options, context));
    }

   private:
    IOStatus synced(IOStatus status) {
      if (disk_.is_off_) return off();
      if (disk_.fails(&disk_.failing_syncs, path_)) return disk_.failure;
      std::lock_guard lock(disk_.mutex_);
      if (!status.ok()) return status;
      disk_.synced_[path_] = size_;
      return status;
    }

    FaultyDisk& disk_;
    std::string path_;
    size_t size_;
  };

  struct Segment final : SegmentFile {
    Segment(FaultyDisk& owner, std::string name, SharedSegmentFile real)
        : disk(owner), path(std::move(name)), file(std::move(real)) {}

    std::string write(uint64_t offset, std::span<const std::string_view> parts) override {
      if (disk.is_off_) return off().ToString();
      std::string bytes;
      for (const std::string_view part : parts) bytes += part;
      const bool fails = disk.fails(&disk.failing_appends, path);
      const std::string_view taken(bytes.data(),
                                   bytes.size() * (fails ? disk.taken_percent : 100) / 100);
      CHECK(file->write(offset, {&taken, 1}) == "");
      if (!fails && bytes[0] != '\0') size = offset + bytes.size();
      return fails ? disk.failure.ToString() : "";
    }
    std::string truncate(uint64_t bytes) override {
      return disk.is_off_ ? off().ToString() : file->truncate(bytes);
    }
    std::string read(uint64_t offset, std::span<char> bytes) override {
      return file->read(offset, bytes);
    }
    std::string sync() override {
      std::error_code error;
      const size_t written = size;
      const size_t room = std::filesystem::file_size(path, error);
      if (const IOStatus status = disk.during_sync(); !status.ok()) return status.ToString();
      if (disk.is_off_) return off().ToString();
      if (disk.fails(&disk.failing_syncs, path)) return disk.failure.ToString();
      const std::lock_guard lock(disk.mutex_);
      disk.synced_[path] = written;
      disk.synced_room_[path] = room;
      return {};
    }

    FaultyDisk& disk;
    const std::string path;
    const SharedSegmentFile file;
    std::atomic<size_t> size{std::filesystem::file_size(path)};  // Without the zeros ahead.
  };

  struct Segments final : LogFolder {
    Segments(FaultyDisk& owner, std::string path)
        : disk(owner), real(segments_in(std::move(path))) {}

    std::string list(std::vector<Listed>* segments) override { return real->list(segments); }
    std::string create(uint64_t first, SharedSegmentFile* file) override {
      if (disk.is_off_) return off().ToString();
      const std::lock_guard lock(disk.mutex_);
      disk.synced_[path_of(first)] = disk.synced_room_[path_of(first)] = 0;
      return wrap(real->create(first, file), first, file);
    }
    std::string open(uint64_t first, SharedSegmentFile* file) override {
      return wrap(real->open(first, file), first, file);
    }
    std::string remove(uint64_t first) override {
      return disk.is_off_ ? off().ToString() : real->remove(first);
    }
    std::string sync() override { return {}; }
    [[nodiscard]] std::string path_of(uint64_t first) const override {
      return real->path_of(first);
    }
    std::string wrap(std::string why, uint64_t first, SharedSegmentFile* file) {
      if (why.empty()) *file = std::make_shared<Segment>(disk, path_of(first), *file);
      return why;
    }

    FaultyDisk& disk;
    const std::unique_ptr<LogFolder> real;
  };

  void lose_sectors(const std::string& path, size_t at, size_t end) {
    std::fstream file(path, std::ios::binary | std::ios::in | std::ios::out);
    while (at < end) {
      const std::string zeros(std::min(kSectorBytes - at % kSectorBytes, end - at), '\0');
      if (random_() % 100 >= lucky_percent) file.seekp(static_cast<std::streamoff>(at)) << zeros;
      at += zeros.size();
    }
  }
  static IOStatus off() { return IOStatus::IOError("the power is off"); }
  bool fails(std::atomic<int>* left, const std::string& path) {
    return left->load() > 0 && path.ends_with(ending) && path.find(containing) != path.npos &&
           spared.fetch_sub(1) <= 0 && left->fetch_sub(1) > 0;
  }

  std::atomic<bool> is_off_{false};
  std::mutex mutex_;
  std::map<std::string, size_t> synced_;       // Guarded by mutex_.
  std::map<std::string, size_t> synced_room_;  // The sizes of logs, with their zeros. Likewise.
  std::mt19937 random_{1};
};

}  // namespace dyno
