// SPDX-License-Identifier: Apache-2.0
//
// Writes one chain (chain.h), with a thread of its own, until its feed ends or it is destroyed. A
// chain whose RDB file does not get complete is removed. Thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <thread>

#include "src/backup/chain.h"
#include "src/backup/command_stream.h"
#include "src/transfer/node_feed.h"

namespace dyno {

class ChainWriter {
 public:
  // The lines of ACL LIST.
  using Users = std::function<std::string()>;
  struct End {
    std::string why;
    bool is_of_ring = false;  // As by a failover or a flush, and not by the directory.
  };

  ChainWriter(const TransferContext& context, const std::filesystem::path& directory,
              const Users& users);
  ~ChainWriter();

  [[nodiscard]] const std::filesystem::path& folder() const { return folder_; }
  // The newest second that can be restored from it; 0: none yet.
  [[nodiscard]] int64_t last_second() const { return last_second_.load(); }
  // Nothing while it goes on.
  [[nodiscard]] std::optional<End> end() const;

 private:
  void run();
  // These return the error.
  [[nodiscard]] std::string write_base(NodeFeed& feed, const Feed::Sink& sink);
  [[nodiscard]] std::string add(int64_t unix_ms, std::string_view changes);
  [[nodiscard]] std::string note_catalog(NodeFeed& feed, int64_t unix_ms);
  // Makes what is marked last.
  [[nodiscard]] std::string write_marks();

  void append(std::string_view bytes);
  void stamp(int64_t unix_ms);
  // The commands have all changes before this time, and none of its second.
  void pass_time(int64_t unix_ms);
  void mark(ChainMark::Kind kind, int64_t unix_ms, int64_t detail = 0);

  const TransferContext& context_;
  const std::filesystem::path folder_;
  const Users& users_;
  const RdbFormat format_;
  std::atomic<bool> is_stopping_{false};
  std::atomic<int64_t> last_second_{0};

  // For the thread.
  CommandStream stream_;
  std::optional<FileSink> commands_;
  std::optional<FileSink> index_;
  uint64_t checksum_ = 0;
  std::string text_;
  std::string marks_;   // That the index has yet to get.
  int64_t second_ = 0;  // At hand.
  int64_t stamped_second_ = 0;
  int64_t marked_second_ = 0;
  std::string last_users_;
  std::string last_indexes_;
  int64_t catalog_files_ = 0;

  mutable std::mutex mutex_;
  std::optional<End> end_;  // Guarded by mutex_.
  std::thread thread_;
};

}  // namespace dyno
