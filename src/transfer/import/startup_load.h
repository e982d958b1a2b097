// SPDX-License-Identifier: Apache-2.0
//
// Loads the files of Redis that a single node without data of its own finds in storage.path: the
// RDB file or the append-only files, whichever Redis would. An RDB file that is to be restored
// (known_rdb.h) replaces the node's data, which is set aside. Files that stay unused are named in
// the log.
//
// A durable node marks its directory until the load is on disk, so that it never takes a part of
// the data for its own. For the main thread, but progress() is for any.
#pragma once

#include <atomic>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <thread>

#include "src/transfer/formats/omissions.h"
#include "src/transfer/formats/transfer_context.h"

namespace dyno {

class StartupLoad {
 public:
  struct Progress {
    int64_t began_us = 0;  // Monotonic.
    uint64_t loaded_bytes = 0;
    uint64_t total_bytes = 0;
  };

  explicit StartupLoad(const TransferContext& context) : context_(context) {}
  ~StartupLoad() { static_cast<void>(finish()); }

  // Before the data directory is opened. Returns why the node cannot start.
  [[nodiscard]] std::optional<std::string> prepare();
  [[nodiscard]] bool is_needed() const { return !path_.empty() || has_remains_; }
  // The node had neither data nor a file. For any thread.
  [[nodiscard]] bool began_empty() const { return began_empty_; }
  // Once the network threads run. REQUIRES: is_needed().
  void begin();
  [[nodiscard]] bool is_done() const { return is_done_.load(); }
  // Interrupts it, unless it is done. Returns the error.
  [[nodiscard]] std::string finish();

  // Nothing unless it is running.
  [[nodiscard]] std::optional<Progress> progress() const;

 private:
  [[nodiscard]] std::filesystem::path mark_path() const;
  [[nodiscard]] std::filesystem::path folder() const;
  // These return the error. Until a restore has ended, the next start takes it back.
  [[nodiscard]] std::string begin_restore();
  [[nodiscard]] std::string undo_restore() const;
  [[nodiscard]] std::string end_restore() const;
  void choose_file();
  void name_unused_files(std::string_view reason) const;
  [[nodiscard]] std::string load();
  [[nodiscard]] std::string load_into_memory(Omissions& omissions);
  [[nodiscard]] std::string load_as_client(Omissions& omissions);
  [[nodiscard]] bool note_progress(uint64_t bytes);

  const TransferContext& context_;
  std::filesystem::path path_;  // Empty: there is nothing to load.
  bool has_remains_ = false;    // Of a load that has failed.
  bool began_empty_ = false;
  std::thread thread_;
  std::string error_;
  std::atomic<bool> is_done_{false};
  std::atomic<bool> is_interrupted_{false};
  std::atomic<int64_t> began_us_{0};
  std::atomic<uint64_t> loaded_bytes_{0};
  std::atomic<uint64_t> total_bytes_{0};
};

}  // namespace dyno
