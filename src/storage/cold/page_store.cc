// SPDX-License-Identifier: Apache-2.0
#include "src/storage/cold/page_store.h"

#include <utility>

#include "src/storage/host/store_options.h"

namespace dyno {
namespace {

constexpr const char* kPagesFolder = "pages";

}  // namespace

void PageStore::remove_former(const StorageContext& context) {
  ScratchSpace::remove_former(store_options(context, kPagesFolder).path);
}

PageStore::PageStore(const StorageContext& context)
    : context_(context), space_(store_, context.log) {
  remove_former(context);
}

RocksStore::Options PageStore::options() const {
  // This is the node's second store, and its records come in ascending order.
  constexpr size_t kPageBufferShare = 4;
  RocksStore::Options options = store_options(context_, kPagesFolder);
  options.is_scratch = true;
  options.buffer_bytes /= kPageBufferShare;
  return options;
}

std::string PageStore::read(uint64_t number, std::string* bytes) {
  const PendingReads::Read pending(reads_);
  return store_.get(numbered_name(number), bytes);
}

std::string PageStore::write(std::span<const Record> records) {
  RocksStore::Batch batch;
  for (const Record& each : records) batch.put(numbered_name(each.number), each.bytes);
  space_.note_written(records.size());
  return note(write(batch));
}

std::string PageStore::erase(std::span<const uint64_t> numbers) {
  RocksStore::Batch batch;
  for (uint64_t number : numbers) batch.erase(numbered_name(number));
  std::string failure = note(write(batch));
  if (failure.empty()) space_.note_erased(numbers.size());
  space_.reclaim();
  return failure;
}

std::string PageStore::write(RocksStore::Batch& batch) {
  std::string failure;
  if (!is_open_.load()) {
    failure = store_.open(options());
    is_open_.store(failure.empty());
  } else if (is_shut_) {
    failure = erase_all();
  } else if (is_failing()) {
    bool forgets = false;
    (void)store_.resume(&forgets);
  }
  return failure.empty() ? space_.write(batch) : failure;
}

std::string PageStore::erase_all() {
  std::string failure = is_open_.load() ? space_.erase_all() : std::string();
  is_shut_ = !failure.empty();
  return note(std::move(failure));
}

std::string PageStore::note(std::string failure) {
  {
    const std::lock_guard lock(mutex_);
    if (std::exchange(write_failure_, failure).empty() == failure.empty()) return failure;
  }
  context_.log.write(
      failure.empty() ? LogLevel::kNotice : LogLevel::kWarning,
      failure.empty() ? "the disk takes pages again" : "large collections cannot be moved to disk",
      {{"error", failure}});
  return failure;
}

bool PageStore::is_failing() const {
  const std::lock_guard lock(mutex_);
  return !write_failure_.empty();
}

PageStore::Figures PageStore::figures() const {
  Figures figures;
  if (is_open_.load()) figures.store = store_.figures();
  const std::lock_guard lock(mutex_);
  figures.write_failure = write_failure_;
  return figures;
}

}  // namespace dyno
