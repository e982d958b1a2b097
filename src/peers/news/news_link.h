// SPDX-License-Identifier: Apache-2.0
//
// How the parts of ClientNews reach other nodes. A message is dropped if there is no link, or that
// is far behind, so each part numbers its own.
#pragma once

#include <string>

#include "protocol/client_messages.h"
#include "src/peers/ring_node.h"

namespace dyno {

[[nodiscard]] inline bool takes_news(const RingNode& ring, const View& view, NodeIndex node) {
  return node != ring.self() && node < view.nodes.size() &&
         view.nodes[node].state != NodeState::kDown && !view.nodes[node].lacks_logs;
}

// Lane 0's thread.
void send_news(RingNode& ring, NodeIndex node, MessageKind kind, auto body) {
  std::string message;
  write_message(kind, 0, body, &message, kSkip);
  (void)ring.lane_of(0).offer(node, message);
}

}  // namespace dyno
