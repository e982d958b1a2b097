// SPDX-License-Identifier: Apache-2.0
#include "src/os/gentle_pace.h"

#include <sys/resource.h>

#include <chrono>
#include <ctime>
#include <thread>
#include <utility>

#include "engine/base/system_clock.h"

namespace dyno {
namespace {

int64_t read_cpu_clock_us(clockid_t clock) {
  timespec time{};
  ::clock_gettime(clock, &time);
  return time.tv_sec * 1'000'000 + time.tv_nsec / 1000;
}

}  // namespace

bool GentlePace::has_other_work(int64_t now_us) {
  constexpr int64_t kLookUs = 20'000;
  constexpr int64_t kIdleShare = 20;
  if (now_us - looked_us_ < kLookUs) return has_other_work_;
  const int64_t others_us =
      read_cpu_clock_us(CLOCK_PROCESS_CPUTIME_ID) - read_cpu_clock_us(CLOCK_THREAD_CPUTIME_ID);
  const int64_t used_us = others_us - std::exchange(others_cpu_us_, others_us);
  has_other_work_ = used_us * kIdleShare > now_us - std::exchange(looked_us_, now_us);
  return has_other_work_;
}

void GentlePace::step() {
  constexpr int64_t kSliceUs = 250;
  constexpr int64_t kRestUs = 4 * kSliceUs;
  constexpr int64_t kScarceUs = 200'000;
  const int64_t now_us = monotonic_us();
  if (now_us - slice_began_us_ < kSliceUs) return;
  rusage usage{};
  ::getrusage(RUSAGE_THREAD, &usage);
  const bool was_preempted = std::exchange(preemptions_, usage.ru_nivcsw) != usage.ru_nivcsw;
  if (has_other_work(now_us) && was_preempted) rests_until_us_ = now_us + kScarceUs;
  if (now_us < rests_until_us_) std::this_thread::sleep_for(std::chrono::microseconds(kRestUs));
  slice_began_us_ = monotonic_us();
}

}  // namespace dyno
