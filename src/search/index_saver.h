// SPDX-License-Identifier: Apache-2.0
//
// The thread that writes the files of indexes (index_files.h), and deletes those of indexes that
// are gone. Thread-safe.
#pragma once

#include <atomic>
#include <condition_variable>
#include <filesystem>
#include <memory>
#include <mutex>
#include <thread>

#include "src/search/index_worker.h"
#include "src/stats/log.h"

namespace dyno {

class IndexSaver {
 public:
  IndexSaver(const search::Indexes& indexes, const Log& log, IndexWorker::Ask setting)
      : indexes_(indexes), log_(log), setting_(std::move(setting)) {}
  ~IndexSaver() { stop(); }

  // Before any other call. Without it, nothing is saved.
  void use(std::filesystem::path folder) { folder_ = std::move(folder); }
  // Those that are made before the first wake() inherit their files.
  [[nodiscard]] std::shared_ptr<search::IndexStore> make_store(
      const search::SharedDefinition& definition) const;

  // After a change of the indexes. The thread begins with the first.
  void wake();
  // Saves what is left.
  void stop();

 private:
  void run();
  void flush_all() const;
  void delete_strays() const;
  void tend(const search::LiveIndex& index) const;

  const search::Indexes& indexes_;
  const Log& log_;
  const IndexWorker::Ask setting_;
  std::filesystem::path folder_;
  std::atomic<bool> has_started_{false};
  std::atomic<bool> is_stopped_{false};
  std::mutex mutex_;
  std::condition_variable woken_;
  bool is_woken_ = false;
  std::thread thread_;
};

}  // namespace dyno
