// SPDX-License-Identifier: Apache-2.0
#include "engine/disk/store/rocks_checkpoints.h"

#include <rocksdb/snapshot.h>
#include <rocksdb/write_batch.h>

#include <algorithm>
#include <optional>
#include <span>

#include "engine/disk/store/rocks_options.h"
#include "engine/disk/store/rocks_status.h"
#include "engine/disk/store/rocks_versions.h"
#include "protocol/shared_bytes.h"

namespace dyno {
namespace {

// The record with the number of the first record of the log that the checkpoints lack.
constexpr std::string_view kEndName = "settled";
// A file with more has many blocks, as a rule.
constexpr size_t kSparseKeysMax = 32'768;

rocksdb::Status add_change(const Change& change, rocksdb::SstFileWriter* file) {
  if (change.bytes.empty()) return change.replaces ? file->Delete(change.key) : rocksdb::Status();
  return change.replaces ? file->Put(change.key, change.bytes)
                         : file->Merge(change.key, change.bytes);
}

// RocksDB holds up writes while compaction is far behind, but no files. So this writes nothing.
rocksdb::Status await_compaction(rocksdb::DB& db) {
  rocksdb::WriteOptions options;
  options.disableWAL = true;
  rocksdb::WriteBatch nothing;
  return db.Write(options, &nothing);
}

}  // namespace

void RocksFailure::OnBackgroundError(rocksdb::BackgroundErrorReason, rocksdb::Status* error) {
  if (error->severity() >= rocksdb::Status::kHardError) (void)note(*error);
}

std::string RocksFailure::note(const rocksdb::Status& status) {
  const std::lock_guard lock(mutex_);
  if (reason_.empty()) reason_ = text(status);
  return text(status);
}

std::string RocksFailure::reason() const {
  const std::lock_guard lock(mutex_);
  return reason_;
}

std::string RocksCheckpoints::read_end(const rocksdb::Snapshot* snapshot, uint64_t* end) const {
  rocksdb::ReadOptions options;
  options.snapshot = snapshot;
  std::string number;
  const rocksdb::Status status = db_.Get(options, RecordKey::other(kEndName).bytes(), &number);
  *end = number_of_name(number);
  return status.IsNotFound() ? std::string() : text(status);
}

std::string RocksCheckpoints::write(const WriteBuffer& buffer, uint64_t end,
                                    const std::function<void()>& pause) {
  if (std::string why = failure_.reason(); !why.empty()) return why;
  const std::string path = db_.GetName() + "/" + std::string(kFileName);
  rocksdb::Options options = db_.GetOptions();
  if (buffer.size() <= kSparseKeysMax) sharpen_filter(&options);
  // After a crash this may be a second name of a file that RocksDB has taken over.
  rocksdb::Status status = options.env->FileExists(path);
  if (status.ok()) status = options.env->DeleteFile(path);
  if (!status.ok() && !status.IsNotFound()) return text(status);
  rocksdb::SstFileWriter file(rocksdb::EnvOptions(options), options, nullptr,
                              /*invalidate_page_cache=*/false);
  status = file.Open(path);
  size_t largest_bytes = 0;
  if (status.ok()) status = fill_file(buffer, end, pause, &file, &largest_bytes);
  rocksdb::ExternalSstFileInfo finished;
  if (status.ok()) status = file.Finish(&finished);
  std::string why = status.ok() ? failure_.note(ingest(finished)) : text(status);
  why.empty() ? note_file(largest_bytes) : options.env->DeleteFile(path).PermitUncheckedError();
  return why;
}

rocksdb::Status RocksCheckpoints::fill_file(const WriteBuffer& buffer, uint64_t end,
                                            const std::function<void()>& pause,
                                            rocksdb::SstFileWriter* file, size_t* largest_bytes) {
  const std::string end_key = RecordKey::other(kEndName).bytes();
  bool has_end = false;
  rocksdb::Status status;
  std::string room;
  const auto add = [&](std::span<const Change> of_key) {
    pause();
    const std::string_view key = of_key.front().key;
    if (key >= end_key && !std::exchange(has_end, true)) {
      status = file->Put(end_key, numbered_name(end));
    }
    if (!status.ok() || key == end_key) return status.ok();
    // Not collections: their compaction takes seconds, for which the next fold here would wait.
    for (const Change& each : of_key) *largest_bytes = std::max(*largest_bytes, each.bytes.size());
    const std::optional<Change> change = fold_.join(of_key, &room);
    status = change ? add_change(*change, file) : not_folded();
    return status.ok();
  };
  if (!buffer.for_each_record(add) || has_end) return status;
  return file->Put(end_key, numbered_name(end));
}

// RocksDB 7 does not note that its list of files fails here. It aborts when it resumes afterwards,
// unless files may not be deleted; and only opening it again makes it write a new list.
rocksdb::Status RocksCheckpoints::ingest(const rocksdb::ExternalSstFileInfo& file) {
  rocksdb::Status status = await_compaction(db_);
  rocksdb::IngestExternalFileOptions options;
  options.move_files = true;
  options.write_global_seqno = false;
  options.verify_file_checksum = false;  // It would only read the system's cache.
  const rocksdb::IngestExternalFileArg order{db_.DefaultColumnFamily(),
                                             {file.file_path},
                                             options,
                                             {file.file_checksum},
                                             {file.file_checksum_func_name}};
  // Without a snapshot, the store's first file would also show in those taken while it is added.
  const rocksdb::ManagedSnapshot before(&db_);
  if (status.ok()) status = db_.DisableFileDeletions();
  if (status.ok()) status = db_.IngestExternalFiles({order});
  return status.ok() ? enable_file_deletions(db_) : status;
}

// A compaction holds a block of each of its files, and a large record is one block. So such files
// must not wait until there are dozens.
void RocksCheckpoints::note_file(size_t largest_bytes) {
  constexpr size_t kFilesMin = 3;
  if (largest_bytes <= SharedBytes::kWorthBytes) return;
  large_bytes_ += largest_bytes;
  if (++large_files_ < kFilesMin || large_bytes_ < kBuffersMax * buffer_bytes_) return;
  large_files_ = large_bytes_ = 0;
  // All checkpoints have this key.
  const std::string key = RecordKey::other(kEndName).bytes();
  const rocksdb::Slice range(key);
  db_.SuggestCompactRange(db_.DefaultColumnFamily(), &range, &range).PermitUncheckedError();
}

}  // namespace dyno
