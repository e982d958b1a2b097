// SPDX-License-Identifier: Apache-2.0
//
// The reasons for which commands that write are refused at present. Thread-safe.
#pragma once

#include <mutex>
#include <string>
#include <utility>

#include "engine/execution/executor.h"

namespace dyno {

class WriteRefusals {
 public:
  explicit WriteRefusals(Executor& executor) : executor_(executor) {}

  // All take the error for clients, or an empty text when the reason is gone.
  void set_for_disk(std::string error, bool spares_removals) {
    const std::lock_guard lock(mutex_);
    for_disk_ = std::move(error);
    spares_removals_ = spares_removals;
    apply();
  }
  void set_for_rdb(std::string error) {
    const std::lock_guard lock(mutex_);
    for_rdb_ = std::move(error);
    apply();
  }
  void set_for_role(std::string error) {
    const std::lock_guard lock(mutex_);
    for_role_ = std::move(error);
    apply();
  }
  void set_for_tombstones(std::string error) {
    const std::lock_guard lock(mutex_);
    for_tombstones_ = std::move(error);
    apply();
  }

 private:
  void apply() {
    const std::string& other = for_role_.empty() ? for_rdb_ : for_role_;
    if (other.empty() && for_disk_.empty()) {
      return executor_.set_write_refusal(for_tombstones_, /*spares_removals=*/true);
    }
    executor_.set_write_refusal(other.empty() ? for_disk_ : other,
                                spares_removals_ && other.empty());
  }

  Executor& executor_;
  std::mutex mutex_;
  std::string for_disk_;  // Guarded by mutex_, as is what follows.
  std::string for_rdb_;
  std::string for_role_;
  std::string for_tombstones_;
  bool spares_removals_ = false;
};

}  // namespace dyno
