// SPDX-License-Identifier: Apache-2.0
//
// The threads that drive the network loops, and the thread that watches them.
//
// Each loop is driven by one thread at a time. When a command runs for longer than a few
// milliseconds (KEYS on a large data set, SORT, a huge SUNION), the watch gives its loop to a spare
// thread, which serves the loop's other clients. The thread with the long command finishes it,
// hands the client back and becomes a spare. So no client waits for another's long command, unless
// both need the same slot. Go's scheduler does the same with threads blocked in system calls.
//
// Most threads with a long command only wait for a slot that a script has locked. When there are
// very many, further commands that would do so wait without a thread (long_commands.h). So there
// always is one for the others, and for SCRIPT KILL.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <span>
#include <thread>
#include <vector>

namespace dyno {

class ClientPlacement;
class NetworkThread;

class LoopDrivers {
 public:
  // With so many long commands beside the loops, further ones are held back.
  static constexpr size_t kSparesMax = 32;

  // The watch also calls placement.measure(), and sends the signal of a busy node.
  LoopDrivers(std::span<const std::unique_ptr<NetworkThread>> loops, ClientPlacement& placement);
  ~LoopDrivers();

  // Starts a thread for each loop, and the watch.
  void start();
  // Waits for all threads. Call after every loop has been told to stop.
  void join();

 private:
  struct Drive {
    NetworkThread* loop;
    uint64_t turn;  // The long command's, whose loop is taken over; 0: a fresh loop.
  };

  // False if there may be no more. REQUIRES: mutex_ is locked.
  [[nodiscard]] bool add_thread();
  void hand_out(Drive drive);
  void drive();
  void watch();
  [[nodiscard]] size_t count_long_commands();
  // Tells LongCommands, and lets clients that were held back try again.
  void look_at_crowd(bool are_crowded);
  // Until the watch notices that there are too many, each loop may begin another two.
  [[nodiscard]] size_t threads_max() const { return kSparesMax + 3 * loops_.size(); }

  std::span<const std::unique_ptr<NetworkThread>> loops_;
  ClientPlacement& placement_;
  int crowded_looks_ = 0;  // Used by the watch only.
  std::mutex mutex_;
  std::condition_variable wake_;
  std::deque<Drive> waiting_;
  size_t idle_ = 0;
  bool stopping_ = false;
  std::vector<std::thread> threads_;
  std::thread watch_;
};

}  // namespace dyno
