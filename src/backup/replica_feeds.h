// SPDX-License-Identifier: Apache-2.0
//
// The servers that follow this node: what REPLCONF and PSYNC do. Thread-safe.
#pragma once

#include <cstdint>
#include <list>
#include <mutex>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "src/backup/replica_feed.h"

namespace dyno {

class ReplicaFeeds {
 public:
  struct Figures {
    std::vector<ReplicaFeed::Status> connected;
    uint64_t full_syncs = 0;
    uint64_t partial_syncs = 0;
  };

  explicit ReplicaFeeds(const TransferContext& context) : context_(context) {}

  // Only Valkey tells its version.
  void note_version(uint64_t client, std::string_view version);
  // Another thread answers the client. Returns why it does not. See FeedOptions for the last.
  [[nodiscard]] std::string begin(uint64_t client, const std::string& address, std::string_view id,
                                  int64_t offset, bool is_of_shard);
  void acknowledge(uint64_t client, int64_t offset);
  void stop();

  [[nodiscard]] Figures figures() const;

 private:
  const TransferContext& context_;
  mutable std::mutex mutex_;  // Guards what follows.
  std::list<ReplicaFeed> feeds_;
  std::set<uint64_t> of_valkey9_;  // Clients.
  int64_t refuses_until_us_ = 0;
  std::string refusal_;
  bool is_stopped_ = false;
  Figures counts_;
};

}  // namespace dyno
