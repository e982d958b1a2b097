// SPDX-License-Identifier: Apache-2.0
//
// Threads for programs that wait for other nodes between their steps, such as scripts: Lua cannot
// be suspended in the middle of a call. They belong to one network thread, which does all that
// concerns the lane for them. Threads are started when they are first needed.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <vector>

#include "src/clients/client_home.h"
#include "src/os/side_thread.h"

namespace dyno {

class StepWorkers {
 public:
  using Done = std::function<void()>;
  // For the program that it is given to.
  class Worker {
   public:
    explicit Worker(ClientHome& home) : home_(home) {}

    // Has the network thread call `errand`, and waits until that, or a later callback, calls its
    // argument. False: the process ends.
    [[nodiscard]] bool await(const std::function<void(const Done&)>& errand);

   private:
    friend class StepWorkers;

    void close();

    ClientHome& home_;
    std::mutex mutex_;
    std::condition_variable wake_;
    bool is_running_ = false;  // Its program waits for nothing. Guarded by mutex_, as is the next.
    bool is_closed_ = false;
    SideThread thread_{"steps"};  // Ends first.
  };
  using Program = std::function<void(Worker&)>;

  explicit StepWorkers(ClientHome& home) : home_(home) {}
  // REQUIRES: the network thread's loop has ended.
  ~StepWorkers();
  StepWorkers(const StepWorkers&) = delete;
  StepWorkers& operator=(const StepWorkers&) = delete;

  // Network thread only, where `then` is called afterwards.
  void run(Program program, Done then);
  // Waits until no program is running. The simulator lets one thread run at a time.
  void await_rest();

 private:
  static constexpr size_t kWorkersMax = 16;

  void begin_waiting();

  ClientHome& home_;
  std::vector<std::unique_ptr<Worker>> workers_;
  std::vector<Worker*> idle_;
  std::deque<std::pair<Program, Done>> waiting_;
};

}  // namespace dyno
