// SPDX-License-Identifier: Apache-2.0
#include "engine/disk/rocks_log_file.h"

#include <rocksdb/file_system.h>

#include <algorithm>
#include <array>
#include <string>
#include <utility>

#include "engine/disk/log_damage.h"

namespace dyno {
namespace {

using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;

// Zeros double the bytes that are written. That pays after so many syncs in a row of one write of
// at most this size.
constexpr size_t kSmallSyncsLeast = 16;
constexpr size_t kSmallBytes = size_t{16} << 10;

// RocksDB hands over each record by itself, in one piece unless it is of about a megabyte.
class ZeroedLog final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  // `ahead` is the same file once more.
  ZeroedLog(std::unique_ptr<FSWritableFile> file, std::unique_ptr<rocksdb::FSRandomRWFile> ahead)
      : FSWritableFileOwnerWrapper(std::move(file)), ahead_(std::move(ahead)) {}

  IOStatus Append(const rocksdb::Slice& bytes, const IOOptions& options,
                  IODebugContext* context) override {
    const bool may_replace = writes_ == 0 && bytes.size() <= kZeroedWriteBytesMax &&
                             size_ + bytes.size() + kSectorBytes <= zeros_end_;
    if (zeros_end_ != 0 && !may_replace) {
      if (IOStatus status = cut_zeros(options); !status.ok()) return status;
    }
    if (++writes_ > 1 || bytes.size() > kSmallBytes) small_syncs_ = 0;
    size_ += bytes.size();
    return target()->Append(bytes, options, context);
  }
  IOStatus Append(const rocksdb::Slice& bytes, const IOOptions& options,
                  const rocksdb::DataVerificationInfo&, IODebugContext* context) override {
    return Append(bytes, options, context);
  }

  IOStatus Sync(const IOOptions& options, IODebugContext* context) override {
    const bool pays = std::exchange(writes_, 0) == 1 && ++small_syncs_ > kSmallSyncsLeast;
    const bool has_enough = size_ + kZeroedWriteBytesMax + kSectorBytes <= zeros_end_;
    if (pays && !has_enough && !add_zeros(options)) {
      // The disk is nearly full, but may well have room for the next records.
      small_syncs_ = 0;
      return cut_zeros(options);
    }
    return target()->Sync(options, context);
  }
  // RocksDB cuts the file to the size that it knows.
  IOStatus Close(const IOOptions& options, IODebugContext* context) override {
    const IOStatus cut = zeros_end_ == 0 || writes_ == 0 ? IOStatus::OK() : cut_zeros(options);
    const IOStatus closed = target()->Close(options, context);
    return cut.ok() ? closed : cut;
  }

 private:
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
    IOStatus status = target()->Sync(options, nullptr);
    if (status.ok()) status = target()->Truncate(size_, options, nullptr);
    return status.ok() ? target()->Sync(options, nullptr) : status;
  }

  const std::unique_ptr<rocksdb::FSRandomRWFile> ahead_;
  size_t size_ = 0;       // Of the records.
  size_t zeros_end_ = 0;  // 0: there are none.
  size_t writes_ = 0;     // Since the last sync.
  size_t small_syncs_ = 0;
};

class ZeroedLogs final : public rocksdb::FileSystemWrapper {
 public:
  using FileSystemWrapper::FileSystemWrapper;

  IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                           std::unique_ptr<rocksdb::FSWritableFile>* file,
                           IODebugContext* context) override {
    IOStatus status = target()->NewWritableFile(path, options, file, context);
    if (!status.ok() || !path.ends_with(".log")) return status;
    std::unique_ptr<rocksdb::FSRandomRWFile> ahead;
    status = target()->NewRandomRWFile(path, options, &ahead, context);
    if (status.ok()) *file = std::make_unique<ZeroedLog>(std::move(*file), std::move(ahead));
    return status;
  }
  const char* Name() const override { return "dyno.zeroed_logs"; }
};

}  // namespace

std::shared_ptr<rocksdb::FileSystem> with_zeroed_logs(
    const std::shared_ptr<rocksdb::FileSystem>& files) {
  return std::make_shared<ZeroedLogs>(files);
}

}  // namespace dyno
