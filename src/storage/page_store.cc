// SPDX-License-Identifier: Apache-2.0
#include "src/storage/page_store.h"

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <utility>

#include "src/server.h"
#include "src/storage/storage.h"

namespace dyno {

PageStore::PageStore(Server& server) : server_(server) {
  // If they cannot be deleted, opening the store fails later and says why.
  std::error_code ignored;
  const bool is_store = std::filesystem::exists(options().path + "/CURRENT", ignored);
  if (is_store) std::filesystem::remove_all(options().path, ignored);
}

PageStore::~PageStore() {
  if (is_open_.load()) store_.end_compacting();
}

RocksStore::Options PageStore::options() const {
  // This is the node's second store, and its records come in ascending order.
  constexpr size_t kBufferShare = 4;
  RocksStore::Options options = store_options(server_, "pages");
  options.is_scratch = true;
  options.buffer_bytes /= kBufferShare;
  return options;
}

std::string PageStore::read(uint64_t number, std::string* bytes) {
  return store_.get(numbered_name(number), bytes);
}

std::string PageStore::write(std::span<const Record> records) {
  RocksStore::Batch batch;
  for (const Record& each : records) batch.put(numbered_name(each.number), each.bytes);
  records_ += records.size();
  return note(write(batch));
}

std::string PageStore::erase(std::span<const uint64_t> numbers) {
  RocksStore::Batch batch;
  for (uint64_t number : numbers) batch.erase(numbered_name(number));
  std::string failure = note(write(batch));
  if (failure.empty()) erased_ += numbers.size();
  compact_if_mostly_erased();
  return failure;
}

void PageStore::compact_if_mostly_erased() {
  constexpr uint64_t kWorthBytes = uint64_t{16} << 20;
  if (erased_ * 2 <= records_ || store_.figures().disk_bytes < kWorthBytes) return;
  records_ -= std::min(records_, std::exchange(erased_, 0));
  // One that has not begun yet will see these erasures, too.
  if (is_compaction_due_.exchange(true)) return;
  compacting_.post([this] {
    is_compaction_due_.store(false);
    if (const std::string why = store_.compact(); !why.empty()) {
      server_.log().write(LogLevel::kVerbose, "pages were not compacted", {{"error", why}});
    }
  });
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
  return failure.empty() ? store_.write(batch, false) : failure;
}

std::string PageStore::erase_all() {
  // It would wait for a compaction. The store that it opens instead compacts again.
  if (is_open_.load()) store_.end_compacting();
  std::string failure = is_open_.load() ? store_.erase_all() : std::string();
  is_shut_ = !failure.empty();
  records_ = erased_ = 0;
  return note(std::move(failure));
}

std::string PageStore::note(std::string failure) {
  {
    const std::lock_guard lock(mutex_);
    if (std::exchange(write_failure_, failure).empty() == failure.empty()) return failure;
  }
  server_.log().write(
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
