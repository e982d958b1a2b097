// SPDX-License-Identifier: Apache-2.0
#include "engine/disk/rocks_log_file.h"

#include <algorithm>
#include <array>
#include <filesystem>
#include <string>
#include <utility>

#include "engine/disk/log_damage.h"
#include "protocol/check.h"

namespace dyno {
namespace {

using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;

// Zeros double the bytes that are written. That pays after so many syncs in a row of one write of
// at most this size.
constexpr size_t kSmallSyncsLeast = 16;
constexpr size_t kSmallWriteBytes = size_t{16} << 10;

// RocksDB hands over each record by itself, in one piece unless it is of about a megabyte.
class LogFile final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  // `ahead` is the same file once more.
  LogFile(std::unique_ptr<FSWritableFile> file, std::shared_ptr<rocksdb::FSRandomRWFile> ahead,
          std::atomic<bool>* sync_failed)
      : FSWritableFileOwnerWrapper(std::move(file)),
        ahead_(std::move(ahead)),
        sync_failed_(*sync_failed) {}

  IOStatus Append(const rocksdb::Slice& bytes, const IOOptions& options,
                  IODebugContext* context) override {
    const bool may_replace = writes_ == 0 && bytes.size() <= kZeroedWriteBytesMax &&
                             size_ + bytes.size() + kSectorBytes <= zeros_end_;
    if (zeros_end_ != 0 && !may_replace) {
      if (IOStatus status = cut_zeros(options); !status.ok()) return status;
    }
    if (++writes_ > 1 || bytes.size() > kSmallWriteBytes) small_syncs_ = 0;
    IOStatus status = target()->Append(bytes, options, context);
    if (status.ok()) size_ += bytes.size();
    // A part of a record before zeros would look damaged.
    if (!status.ok() && zeros_end_ != 0) cut_zeros(options).PermitUncheckedError();
    return status;
  }
  IOStatus Append(const rocksdb::Slice& bytes, const IOOptions& options,
                  const rocksdb::DataVerificationInfo&, IODebugContext* context) override {
    return Append(bytes, options, context);
  }

  IOStatus Sync(const IOOptions& options, IODebugContext*) override {
    const bool pays = std::exchange(writes_, 0) == 1 && ++small_syncs_ > kSmallSyncsLeast;
    const bool has_enough = size_ + kZeroedWriteBytesMax + kSectorBytes <= zeros_end_;
    if (pays && !has_enough && !add_zeros(options)) {
      // The disk is nearly full, but may well have room for the next records.
      small_syncs_ = 0;
      return cut_zeros(options);
    }
    return sync(options);
  }
  // RocksDB cuts the file to the size that it knows.
  IOStatus Close(const IOOptions& options, IODebugContext* context) override {
    const IOStatus cut = zeros_end_ == 0 || writes_ == 0 ? IOStatus::OK() : cut_zeros(options);
    const IOStatus closed = target()->Close(options, context);
    return cut.ok() ? closed : cut;
  }

 private:
  IOStatus sync(const IOOptions& options) {
    IOStatus status = target()->Sync(options, nullptr);
    if (!status.ok()) sync_failed_.store(true);
    return status;
  }
  // Page by page: Linux would cache more as one unit, and write all of that with each sync.
  bool add_zeros(const IOOptions& options) {
    static constexpr std::array<char, 4096> kPage{};
    zeros_end_ = std::max(zeros_end_, size_);
    while (zeros_end_ + kPage.size() <= size_ + kZerosAheadMax) {
      const size_t count = kPage.size() - zeros_end_ % kPage.size();
      if (!ahead_->Write(zeros_end_, {kPage.data(), count}, options, nullptr).ok()) return false;
      zeros_end_ += count;
    }
    return true;
  }
  // The last write must not have gaps once the zeros are gone, and the next one must not meet them.
  IOStatus cut_zeros(const IOOptions& options) {
    zeros_end_ = 0;
    IOStatus status = sync(options);
    if (status.ok()) status = target()->Truncate(size_, options, nullptr);
    return status.ok() ? sync(options) : status;
  }

  const std::shared_ptr<rocksdb::FSRandomRWFile> ahead_;
  std::atomic<bool>& sync_failed_;
  size_t size_ = 0;       // Of the records.
  size_t zeros_end_ = 0;  // 0: there are none.
  size_t writes_ = 0;     // Since the last sync.
  size_t small_syncs_ = 0;
};

}  // namespace

LogFiles::LogFiles(const std::shared_ptr<FileSystem>& files, std::string folder,
                   std::atomic<bool>* sync_failed)
    : FileSystemWrapper(files), folder_(std::move(folder)), sync_failed_(sync_failed) {}

IOStatus LogFiles::NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                   std::unique_ptr<rocksdb::FSWritableFile>* file,
                                   IODebugContext* context) {
  if (!is_log(path)) return target()->NewWritableFile(path, options, file, context);
  IOStatus status = last_.empty() ? IOStatus::OK() : sync_file(*target(), last_);
  if (!status.ok()) sync_failed_->store(true);
  if (status.ok()) status = target()->NewWritableFile(path, options, file, context);
  std::unique_ptr<rocksdb::FSRandomRWFile> ahead;
  if (status.ok()) status = target()->NewRandomRWFile(path, options, &ahead, context);
  if (!status.ok()) return status;
  last_ = path;
  const std::lock_guard lock(mutex_);
  current_ = std::move(ahead);
  *file = std::make_unique<LogFile>(std::move(*file), current_, sync_failed_);
  return status;
}

IOStatus LogFiles::presync() {
  std::unique_lock lock(mutex_);
  const auto log = current_;
  lock.unlock();
  DYNO_CHECK(log != nullptr);
  IOStatus status = log->Sync({}, nullptr);
  if (!status.ok()) sync_failed_->store(true);
  return status;
}

// A snapshot has copies of logs, in a folder that is renamed afterwards.
bool LogFiles::is_log(const std::string& path) const {
  std::error_code error;
  const std::filesystem::path parts(path);
  if (parts.extension() != ".log") return false;
  // In doubt, it gets the care of one.
  return std::filesystem::equivalent(parts.parent_path(), folder_, error) || error;
}

IOStatus sync_file(rocksdb::FileSystem& files, const std::string& path) {
  std::unique_ptr<rocksdb::FSWritableFile> file;
  const IOStatus status = files.ReopenWritableFile(path, {}, &file, nullptr);
  return status.ok() ? file->Fsync({}, nullptr) : status;
}

}  // namespace dyno
