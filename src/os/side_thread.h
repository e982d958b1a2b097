// SPDX-License-Identifier: Apache-2.0
//
// A thread for tasks that may take seconds and need no network thread. It runs one task after
// another.
#pragma once

#include <condition_variable>
#include <deque>
#include <functional>
#include <mutex>
#include <thread>

namespace dyno {

class SideThread {
 public:
  // Starts the thread: see start_thread().
  explicit SideThread(const char* name);
  // Waits for the running task; drops those that have not begun.
  ~SideThread();
  SideThread(const SideThread&) = delete;
  SideThread& operator=(const SideThread&) = delete;

  // Any thread.
  void post(std::function<void()> task);

 private:
  void run();

  std::mutex mutex_;
  std::condition_variable wake_;
  std::deque<std::function<void()>> tasks_;
  bool stopping_ = false;
  std::thread thread_;
};

}  // namespace dyno
