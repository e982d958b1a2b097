// SPDX-License-Identifier: Apache-2.0
//
// Holds back the clients of a process that has stood still, until it knows whether its ring has
// removed it meanwhile (src/server/resume_watch.h). Thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <ctime>

namespace dyno {

class ResumeFence {
 public:
  // The others take a node for down after this much silence, at the earliest.
  static constexpr int64_t kStillMs = 600;

  // For each request. Network threads may resume before the watch does, so the fence closes by
  // itself.
  [[nodiscard]] bool holds() {
    if (now_ms() <= open_until_ms_.load(std::memory_order_relaxed)) [[likely]]
      return false;
    has_held_.store(true);
    return true;
  }

  // Keeps it open for kStillMs more. False if it has closed, which it then stays until open().
  [[nodiscard]] bool keep_open() {
    const int64_t at_ms = now_ms();
    if (at_ms > open_until_ms_.load()) return false;
    open_until_ms_.store(at_ms + kStillMs);
    return true;
  }
  void open() { open_until_ms_.store(now_ms() + kStillMs); }
  // Whether a request was held back since the last call.
  [[nodiscard]] bool take_held() { return has_held_.exchange(false); }

 private:
  [[nodiscard]] static int64_t now_ms() {
    timespec now{};
    ::clock_gettime(CLOCK_MONOTONIC_COARSE, &now);
    return now.tv_sec * 1000 + now.tv_nsec / 1'000'000;
  }

  std::atomic<int64_t> open_until_ms_{INT64_MAX};
  std::atomic<bool> has_held_{false};
};

}  // namespace dyno
