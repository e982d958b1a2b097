// SPDX-License-Identifier: Apache-2.0
//
// Gives this node's clients the invalidations that clients of other nodes redirect to them
// (redirect_sender.h). After a gap in those messages, and during a silence, they are told to drop
// all copies. Lane 0's thread.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "protocol/client_messages.h"
#include "ring/core/node_index.h"

namespace dyno {

class NewsHost;

class RedirectReceiver {
 public:
  explicit RedirectReceiver(NewsHost& ring) : ring_(ring) {}

  void received(NodeIndex from, const Invalidations& message);
  void look();

 private:
  struct Sender {
    uint64_t session = 0;
    uint64_t number = 0;
    bool has_gap = false;  // Since the last roll call, which may not have had all listeners.
    std::vector<uint64_t> listeners;
    int64_t due_us = 0;
    int silences = 0;
  };

  void drop_all(const Sender& sender);

  NewsHost& ring_;
  std::map<NodeIndex, Sender> senders_;
};

}  // namespace dyno
