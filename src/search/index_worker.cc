// SPDX-License-Identifier: Apache-2.0
#include "src/search/index_worker.h"

#include <chrono>
#include <utility>

#include "src/os/named_thread.h"

namespace dyno {

void IndexWorker::wake(std::vector<search::SharedIndex> dropped) {
  const std::lock_guard lock(mutex_);
  if (is_stopped_) return;
  if (!thread_.joinable() && !indexes_.empty()) thread_ = try_thread("search", [this] { run(); });
  if (!thread_.joinable()) return;
  std::ranges::move(dropped, std::back_inserter(dropped_));
  is_woken_ = true;
  woken_.notify_one();
}

void IndexWorker::stop() {
  std::unique_lock lock(mutex_);
  is_stopped_ = true;
  woken_.notify_one();
  lock.unlock();
  if (thread_.joinable()) thread_.join();
}

bool IndexWorker::work() {
  constexpr int64_t kTurnMs = 20;
  bool has_more = false;
  for (const search::SharedIndex& index : indexes_.all()) {
    const std::optional<search::KeyReader::Setting> setting = setting_();
    if (!setting) break;
    search::Effort effort(kTurnMs);
    search::KeyReader reader(*setting, effort);
    index->catch_up(reader);
    index->restore_graphs();
    // Searches wait for the backlog, but not for the graph.
    has_more |= effort.has_failed() || index->link_vectors();
  }
  return has_more;
}

// It polls, since a wake-up would cost a write more than its note does.
void IndexWorker::run() {
  constexpr std::chrono::milliseconds kPause{10};
  constexpr std::chrono::milliseconds kPauseWithoutIndexes{1000};
  std::unique_lock lock(mutex_);
  while (!is_stopped_) {
    std::vector<search::SharedIndex> dropped = std::exchange(dropped_, {});
    is_woken_ = false;
    lock.unlock();
    dropped.clear();
    const bool has_more = work();
    after_turn_();
    cursors_.close_idle();
    memory::return_idle();
    lock.lock();
    if (has_more) continue;
    woken_.wait_for(lock, indexes_.empty() ? kPauseWithoutIndexes : kPause,
                    [this] { return is_woken_ || is_stopped_; });
  }
}

}  // namespace dyno
