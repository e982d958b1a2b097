// SPDX-License-Identifier: Apache-2.0
#include "src/storage/cold/scratch_space.h"

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <utility>
#include <vector>

namespace dyno {

void ScratchSpace::remove_former(const std::string& path) {
  std::error_code ignored;
  const bool is_store = std::filesystem::exists(path + "/CURRENT", ignored);
  if (is_store) std::filesystem::remove_all(path, ignored);
}

std::string ScratchSpace::write(RocksStore::Batch& batch) {
  constexpr size_t kSampleBytes = size_t{32} << 10;
  std::vector<std::pair<size_t, size_t>> sizes;
  std::string_view rest = batch.changes();
  while (const std::optional<Change> change = Change::take(&rest)) {
    sizes.emplace_back(std::hash<std::string_view>()(change->key), change->bytes.size());
  }
  if (std::string why = store_.write(batch, /*sync=*/false); !why.empty()) return why;
  for (const auto& [hash, bytes] : sizes) {
    if (const auto former = sampled_bytes_.extract(hash)) {
      live_bytes_ -= former.mapped();
      erased_bytes_ += former.mapped();
    }
    // A smaller record is drawn with a chance by its size, and stands for the others.
    if (hash % kSampleBytes < bytes)
      live_bytes_ += sampled_bytes_[hash] = std::max(bytes, kSampleBytes);
  }
  return {};
}

void ScratchSpace::reclaim() {
  constexpr uint64_t kWorthBytes = uint64_t{16} << 20;
  const bool are_many = erased_ * 2 > records_;
  if (!are_many && erased_bytes_ <= std::max(live_bytes_, kWorthBytes / 2)) return;
  const uint64_t disk_bytes = store_.figures().disk_bytes;
  if (disk_bytes < kWorthBytes || (!are_many && erased_bytes_ * 2 <= disk_bytes)) return;
  erased_bytes_ = 0;
  records_ -= std::min(records_, std::exchange(erased_, 0));
  // One that has not begun yet will see these erasures, too.
  if (is_due_.exchange(true)) return;
  rewriting_.post([this] {
    is_due_.store(false);
    if (const std::string why = store_.compact(); !why.empty()) {
      log_.write(LogLevel::kVerbose, "erased records stay on disk", {{"error", why}});
    }
  });
}

std::string ScratchSpace::erase_all() {
  // The store that is opened instead compacts again.
  store_.end_compacting();
  records_ = erased_ = live_bytes_ = erased_bytes_ = 0;
  sampled_bytes_.clear();
  return store_.erase_all();
}

}  // namespace dyno
