// SPDX-License-Identifier: Apache-2.0
//
// Tells other nodes the names of the keys that change here, for as long as they ask: see
// change_feeds.h. Lane 0's thread, but for what it is as a Tracking::Relay.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <vector>

#include "protocol/client_messages.h"
#include "ring/core/node_index.h"
#include "src/clients/tracking.h"

namespace dyno {

class NewsHost;

class ChangeRelay final : public Tracking::Relay {
 public:
  explicit ChangeRelay(NewsHost& ring) : ring_(ring) {}

  void note_change(std::string_view key, bool is_by_command, uint64_t by) override;
  void note_change_of_all() override;

  void received(NodeIndex from, const ChangesWanted& wanted);
  void look();

 private:
  struct Audience {
    ChangesWanted wanted;
    uint64_t number = 0;  // Of the last message.
    int64_t asked_us = 0;
  };
  struct Change {
    std::string key;
    bool is_by_command = false;
    uint64_t by = 0;
  };
  struct Changes {
    [[nodiscard]] bool empty() const { return keys.empty() && !is_all; }

    std::vector<Change> keys;
    size_t bytes = 0;
    bool is_all = false;
  };

  void flush();
  void follow_audience();

  NewsHost& ring_;
  std::map<NodeIndex, Audience> audience_;
  std::atomic<bool> skips_commands_{false};  // All of the audience has all keys.

  std::mutex mutex_;
  Changes unsent_;  // Guarded by mutex_.
};

}  // namespace dyno
