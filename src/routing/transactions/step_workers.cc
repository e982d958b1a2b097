// SPDX-License-Identifier: Apache-2.0
#include "src/routing/transactions/step_workers.h"

#include <utility>

namespace dyno {

bool StepWorkers::Worker::await(const std::function<void(const Done&)>& errand) {
  std::unique_lock lock(mutex_);
  if (is_closed_) return false;
  is_running_ = false;
  wake_.notify_all();
  home_.post([this, errand] {
    errand([this] {
      const std::lock_guard done(mutex_);
      is_running_ = true;
      wake_.notify_all();
    });
  });
  wake_.wait(lock, [this] { return is_running_ || is_closed_; });
  return is_running_;
}

void StepWorkers::Worker::close() {
  const std::lock_guard lock(mutex_);
  is_closed_ = true;
  wake_.notify_one();
}

StepWorkers::~StepWorkers() {
  for (const auto& worker : workers_) worker->close();
}

void StepWorkers::run(Program program, Done then) {
  waiting_.emplace_back(std::move(program), std::move(then));
  if (idle_.empty() && workers_.size() < kWorkersMax) {
    idle_.push_back(workers_.emplace_back(std::make_unique<Worker>(home_)).get());
  }
  begin_waiting();
}

void StepWorkers::await_rest() {
  for (const auto& worker : workers_) {
    std::unique_lock lock(worker->mutex_);
    worker->wake_.wait(lock, [&] { return !worker->is_running_; });
  }
}

void StepWorkers::begin_waiting() {
  if (idle_.empty() || waiting_.empty()) return;
  Worker* worker = idle_.back();
  idle_.pop_back();
  {
    const std::lock_guard lock(worker->mutex_);
    worker->is_running_ = true;
  }
  worker->thread_.post([this, worker, task = std::move(waiting_.front())] {
    task.first(*worker);
    const std::lock_guard lock(worker->mutex_);
    worker->is_running_ = false;
    worker->wake_.notify_all();
    if (worker->is_closed_) return;
    home_.post([this, worker, then = task.second] {
      idle_.push_back(worker);
      begin_waiting();
      then();
    });
  });
  waiting_.pop_front();
}

}  // namespace dyno
