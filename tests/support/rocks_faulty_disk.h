// SPDX-License-Identifier: Apache-2.0
//
// A disk for RocksDB that remembers how much of each file was synced, can lose the rest, and can
// fail.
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

#include "engine/disk/log_damage.h"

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
  std::string ending = ".log";
  std::string containing;  // Its name also has this in it.
  IOStatus failure = IOStatus::IOError("the disk failed");
  IOStatus link_failure;  // Of all hard links.

  // Runs in place of a presync, which therefore saves nothing from a loss of power.
  std::function<IOStatus()> presync = [] { return IOStatus::OK(); };

  // Of the sectors that replaced zeros and were not synced, so many in a hundred survive.
  unsigned lucky_percent = 0;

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
  IOStatus NewRandomRWFile(const std::string& path, const rocksdb::FileOptions& options,
                           std::unique_ptr<rocksdb::FSRandomRWFile>* made,
                           rocksdb::IODebugContext* context) override {
    IOStatus status = target()->NewRandomRWFile(path, options, made, context);
    if (status.ok() && path.ends_with(".log"))
      *made = std::make_unique<LogAgain>(*this, std::move(*made));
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
      if (path_.ends_with(".log")) disk_.synced_room_[path_] = std::filesystem::file_size(path_);
      return status;
    }

    FaultyDisk& disk_;
    std::string path_;
    size_t size_;
  };

  struct LogAgain final : rocksdb::FSRandomRWFileOwnerWrapper {
    LogAgain(FaultyDisk& owner, std::unique_ptr<rocksdb::FSRandomRWFile>&& file)
        : FSRandomRWFileOwnerWrapper(std::move(file)), disk(owner) {}
    IOStatus Sync(const rocksdb::IOOptions&, rocksdb::IODebugContext*) override {
      return disk.presync();
    }

    FaultyDisk& disk;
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
