// SPDX-License-Identifier: Apache-2.0
//
// RocksDB as the checkpoints of a store (checkpointer.h). It needs several times as long to log,
// sort and flush a record as the engine does for the command that wrote it. So it gets no writes at
// all, but each checkpoint as a sorted file, which it takes over as it is.
//
// Functions that return a string return the reason for a failure, empty on success.
#pragma once

#include <rocksdb/db.h>
#include <rocksdb/listener.h>
#include <rocksdb/sst_file_writer.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <mutex>
#include <string>
#include <string_view>

#include "engine/disk/checkpoint/checkpointer.h"
#include "engine/disk/checkpoint/record.h"

namespace dyno {

// Why RocksDB takes no more files, if so: nothing helps then but to open it again. Thread-safe.
class RocksFailure final : public rocksdb::EventListener {
 public:
  void OnBackgroundError(rocksdb::BackgroundErrorReason, rocksdb::Status* error) override;
  // Returns its text.
  std::string note(const rocksdb::Status& status);
  [[nodiscard]] std::string reason() const;

 private:
  mutable std::mutex mutex_;
  std::string reason_;
};

class RocksCheckpoints final : public Checkpoints {
 public:
  // The file that is being written, in the store's directory.
  static constexpr std::string_view kFileName = "checkpoint.new";

  // The first three must outlive this.
  RocksCheckpoints(rocksdb::DB& db, RecordFold& fold, RocksFailure& failure, size_t buffer_bytes)
      : db_(db), fold_(fold), failure_(failure), buffer_bytes_(buffer_bytes) {}

  // One thread at a time.
  [[nodiscard]] std::string write(const WriteBuffer& buffer, uint64_t end,
                                  const std::function<void()>& pause) override;
  // The first record of the log that the snapshot lacks; null: that the database lacks. Any thread.
  [[nodiscard]] std::string read_end(const rocksdb::Snapshot* snapshot, uint64_t* end) const;

 private:
  [[nodiscard]] rocksdb::Status fill_file(const WriteBuffer& buffer, uint64_t end,
                                          const std::function<void()>& pause,
                                          rocksdb::SstFileWriter* file, size_t* largest_bytes);
  [[nodiscard]] rocksdb::Status ingest(const rocksdb::ExternalSstFileInfo& file);
  void note_file(size_t largest_bytes);

  rocksdb::DB& db_;
  RecordFold& fold_;
  RocksFailure& failure_;
  const size_t buffer_bytes_;
  // The files with a large record since compaction was last asked for, and the sum of the largest
  // of each.
  size_t large_files_ = 0;
  size_t large_bytes_ = 0;
};

}  // namespace dyno
