// SPDX-License-Identifier: Apache-2.0
//
// Whether a durable node spares the keys that its policy could evict, and moves values instead.
//
// A volatile- policy takes only keys with a deadline. Where the others do not fit in memory, each
// value that came back from disk would push out such keys, until none is left. So these are spared,
// and the values of the others move, as long as more keys are cold than have a deadline. They are
// spared, too, if memory overflows while the node catches up: what it takes in had room before, or
// elsewhere. Their own values never move, or a cache would fill the disk: when no other value can,
// sparing is *in vain*, and they are evicted after all, until some values have come back.
//
// One thread calls look() and stop(); any may call the rest.
#pragma once

#include <atomic>
#include <cstdint>

namespace dyno {

class Sparing {
 public:
  struct Facts {
    int64_t maxmemory_bytes = 0;
    bool is_volatile = false;  // The policy.
    bool has_room = false;
    bool moves_nothing = false;
    bool is_catching_up = false;
    bool is_mostly_cold = false;  // More keys are cold than have a deadline.
  };

  [[nodiscard]] bool is_on() const { return is_on_.load(); }
  [[nodiscard]] bool is_in_vain() const { return is_in_vain_.load(); }

  void look(const Facts& facts) {
    if (facts.has_room || facts.moves_nothing) {
      is_in_vain_.store(!facts.has_room);
      if (!facts.is_catching_up) overflows_.store(false);
    }
    if (movable_bytes_.load() > facts.maxmemory_bytes / kRetryShare) is_in_vain_.store(false);
    if (!is_in_vain()) movable_bytes_.store(0);
    is_on_.store(facts.is_volatile && !is_in_vain() && (overflows_.load() || facts.is_mostly_cold));
  }
  // The policy evicts nothing.
  void stop() { is_on_.store(false); }
  // Memory is beyond its limit while the node catches up.
  void note_overflow() {
    overflows_.store(true);
    is_on_.store(true);
  }
  // The value of a key without a deadline has come back from disk.
  void note_movable(int64_t bytes) { movable_bytes_ += bytes; }

 private:
  // Each attempt that is in vain holds writers back for a moment, so the next one waits for values
  // of this part of maxmemory.
  static constexpr int64_t kRetryShare = 50;

  std::atomic<bool> is_on_{false};
  std::atomic<bool> is_in_vain_{false};
  std::atomic<bool> overflows_{false};
  std::atomic<int64_t> movable_bytes_{0};  // Since it became in vain.
};

}  // namespace dyno
