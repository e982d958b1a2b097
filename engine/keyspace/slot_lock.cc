// SPDX-License-Identifier: Apache-2.0
#include "engine/keyspace/slot_lock.h"

#include <linux/futex.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "engine/base/system_clock.h"

namespace dyno {
namespace {

constexpr int kSpins = 100;

void pause_processor() {
#if defined(__x86_64__)
  __builtin_ia32_pause();
#elif defined(__aarch64__)
  asm volatile("isb");  // `yield` takes no time on most of them.
#endif
}

}  // namespace

bool SlotLock::spin() {
  for (int i = 0; i < kSpins; ++i) {
    uint32_t expected = kFree;
    if (state_.load(std::memory_order_relaxed) == kFree &&
        state_.compare_exchange_strong(expected, kHeld, std::memory_order_acquire)) {
      return true;
    }
    pause_processor();
  }
  return false;
}

bool SlotLock::lock_contended(int64_t patience_us) {
  if (spin()) return true;
  if (SleepMark::current != nullptr) SleepMark::current->set();
  const int64_t end_us = patience_us == kForEver ? 0 : monotonic_us() + patience_us;
  // Whoever gives up has left the state as it must be for the others that sleep.
  while (state_.exchange(kHeldWithSleepers, std::memory_order_acquire) != kFree) {
    timespec left{};
    if (patience_us != kForEver) {
      const int64_t left_us = end_us - monotonic_us();
      if (left_us <= 0) return false;
      left = {.tv_sec = left_us / 1'000'000, .tv_nsec = left_us % 1'000'000 * 1000};
    }
    const timespec* timeout = patience_us == kForEver ? nullptr : &left;
    ::syscall(SYS_futex, &state_, FUTEX_WAIT_PRIVATE, kHeldWithSleepers, timeout, nullptr, 0);
  }
  return true;
}

void SlotLock::wake() {
  ::syscall(SYS_futex, &state_, FUTEX_WAKE_PRIVATE, 1, nullptr, nullptr, 0);
}

}  // namespace dyno
