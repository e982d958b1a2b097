// SPDX-License-Identifier: Apache-2.0
#include "engine/disk/rocks_journal.h"

#include <pthread.h>
#include <rocksdb/convenience.h>
#include <rocksdb/db.h>
#include <rocksdb/sst_file_writer.h>
#include <rocksdb/write_batch.h>

#include <optional>
#include <span>
#include <utility>

#include "protocol/check.h"

namespace dyno {
namespace {

// The record with the key of the first page that is not settled.
constexpr std::string_view kSettledName = "settled";

std::string page_key(uint64_t number) {
  std::string key;
  for (int shift = 56; shift >= 0; shift -= 8) key.push_back(static_cast<char>(number >> shift));
  return key;
}

uint64_t page_number(std::string_view key) {
  uint64_t number = 0;
  for (const char byte : key) number = number << 8 | static_cast<uint8_t>(byte);
  return number;
}

std::string text(const rocksdb::Status& status) {
  return status.ok() ? std::string() : status.ToString();
}

// DB::SyncWAL() ends the process if the last write to the log has failed, in builds of RocksDB that
// have assertions, as Debian's does. A write of nothing returns the error.
rocksdb::Status sync_log(rocksdb::DB& db) {
  rocksdb::WriteOptions options;
  options.sync = true;
  rocksdb::WriteBatch nothing;
  return db.Write(options, &nothing);
}

rocksdb::Status add_change(const Change& change, rocksdb::SstFileWriter* file) {
  if (change.bytes.empty()) return change.replaces ? file->Delete(change.key) : rocksdb::Status();
  return change.replaces ? file->Put(change.key, change.bytes)
                         : file->Merge(change.key, change.bytes);
}

}  // namespace

Journal::Journal(rocksdb::DB& db, rocksdb::ColumnFamilyHandle& pages, RecordFold& fold,
                 size_t buffer_bytes)
    : db_(db),
      pages_(pages),
      fold_(fold),
      buffer_bytes_(buffer_bytes),
      filling_(std::make_shared<WriteBuffer>()) {}

Journal::~Journal() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  changed_.notify_all();
  if (thread_.joinable()) thread_.join();
}

std::string Journal::read_settled(const rocksdb::Snapshot* snapshot, uint64_t* end) const {
  rocksdb::ReadOptions options;
  options.snapshot = snapshot;
  std::string first;
  const rocksdb::Status status = db_.Get(options, RecordKey::other(kSettledName).bytes(), &first);
  *end = page_number(first);
  return status.IsNotFound() ? std::string() : text(status);
}

std::string Journal::open() {
  if (std::string why = read_settled(nullptr, &settled_end_); !why.empty()) return why;
  next_page_ = sealed_end_ = settled_end_;
  const std::unique_ptr<rocksdb::Iterator> page(db_.NewIterator({}, &pages_));
  for (page->Seek(page_key(settled_end_)); page->Valid(); page->Next()) {
    const uint64_t number = page_number(page->key().ToStringView());
    if (!filling_->add(page->value().ToString())) {
      return "Corruption: page " + std::to_string(number) + " of the journal is malformed";
    }
    next_page_ = number + 1;
  }
  if (page->status().ok()) thread_ = std::thread([this] { run(); });
  return text(page->status());
}

std::string Journal::write(std::string changes, bool sync) {
  const std::lock_guard in_order(writing_);
  std::unique_lock lock(mutex_);
  std::string why = filling_->memory_bytes() < buffer_bytes_ ? failure_ : seal(lock);
  if (!why.empty()) return why;
  lock.unlock();
  rocksdb::WriteOptions options;
  options.sync = sync;
  why = text(db_.Put(options, &pages_, page_key(next_page_++), changes));
  if (!why.empty()) return why;
  lock.lock();
  const bool is_added = filling_->add(std::move(changes));
  DYNO_CHECK(is_added);
  return {};
}

std::string Journal::sync() {
  return text(sync_log(db_));
}

std::string Journal::seal(std::unique_lock<std::mutex>& lock) {
  if (std::string why = await_thread(lock); !why.empty() || filling_->empty()) return why;
  sealed_ = std::exchange(filling_, std::make_shared<WriteBuffer>());
  sealed_end_ = next_page_;
  changed_.notify_all();
  return {};
}

std::string Journal::await_thread(std::unique_lock<std::mutex>& lock) {
  changed_.wait(lock, [this] { return sealed_ == nullptr || !failure_.empty(); });
  return failure_;
}

std::string Journal::settle() {
  if (std::string why = resume(); !why.empty()) return why;
  std::unique_lock in_order(writing_);
  std::unique_lock lock(mutex_);
  if (std::string why = seal(lock); !why.empty()) return why;
  in_order.unlock();
  const uint64_t end = sealed_end_;
  changed_.wait(lock, [&] { return settled_end_ >= end || !failure_.empty(); });
  if (!failure_.empty()) return failure_;
  lock.unlock();
  return text(db_.Flush({}, &pages_));
}

std::string Journal::resume() {
  std::unique_lock lock(mutex_);
  if (failure_.empty() || is_broken_) return failure_;
  failure_.clear();
  changed_.notify_all();
  return await_thread(lock);
}

void Journal::trim() {
  std::unique_lock lock(mutex_);
  if (!failure_.empty()) return;
  const std::string key = page_key(settled_end_);
  lock.unlock();
  const rocksdb::Slice end(key);
  const rocksdb::Status status = rocksdb::DeleteFilesInRange(&db_, &pages_, nullptr, &end, false);
  if (status.ok()) return;
  lock.lock();
  failure_ = text(status);
  is_broken_ = true;
  changed_.notify_all();
}

bool Journal::is_broken() const {
  const std::lock_guard lock(mutex_);
  return is_broken_;
}

std::string Journal::drop_settled(const rocksdb::Snapshot* snapshot, Unsettled* found) const {
  std::vector<Change>& changes = found->changes;
  if (changes.empty()) return {};
  uint64_t end = 0;
  if (std::string why = read_settled(snapshot, &end); !why.empty()) return why;
  if (end > found->older_end) {
    changes.clear();
  } else if (end == found->older_end) {
    changes.erase(changes.begin(), changes.begin() + static_cast<ptrdiff_t>(found->older_count));
  }
  return {};
}

Journal::Figures Journal::figures() const {
  const std::lock_guard lock(mutex_);
  Figures figures{filling_->size(), filling_->memory_bytes()};
  if (sealed_ == nullptr) return figures;
  figures.is_full = figures.memory_bytes >= buffer_bytes_;
  figures.changes += sealed_->size();
  figures.memory_bytes += sealed_->memory_bytes();
  return figures;
}

// --- The thread ---------------------------------------------------------------------------------

void Journal::run() {
  ::pthread_setname_np(::pthread_self(), "journal");
  for (;;) {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [this] { return stopping_ || (sealed_ != nullptr && failure_.empty()); });
    if (stopping_) return;
    const std::shared_ptr<const WriteBuffer> buffer = sealed_;
    const uint64_t end = sealed_end_;
    lock.unlock();
    const rocksdb::Status status = add_file(*buffer, end);
    lock.lock();
    if (status.ok()) {
      sealed_.reset();
      settled_end_ = end;
    } else {
      failure_ = text(status);
    }
    lock.unlock();
    changed_.notify_all();
    trim();
  }
}

rocksdb::Status Journal::add_file(const WriteBuffer& buffer, uint64_t end) {
  const std::string path = db_.GetName() + "/" + std::string(kFileName);
  const rocksdb::Options options = db_.GetOptions();
  // After a crash this may be a second name of a file that RocksDB has taken over.
  rocksdb::Status status = options.env->FileExists(path);
  if (status.ok()) status = options.env->DeleteFile(path);
  if (!status.ok() && !status.IsNotFound()) return status;
  rocksdb::SstFileWriter file(rocksdb::EnvOptions(options), options, nullptr,
                              /*invalidate_page_cache=*/false);
  status = file.Open(path);
  if (status.ok()) status = fill_file(buffer, end, &file);
  if (status.ok()) status = file.Finish();
  if (status.ok()) status = sync_log(db_);
  rocksdb::IngestExternalFileOptions ingest;
  ingest.move_files = true;
  ingest.write_global_seqno = false;
  if (status.ok()) status = db_.IngestExternalFile({path}, ingest);
  if (!status.ok()) options.env->DeleteFile(path).PermitUncheckedError();
  return status;
}

rocksdb::Status Journal::fill_file(const WriteBuffer& buffer, uint64_t end,
                                   rocksdb::SstFileWriter* file) {
  rocksdb::Status status;
  std::string room;
  auto add = [&](std::span<const Change> of_key) {
    const std::optional<Change> change = fold_.join(of_key, &room);
    status = change ? add_change(*change, file)
                    : rocksdb::Status::Corruption("the changes of a key cannot be folded");
    return status.ok();
  };
  std::vector<Change> changes;
  for (uint32_t slot = 0; slot < kSlotCount; ++slot) {
    buffer.find(static_cast<SlotIndex>(slot), &changes);
    if (!for_each_key(changes, add)) return status;
    changes.clear();
  }
  buffer.find(RecordKey::kOther, &changes);
  const std::string settled_key = RecordKey::other(kSettledName).bytes();
  const std::string first_unsettled = page_key(end);
  changes.push_back({settled_key, first_unsettled, true});
  (void)for_each_key(changes, add);
  return status;
}

}  // namespace dyno
