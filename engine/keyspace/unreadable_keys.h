// SPDX-License-Identifier: Apache-2.0
//
// Cold keys (cold_keys.h) whose values have failed to come back. Digests are in memory and show no
// difference, so only this makes a replica ask the others for a sound copy
// (ring/repair/restoration.h).
//
// Nothing is dropped for being here: this may be the last copy, and the disk may work again. The
// value gives way only when another has arrived, and it still cannot be read (lost_keys.h).
//
// Only hashes of names are kept. One that is missing is added by the next failure, and one too many
// costs a needless pull. Thread-safe. Times are monotonic.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <mutex>
#include <string_view>
#include <tuple>
#include <vector>

#include "protocol/token.h"

namespace dyno {

class UnreadableKeys {
 public:
  static constexpr size_t kCountMax = 65'536;  // Then all are forgotten.
  static constexpr int64_t kPatienceMs = 30'000;
  // Between two attempts to replace a value. Asking makes the other node read its own, so two that
  // both fail would otherwise ask each other without end.
  static constexpr int64_t kRestMs = 10'000;
  static constexpr int64_t kKeptMs = 600'000;  // After its last failure, about.

  enum class State : uint8_t {
    kSound,
    kFailing,    // That may pass.
    kBroken,     // It is damaged, or has failed for kPatienceMs.
    kDue,        // The same, and it is to be replaced.
    kReplacing,  // Repair pulls it although its version is equal.
  };

  void note_failure(SlotIndex slot, int db, std::string_view name, bool may_pass, int64_t now_ms);
  // The value was read, or is obsolete.
  void remove(SlotIndex slot, int db, std::string_view name);
  // Some pages of it were read, which says nothing about damaged ones.
  void note_progress(SlotIndex slot, int db, std::string_view name);
  void clear();
  // To be called now and then.
  void expire(int64_t now_ms);

  // From kDue to kReplacing. Returns the slots of these keys.
  [[nodiscard]] std::vector<SlotIndex> begin_replacing();
  // From kReplacing to kBroken.
  void end_replacing();

  [[nodiscard]] size_t size() const { return size_.load(); }
  [[nodiscard]] State state_of(SlotIndex slot, int db, std::string_view name) const;
  // kBroken, or further.
  [[nodiscard]] bool has_broken(SlotIndex slot) const;

 private:
  struct Failure {
    State state = State::kFailing;
    int64_t due_ms = 0;  // From then on, a failure makes it kDue.
    int64_t last_ms = 0;
  };

  mutable std::mutex mutex_;
  // By slot, database and hash. Guarded by mutex_, as are the next two.
  std::map<std::tuple<SlotIndex, int, size_t>, Failure> failures_;
  bool has_due_ = false;
  int64_t expired_ms_ = 0;
  std::atomic<size_t> size_{0};
};

}  // namespace dyno
