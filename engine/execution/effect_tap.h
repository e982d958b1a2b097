// SPDX-License-Identifier: Apache-2.0
//
// A recorder that listens in on effects for a while, in front of the one that stamps them, if the
// node has such a one. A process has at most one tap. Thread-safe.
#pragma once

#include <atomic>
#include <mutex>

#include "engine/execution/executor.h"

namespace dyno {

class EffectTap : public EffectRecorder {
 public:
  // The key whose effect this thread is recording. Not for kExpired, kEvicted and kFlush.
  static constinit inline thread_local Key* recording = nullptr;

  // Null on a node whose writes get no stamps.
  [[nodiscard]] static EffectRecorder* stamper_of(const Executor& executor) {
    EffectRecorder* front = executor.recorder();
    const EffectTap* tap = known.load();
    return tap != nullptr && front == tap ? tap->behind() : front;
  }
  static void set_stamper(Executor& executor, EffectRecorder* stamper) {
    const std::lock_guard lock(changes);
    EffectTap* tap = known.load();
    if (tap == nullptr || executor.recorder() != tap) return executor.set_recorder(stamper);
    tap->behind_.store(stamper);
  }

 protected:
  ~EffectTap() override { known.store(nullptr); }

  [[nodiscard]] EffectRecorder* behind() const { return behind_.load(); }
  // REQUIRES: all slots are locked.
  void listen(Executor& executor, bool listens) {
    const std::lock_guard lock(changes);
    known.store(this);
    behind_.store(stamper_of(executor));
    executor.set_recorder(listens ? this : behind());
  }

 private:
  static inline std::atomic<EffectTap*> known{nullptr};
  static inline std::mutex changes;

  std::atomic<EffectRecorder*> behind_{nullptr};
};

}  // namespace dyno
