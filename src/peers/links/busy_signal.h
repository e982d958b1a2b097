// SPDX-License-Identifier: Apache-2.0
//
// Tells the other nodes that this one is busy, and not dead, while the thread of lane 0 is too busy
// to send heartbeats. They then neither take it for down nor elect another leader.
//
// That thread is busy if it uses the processor, or if a long command runs whose slots it may be
// waiting for. Otherwise it hangs, as it does after kBusyUsMax in any case, and nothing is sent.
#pragma once

#include <time.h>

#include <atomic>
#include <cstdint>
#include <mutex>
#include <string_view>
#include <vector>

namespace dyno {

class BusySignal {
 public:
  class Link {
   public:
    // Any thread: queues whole messages, and sends what the socket takes.
    virtual void interject(std::string_view bytes) = 0;

   protected:
    ~Link() = default;
  };

  static constexpr int64_t kPeriodUs = 100'000;
  static constexpr int64_t kBusyUsMax = 10'000'000;

  // These three are for the thread of lane 0.
  void note_turn(int64_t now_us);
  // Its own links that are up.
  void set_links(std::vector<Link*> links);
  void forget(const Link& link);

  // For one other thread, several times in a period.
  void look(int64_t now_us, bool has_long_command);

 private:
  std::atomic<int64_t> turned_us_{0};  // 0: not yet.
  std::atomic<clockid_t> cpu_clock_{};
  int64_t looked_us_ = 0;
  int64_t cpu_ns_ = 0;  // At that look.
  std::mutex mutex_;
  std::vector<Link*> links_;  // Guarded by mutex_.
};

}  // namespace dyno
