// SPDX-License-Identifier: Apache-2.0
//
// Writes one chain (chain.h), with a thread of its own, until its feed ends or it is destroyed. A
// chain that does not reach its first instant is removed. Thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <filesystem>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "src/backup/chain.h"
#include "src/backup/command_stream.h"
#include "src/transfer/export/node_feed.h"

namespace dyno {

class ChainWriter {
 public:
  // The lines of ACL LIST.
  using Users = std::function<std::string()>;
  struct End {
    std::string why;
    bool is_of_ring = false;  // As by a failover or a flush, and not by the directory.
    bool is_flushed = false;
  };
  // What an incremental backup builds on.
  struct Parent {
    std::vector<Chain> line;  // The parent comes after its ancestors.
    ChainTip tip;
  };

  // Without a parent, it writes an RDB file. `is_gentle` is as in FeedOptions.
  ChainWriter(const TransferContext& context, const std::filesystem::path& directory,
              const Users& users, std::optional<Parent> parent, bool is_gentle);
  ~ChainWriter();

  [[nodiscard]] const std::filesystem::path& folder() const { return folder_; }
  // The chains that it builds on.
  [[nodiscard]] const std::vector<std::filesystem::path>& ancestors() const { return ancestors_; }
  // The instant of its RDB file, or of theirs. REQUIRES: last_second() is not 0.
  [[nodiscard]] int64_t full_ms() const { return full_ms_.load(); }
  // The newest second that can be restored from it; 0: none yet.
  [[nodiscard]] int64_t last_second() const { return last_second_.load(); }
  // Nothing while it goes on.
  [[nodiscard]] std::optional<End> end() const;

 private:
  void run(bool is_gentle);
  // These return the error.
  [[nodiscard]] std::string begin();
  [[nodiscard]] std::string write_base(ChainMark* first);
  [[nodiscard]] std::string write_incremental(ChainMark* first);
  [[nodiscard]] std::string add(int64_t unix_ms, std::string_view changes);
  [[nodiscard]] std::string append_changes(std::string_view changes);
  [[nodiscard]] std::string note_catalog(int64_t unix_ms);
  // Makes what is marked last.
  [[nodiscard]] std::string write_marks();
  [[nodiscard]] std::string write_tip();
  [[nodiscard]] std::string write_tail();

  // Between other work. False: the chain is given up.
  [[nodiscard]] bool keep_up();
  // Notes the libraries, users and indexes that have changed.
  void look_around();
  void note_libraries();
  void append(std::string_view bytes);
  void stamp(int64_t unix_ms);
  void pass_second(int64_t unix_ms);
  // The commands have all changes before this time, and none of its second.
  void pass_time(int64_t unix_ms);
  void mark(ChainMark::Kind kind, int64_t unix_ms, int64_t detail = 0);

  const TransferContext& context_;
  const std::filesystem::path folder_;
  const Users& users_;
  const RdbFormat format_;
  const std::optional<Parent> parent_;
  std::vector<std::filesystem::path> ancestors_;
  std::atomic<int64_t> full_ms_{0};
  std::atomic<bool> is_stopping_{false};
  std::atomic<int64_t> last_second_{0};

  // For the thread.
  std::optional<NodeFeed> feed_;
  Feed::Sink sink_;
  CommandStream stream_;
  std::optional<FileSink> commands_;
  std::optional<FileSink> index_;
  std::optional<FileSink> tail_;
  int64_t next_tail_us_ = 0;
  std::optional<FileSink> tip_;
  std::optional<uint64_t> tip_size_;
  uint64_t checksum_ = 0;
  std::string text_;
  std::string marks_;   // That the index has yet to get.
  int64_t second_ = 0;  // At hand.
  int64_t stamped_second_ = 0;
  int64_t marked_second_ = 0;
  std::string last_users_;
  std::string last_indexes_;
  int64_t catalog_files_ = 0;
  int64_t next_look_us_ = 0;
  std::string catalog_error_;
  // Payloads, with the times of their changes. They wait for the feed, which is behind.
  std::deque<std::pair<int64_t, std::string>> libraries_;

  mutable std::mutex mutex_;
  std::optional<End> end_;  // Guarded by mutex_.
  std::thread thread_;
};

}  // namespace dyno
