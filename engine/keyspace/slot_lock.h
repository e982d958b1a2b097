// SPDX-License-Identifier: Apache-2.0
//
// The lock of a slot: four bytes, two nanoseconds when free. A thread that finds it taken spins for
// about as long as a short command lasts, then sleeps in the kernel until it is woken, so that a
// preempted holder costs no processor time (the mutex of Drepper, "Futexes Are Tricky", section 5).
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>

namespace dyno {

// While a SleepMark exists, its thread sets `mark` to `value` before it sleeps on any slot's lock,
// so that others see that its work may take long. One at a time for each thread.
class SleepMark {
 public:
  SleepMark(std::atomic<uint64_t>* mark, uint64_t value) : mark_(mark), value_(value) {
    current = this;
  }
  ~SleepMark() { current = nullptr; }
  SleepMark(const SleepMark&) = delete;
  SleepMark& operator=(const SleepMark&) = delete;

  [[nodiscard]] bool is_set() const { return is_set_; }

 private:
  friend class SlotLock;
  void set() {
    if (!is_set_) mark_->store(value_, std::memory_order_release);
    is_set_ = true;
  }

  static constinit inline thread_local SleepMark* current = nullptr;

  std::atomic<uint64_t>* const mark_;
  const uint64_t value_;
  bool is_set_ = false;
};

class SlotLock {
 public:
  using Guard = std::unique_lock<SlotLock>;
  static constexpr int64_t kForEver = INT64_MAX;

  void lock() {
    uint32_t expected = kFree;
    if (!state_.compare_exchange_strong(expected, kHeld, std::memory_order_acquire)) [[unlikely]] {
      (void)lock_contended(kForEver);
    }
  }
  // Waits no longer than `patience_us`; false if it did not get the lock.
  [[nodiscard]] bool lock_within(int64_t patience_us) {
    return try_lock() || lock_contended(patience_us);
  }
  [[nodiscard]] bool try_lock() {
    uint32_t expected = kFree;
    return state_.compare_exchange_strong(expected, kHeld, std::memory_order_acquire);
  }
  // Waits for as long as a short command lasts, but not for a script. False when it is still taken.
  [[nodiscard]] bool try_lock_soon() { return try_lock() || spin(); }
  // The same two for a scope. The guard is false if it did not get the lock.
  [[nodiscard]] Guard guard_within(int64_t patience_us) {
    return lock_within(patience_us) ? Guard(*this, std::adopt_lock) : Guard();
  }
  [[nodiscard]] Guard guard_soon() {
    return try_lock_soon() ? Guard(*this, std::adopt_lock) : Guard();
  }
  void unlock() {
    if (state_.exchange(kFree, std::memory_order_release) == kHeldWithSleepers) [[unlikely]]
      wake();
  }
  // Some thread holds the lock, or did a moment ago.
  [[nodiscard]] bool is_locked() const { return state_.load(std::memory_order_relaxed) != kFree; }
  // For the holder: another thread waits for it, or has.
  [[nodiscard]] bool is_awaited() const {
    return state_.load(std::memory_order_relaxed) == kHeldWithSleepers;
  }

 private:
  static constexpr uint32_t kFree = 0;
  static constexpr uint32_t kHeld = 1;
  static constexpr uint32_t kHeldWithSleepers = 2;

  [[nodiscard]] bool spin();
  bool lock_contended(int64_t patience_us);
  void wake();

  std::atomic<uint32_t> state_{kFree};
};

}  // namespace dyno
