// SPDX-License-Identifier: Apache-2.0
//
// Continuous backups, and Redis replicas. Start here; docs/operating/backup.md says how they are
// used.
//
// Both are copies that stay up to date, and both get their data from a feed (src/feed/feed.h):
// first all keys, and then every change. Both write it as Redis does, as an RDB file and then
// commands.
//
//   Backups starts         Feed --> ChainWriter --> a folder in backup.path --> RestorePoint
//   ReplicaFeeds starts    Feed --> ReplicaFeed --> a Redis replica, by PSYNC
//
// Each writer has its own feed and thread. NodeFeed (src/transfer/export/node_feed.h) makes the RDB
// file, and CommandStream turns the later changes into commands.
//
// A backup is a *chain*: a folder with an RDB file, the commands since, and an index of the seconds
// that can be restored (chain.h). A chain ends with its feed, for example when a leader fails. On a
// ring, the next chain can be an *incremental backup*. It has no RDB file, but takes the unchanged
// slots from an earlier chain, and copies only the others.
//
// A new full backup begins after backup.interval, or when too many incremental ones build on each
// other. The current chain goes on until the new one can be restored. retention.h says when chains
// are deleted.
//
// If backup.path names a bucket of S3, the chains are written on the node's own disk, and uploaded
// as they grow (staging.h).
//
// To restore an instant, RestorePoint reads a chain up to there, and the chains that it builds on.
// src/restore_program.h folds that into keys.
//
// Backups decides when this node begins and deletes chains. Of the nodes of a datacenter that have
// backup.path, one is the *recorder*. It stays so while it lives and can write, and then the first
// of the others takes over. There is no election, since two recorders at a time do no harm.
// Thread-safe.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>

#include "src/backup/chain_writer.h"
#include "src/backup/s3_access.h"

namespace dyno {

class Staging;

class Backups {
 public:
  // The numbers are part of the protocol: TRANSFER FEED node BACKUP.
  enum class Role : uint8_t { kOff = 0, kStandby = 1, kRecorder = 2, kFailing = 3 };
  struct Status {
    Role role = Role::kOff;
    int64_t last_second = 0;  // The newest that can be restored, whoever has written it; 0: none.
    std::string error = {};
  };

  // `refusal` says why the data is not worth saving, if so.
  Backups(const TransferContext& context, ChainWriter::Users users,
          std::function<std::string()> refusal);
  ~Backups();

  // When the node serves.
  void start();
  void stop();

  [[nodiscard]] Status status() const;
  void answer(Reply& reply) const;

 private:
  // At beginning one kind of chain.
  struct Attempts {
    int failures = 0;  // In a row.
    int64_t first_failed_us = 0;
    int64_t next_us = 0;
    std::string reason = {};  // Of the last failure.
    bool is_alarming = false;
  };

  void run();
  // False once the node stops, or the settings name another target.
  [[nodiscard]] bool goes_on() const;
  void rest(int ms);
  // False, with the status set, if target_ cannot be used yet.
  [[nodiscard]] bool open_target();
  // Makes backups while goes_on().
  void serve();
  void end_chains();
  void stand_by();
  [[nodiscard]] bool is_up(NodeIndex node) const;
  [[nodiscard]] std::optional<Status> ask(NodeIndex node);
  // Whether this node is to write chains.
  [[nodiscard]] bool is_chosen();
  void record();
  // False, with the failure noted, if no chain for a bucket may be written now.
  [[nodiscard]] bool may_stage();
  // The newest second that can be restored from it; 0: none yet.
  [[nodiscard]] int64_t stored_second(const ChainWriter& chain) const;
  // Whether new seconds reach the target.
  [[nodiscard]] bool is_storing() const;
  void begin_chains();
  // Nothing if no chain is worth building an incremental backup on.
  [[nodiscard]] std::optional<ChainWriter::Parent> find_parent() const;
  void note_failure(const ChainWriter::End& end, Attempts* attempts);
  [[nodiscard]] std::string alarm() const;
  void remove_expired();
  void note_second(int64_t second);
  void set(Role role, const std::string& error);

  const TransferContext& context_;
  const ChainWriter::Users users_;
  const std::function<std::string()> refusal_;
  std::atomic<bool> is_stopping_{false};

  // For the thread.
  BackupTarget target_;
  std::filesystem::path directory_;
  std::unique_ptr<Staging> staging_;  // Null unless backup.path names a bucket.
  FeedLink link_;
  NodeIndex recorder_ = kNoNode;  // If it is another node.
  std::unique_ptr<ChainWriter> current_;
  std::unique_ptr<ChainWriter> next_;  // A full one. It takes over once it can be restored.
  Attempts at_current_;
  Attempts at_next_;
  bool seeks_parent_ = true;   // It has not looked since the last failure.
  bool is_flushed_ = false;    // Since the last full one, so that another costs little.
  int64_t failed_second_ = 0;  // Of the last failure.
  int64_t next_removal_us_ = 0;

  mutable std::mutex mutex_;
  std::condition_variable wake_;
  Status status_;  // Guarded by mutex_.
  std::thread thread_;
};

}  // namespace dyno
