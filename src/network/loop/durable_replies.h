// SPDX-License-Identifier: Apache-2.0
//
// Holds back a client's output until the write log has all that its replies depend on
// (src/storage/log/write_log.h). Holds nothing on a node that is not durable.
#pragma once

#include <cstdint>
#include <vector>

#include "engine/base/replication.h"
#include "src/clients/client.h"
#include "src/network/loop/disk_waits.h"

namespace dyno {

class WriteLog;

class DurableReplies {
 public:
  DurableReplies(DiskWaits& disk, const Keyspace& keyspace) : disk_(disk), keyspace_(keyspace) {}

  // Null unless data outlives the process.
  void follow(const WriteLog* log) { log_ = log; }
  [[nodiscard]] bool is_on() const { return kHasReplication && log_ != nullptr; }

  // No client waits for what the calling thread has written so far.
  void skip_written();
  // After the client's last_command has run with these arguments: its reply waits for the writes
  // that it may show. `hashed` is that of args[1], or null. Any thread. REQUIRES: is_on().
  void note_seen(Client& client, Args args, const KeyHash* hashed) const;
  // After a command of the client: if it wrote, its reply waits. REQUIRES: is_on().
  void note_written(Client& client);
  // The reply to the client's present command waits for the disks of a majority, and gets an error
  // after ring.timeout. It need not wait for this one, which may be full.
  [[nodiscard]] static bool awaits_commit(const Client& client);
  // The thread's position in the log, as of the last call of either.
  [[nodiscard]] uint64_t position() const { return position_; }
  // The client's reply depends on another thread's write: it waits for all writes so far.
  void hold_for_others(Client& client) const;

  // The disk has what the client's replies depend on.
  [[nodiscard]] bool is_safe(const Client& client) const;
  // Otherwise true, and the client is among the next take_held().
  [[nodiscard]] bool holds(Client& client);
  // For when the disk has moved: the clients whose output is to be tried again. Each is still
  // `held` until the caller turns to it.
  [[nodiscard]] std::vector<Client*> take_held();
  // The client is closed.
  void forget(Client& client) { std::erase(held_, &client); }

 private:
  DiskWaits& disk_;
  const Keyspace& keyspace_;
  const WriteLog* log_ = nullptr;
  uint64_t position_ = 0;
  std::vector<Client*> held_;
};

}  // namespace dyno
