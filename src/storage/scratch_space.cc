// SPDX-License-Identifier: Apache-2.0
#include "src/storage/scratch_space.h"

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <utility>

namespace dyno {

void ScratchSpace::remove_former(const std::string& path) {
  std::error_code ignored;
  const bool is_store = std::filesystem::exists(path + "/CURRENT", ignored);
  if (is_store) std::filesystem::remove_all(path, ignored);
}

void ScratchSpace::reclaim() {
  constexpr uint64_t kWorthBytes = uint64_t{16} << 20;
  if (erased_ * 2 <= records_ || store_.figures().disk_bytes < kWorthBytes) return;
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
  records_ = erased_ = 0;
  return store_.erase_all();
}

}  // namespace dyno
