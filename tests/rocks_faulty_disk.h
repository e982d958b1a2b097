// SPDX-License-Identifier: Apache-2.0
//
// A disk for RocksDB that remembers how much of each file was synced, can lose the rest, and can
// fail.
#pragma once

#include <doctest/doctest.h>
#include <rocksdb/file_system.h>

#include <atomic>
#include <filesystem>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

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
  std::string ending = ".log";
  IOStatus failure = IOStatus::IOError("the disk failed");

  // Nothing changes any more, and then what was not synced is lost.
  void cut_power() { is_off_.store(true); }
  void lose_unsynced() {
    std::lock_guard lock(mutex_);
    for (const auto& [path, size] : synced_) {
      std::error_code error;
      if (std::filesystem::exists(path)) std::filesystem::resize_file(path, size, error);
      CHECK_FALSE(error);
    }
    synced_.clear();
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
      if (disk_.fails(&disk_.failing_appends, path_)) return disk_.failure;
      size_ += bytes.size();
      return FSWritableFileOwnerWrapper::Append(bytes, options, context);
    }
    IOStatus Append(const rocksdb::Slice& bytes, const rocksdb::IOOptions& options,
                    const rocksdb::DataVerificationInfo&,
                    rocksdb::IODebugContext* context) override {
      return Append(bytes, options, context);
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
      if (status.ok()) disk_.synced_[path_] = size_;
      return status;
    }

    FaultyDisk& disk_;
    std::string path_;
    size_t size_;
  };

  static IOStatus off() { return IOStatus::IOError("the power is off"); }
  bool fails(std::atomic<int>* left, const std::string& path) {
    return left->load() > 0 && path.ends_with(ending) && spared.fetch_sub(1) <= 0 &&
           left->fetch_sub(1) > 0;
  }

  std::atomic<bool> is_off_{false};
  std::mutex mutex_;
  std::map<std::string, size_t> synced_;  // Guarded by mutex_.
};

}  // namespace dyno
