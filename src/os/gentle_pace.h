// SPDX-License-Identifier: Apache-2.0
//
// Holds long work to a fifth of a processor while the process has other work, and processors are
// scarce. A low priority would not do: the thread may then be kept waiting while it has a lock.
// For one thread.
#pragma once

#include <cstdint>

namespace dyno {

class GentlePace {
 public:
  // To be called often, without any lock. It may sleep for a millisecond.
  void step();

 private:
  // Whether the other threads have been busy lately.
  [[nodiscard]] bool has_other_work(int64_t now_us);

  int64_t slice_began_us_ = 0;
  int64_t rests_until_us_ = 0;
  int64_t preemptions_ = 0;
  int64_t looked_us_ = 0;
  int64_t others_cpu_us_ = 0;  // Then.
  bool has_other_work_ = false;
};

}  // namespace dyno
