// SPDX-License-Identifier: Apache-2.0
#include "src/os/side_thread.h"

#include <utility>

#include "src/os/named_thread.h"

namespace dyno {

SideThread::SideThread(const char* name) : thread_(start_thread(name, [this] { run(); })) {}

SideThread::~SideThread() {
  {
    std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  wake_.notify_one();
  thread_.join();
}

void SideThread::post(std::function<void()> task) {
  {
    std::lock_guard lock(mutex_);
    tasks_.push_back(std::move(task));
  }
  wake_.notify_one();
}

void SideThread::run() {
  std::unique_lock lock(mutex_);
  while (true) {
    wake_.wait(lock, [this] { return stopping_ || !tasks_.empty(); });
    if (stopping_) return;
    std::function<void()> task = std::move(tasks_.front());
    tasks_.pop_front();
    lock.unlock();
    // What it has captured may post a task when it ends.
    std::exchange(task, nullptr)();
    lock.lock();
  }
}

}  // namespace dyno
