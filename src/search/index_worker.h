// SPDX-License-Identifier: Apache-2.0
//
// The thread that builds indexes, follows their backlogs, links vectors, and frees what is dropped.
// Searches do not depend on it: they catch up themselves. Thread-safe.
#pragma once

#include <condition_variable>
#include <functional>
#include <mutex>
#include <optional>
#include <thread>
#include <vector>

#include "engine/search/cursors.h"
#include "engine/search/index/indexes.h"

namespace dyno {

class IndexWorker {
 public:
  // Nothing while the keys are not to be read.
  using Ask = std::function<std::optional<search::KeyReader::Setting>()>;

  // `after_turn` is called on the thread, about a hundred times a second while there are indexes.
  IndexWorker(const search::Indexes& indexes, search::Cursors& cursors, Ask setting,
              std::function<void()> after_turn)
      : indexes_(indexes),
        cursors_(cursors),
        setting_(std::move(setting)),
        after_turn_(std::move(after_turn)) {}
  ~IndexWorker() { stop(); }

  // After a change of the indexes. The thread begins with the first.
  void wake(std::vector<search::SharedIndex> dropped);
  void stop();

 private:
  void run();
  // True if more is to be done at once.
  [[nodiscard]] bool work();

  const search::Indexes& indexes_;
  search::Cursors& cursors_;
  const Ask setting_;
  const std::function<void()> after_turn_;
  std::mutex mutex_;
  std::condition_variable woken_;
  std::vector<search::SharedIndex> dropped_;
  bool is_woken_ = false;
  bool is_stopped_ = false;
  std::thread thread_;
};

}  // namespace dyno
