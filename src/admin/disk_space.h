// SPDX-License-Identifier: Apache-2.0
//
// What a node's directory takes of its disk, and what is free there. A thread of its own looks,
// since a disk may hang. Thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <filesystem>
#include <utility>

#include "src/os/side_thread.h"

namespace dyno {

class DiskSpace {
 public:
  explicit DiskSpace(std::filesystem::path directory) : directory_(std::move(directory)) {
    renew();
  }

  // Starts another look, unless one is under way.
  void renew();

  // Both are negative while unknown. Snapshots do not count, since they share files with the data.
  [[nodiscard]] int64_t used_bytes() const { return used_bytes_.load(); }
  [[nodiscard]] int64_t free_bytes() const { return free_bytes_.load(); }

 private:
  void look();

  const std::filesystem::path directory_;
  std::atomic<int64_t> used_bytes_{-1};
  std::atomic<int64_t> free_bytes_{-1};
  std::atomic<bool> is_looking_{false};
  SideThread thread_{"disk_space"};  // Ends first.
};

}  // namespace dyno
