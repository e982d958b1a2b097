// SPDX-License-Identifier: Apache-2.0
//
// Reads the stale reads of pipelines again (src/clients/speculative_reads.h), once their clients'
// other requests are answered. They go as transactions, one after another, so that each shows a
// later moment than all requests before it. Network thread only.
#pragma once

#include "engine/execution/command.h"
#include "src/routing/requests/client_replies.h"

namespace dyno {

class CrossOwner;

class StaleReads {
 public:
  StaleReads(ClientHome& home, const CommandTable& commands, const RoutePlanner& planner,
             ClientReplies& replies, CrossOwner& cross)
      : home_(home), commands_(commands), planner_(planner), replies_(replies), cross_(cross) {}

  // In each turn, after its answers.
  void begin_ready();

 private:
  // The first of them. REQUIRES: there is one.
  void read_again(Client& client);
  void replace(Client& client, size_t count, const std::string& reply);

  ClientHome& home_;
  const CommandTable& commands_;
  const RoutePlanner& planner_;
  ClientReplies& replies_;
  CrossOwner& cross_;
};

}  // namespace dyno
