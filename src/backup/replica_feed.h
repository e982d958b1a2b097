// SPDX-License-Identifier: Apache-2.0
//
// Serves one Redis or Valkey that follows this node, with a thread of its own: an RDB file, and
// then the commands since. It keeps those that were not acknowledged, also for a minute after the
// Redis replica has gone, so that PSYNC can resume. Thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <mutex>
#include <optional>
#include <string>
#include <thread>

#include "src/backup/command_stream.h"
#include "src/transfer/export/client_pipe.h"
#include "src/transfer/export/node_feed.h"

namespace dyno {

class ReplicaFeed {
 public:
  struct Status {
    uint64_t client = 0;  // 0: it is away.
    std::string address;
    bool has_file = false;  // It was sent.
    int64_t offset = 0;     // Of the last byte that the stream has.
    int64_t acknowledged = 0;
    const char* lack = nullptr;  // Why followers.modules has refused it.
  };

  ReplicaFeed(const TransferContext& context, uint64_t client, std::string address,
              RdbFormat format, bool is_of_shard);
  ~ReplicaFeed();

  [[nodiscard]] const std::string& id() const { return id_; }
  // The client goes on with the byte at `offset`. False if that is not kept.
  [[nodiscard]] bool resume(uint64_t client, int64_t offset);
  void acknowledge(uint64_t client, int64_t offset);
  void stop() { is_stopping_.store(true); }
  [[nodiscard]] bool is_over() const { return is_over_.load(); }
  [[nodiscard]] bool has_thread() const { return thread_.joinable(); }
  [[nodiscard]] Status status() const;

 private:
  void run();
  // These return why the feed ends.
  [[nodiscard]] std::string send_instant(NodeFeed& feed, const Feed::Sink& sink);
  [[nodiscard]] std::string send_changes(NodeFeed& feed, const Feed::Sink& sink);
  [[nodiscard]] std::string add(std::string_view changes);
  [[nodiscard]] std::string judge_module(const FeedChange& change);
  [[nodiscard]] std::string* tail();
  // Drops what was acknowledged, and takes over a client that resumes.
  void look_at_replica();

  const TransferContext& context_;
  const RdbFormat format_;
  const bool is_of_shard_;
  const Config::Followers::Modules modules_;
  const std::string id_ = draw_feed_id();
  std::atomic<bool> is_stopping_{false};
  std::atomic<bool> is_over_{false};

  // For the thread. Offsets count bytes from the instant on.
  CommandStream stream_;
  std::optional<ClientPipe> pipe_;
  std::deque<std::string> kept_;
  int64_t last_piece_at_ = 0;
  int64_t sent_ = 0;
  bool is_sending_file_ = false;  // Or has sent it: no error can be told any more.

  mutable std::mutex mutex_;  // Guards what follows, but for the thread.
  Status status_;
  int64_t first_kept_ = 0;  // Only the thread changes it.
  std::optional<int64_t> resumes_at_;
  bool has_ended_ = false;
  std::thread thread_;
};

inline constexpr char kRedisReplicaLacksModules[] =
    "the data has types that Redis 7 lacks: set followers.modules to send if the follower has "
    "them, or to omit";
inline constexpr char kRedisReplicaLacksBitmaps[] =
    "the data has sparse bitmaps, which need Redis 8.12: set followers.modules to send_all if the "
    "follower has them, or to omit";

}  // namespace dyno
