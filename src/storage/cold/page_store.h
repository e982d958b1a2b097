// SPDX-License-Identifier: Apache-2.0
//
// The pages of large collections (engine/paging/pager.h), in a scratch store of their own under
// storage.path. It is opened with the first page, so that a node without any pays nothing.
//
//   other record := page                    under the name number:u64 (big-endian)
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <span>
#include <string>

#include "engine/disk/store/rocks_store.h"
#include "engine/paging/page_disk.h"
#include "src/storage/cold/pending_reads.h"
#include "src/storage/cold/scratch_space.h"
#include "src/storage/host/storage_context.h"

namespace dyno {

class PageStore final : public PageDisk {
 public:
  // Deletes the pages of an earlier process. REQUIRES: no other process uses storage.path.
  static void remove_former(const StorageContext& context);
  // Calls remove_former().
  explicit PageStore(const StorageContext& context);

  struct Figures {
    std::string write_failure;  // Why the disk takes no pages at the moment.
    RocksStore::Figures store;
  };
  // Any thread.
  [[nodiscard]] Figures figures() const;
  [[nodiscard]] bool is_failing() const;
  [[nodiscard]] int64_t waited_us() const { return reads_.waited_us(); }

  // --- PageDisk ---
  [[nodiscard]] std::string read(uint64_t number, std::string* bytes) override;
  [[nodiscard]] std::string write(std::span<const Record> records) override;
  [[nodiscard]] std::string erase(std::span<const uint64_t> numbers) override;
  [[nodiscard]] std::string erase_all() override;

 private:
  [[nodiscard]] RocksStore::Options options() const;
  [[nodiscard]] std::string write(RocksStore::Batch& batch);
  // Returns its argument.
  std::string note(std::string failure);

  const StorageContext& context_;
  RocksStore store_;
  PendingReads reads_;
  std::atomic<bool> is_open_{false};
  bool is_shut_ = false;  // Emptying it has failed, and has to be repeated before a write.
  mutable std::mutex mutex_;
  std::string write_failure_;  // Guarded by mutex_.
  ScratchSpace space_;         // Ends first.
};

}  // namespace dyno
