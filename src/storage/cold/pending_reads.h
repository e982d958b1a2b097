// SPDX-License-Identifier: Apache-2.0
//
// The reads that a disk has not answered yet, to tell whether it hangs (disk_watch.h). Thread-safe.
#pragma once

#include <cstdint>
#include <mutex>
#include <set>

#include "engine/base/system_clock.h"

namespace dyno {

class PendingReads {
 public:
  // A read is pending while this exists. It must not wait for anything else meanwhile.
  class Read {
   public:
    explicit Read(PendingReads& all) : all_(all) {
      const std::lock_guard lock(all_.mutex_);
      place_ = all_.began_us_.insert(monotonic_us());
    }
    ~Read() {
      const std::lock_guard lock(all_.mutex_);
      all_.began_us_.erase(place_);
    }
    Read(const Read&) = delete;
    Read& operator=(const Read&) = delete;

   private:
    PendingReads& all_;
    std::multiset<int64_t>::iterator place_;
  };

  // How long the oldest one has taken so far; 0: there is none.
  [[nodiscard]] int64_t waited_us() const {
    const std::lock_guard lock(mutex_);
    return began_us_.empty() ? 0 : monotonic_us() - *began_us_.begin();
  }

 private:
  mutable std::mutex mutex_;
  std::multiset<int64_t> began_us_;
};

}  // namespace dyno
