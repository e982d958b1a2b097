// SPDX-License-Identifier: Apache-2.0
//
// Requests that wait for the disk: for room, for the warm-up, or for their values. Those that wait
// for the key locks of a transaction are woken in the same way.
//
// The disk wakes only a thread that has asked for it. So whoever finds that it has to wait calls
// await_disk() and then looks again, since the disk may have progressed in between.
#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <utility>

#include "engine/execution/executor.h"
#include "src/network/loop/run_queue.h"

namespace dyno {

class RingGate;
class Spill;
class Storage;

class DiskWaits {
 public:
  // `wake` is called on any thread, and has this one call resume_ready().
  DiskWaits(const Executor& executor, RunQueue& queue, std::function<void()> wake)
      : executor_(executor), queue_(queue), wake_(std::move(wake)) {}

  // `storage` is null unless data outlives the process, `spill` if all values are in memory.
  void join_disks(Storage* storage, Spill* spill) {
    storage_ = storage;
    spill_ = spill;
  }
  void join_ring(const RingGate& gate) { gate_ = &gate; }
  // There is a spill in either mode of storage.
  [[nodiscard]] bool has_disk() const { return spill_ != nullptr; }

  // After a plain store, the next look at the disk might miss progress whose disk_moved() has
  // missed the store.
  void await_disk() { is_awaited_.exchange(true); }
  // Any thread: the disk has finished a read or a write.
  void disk_moved() {
    if (is_awaited_.exchange(false)) wake_();
  }

  // True when a request of `size` bytes cannot be tried yet. REQUIRES: has_disk().
  [[nodiscard]] bool holds_back(Client& client, Args args, size_t size);
  // Pauses a client whose request has been tried, and awaits_disk.
  void pause(Client& client, size_t size);
  // Requests the values for a command that stands behind that one.
  void ask_ahead(Client& client, Args args) const;
  // Resumes all paused clients, except those whose data is still being read.
  void resume_ready();

 private:
  [[nodiscard]] bool has_to_wait(Client& client, Args args) const;

  const Executor& executor_;
  RunQueue& queue_;
  const std::function<void()> wake_;
  Storage* storage_ = nullptr;
  Spill* spill_ = nullptr;
  const RingGate* gate_ = nullptr;
  std::atomic<bool> is_awaited_{false};
};

}  // namespace dyno
