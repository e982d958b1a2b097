// SPDX-License-Identifier: Apache-2.0
//
// How the parts of ClientNews reach other nodes. A message is dropped if there is no link, or that
// is far behind, so each part numbers its own.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "protocol/client_messages.h"
#include "ring/coordinator/level_rules.h"
#include "ring/lane.h"
#include "src/peers/host/ring_context.h"
#include "src/peers/host/ring_state.h"

namespace dyno {

// The node as those parts see it. Any thread, but for offer().
class NewsHost : public RingState {
 public:
  [[nodiscard]] virtual const RingContext& context() const = 0;
  [[nodiscard]] virtual const Identity& identity() const = 0;
  // What the level of the ring's reads, or writes, means here.
  [[nodiscard]] virtual LevelRule rule_of(const View& view, bool write) const = 0;
  // How many requests have gone to another rack than they were meant for.
  [[nodiscard]] virtual uint64_t detours() const = 0;
  // The node's version of the peer protocol; 0 if it has never greeted this one.
  [[nodiscard]] virtual uint16_t version_of(NodeIndex node) const = 0;
  // Both have ring.scope = "ring".
  [[nodiscard]] virtual bool shares_catalog(NodeIndex node) const = 0;
  [[nodiscard]] virtual SharedLogs& logs() = 0;
  // Has the thread of lane 0 call it.
  virtual void post(std::function<void()> task) = 0;
  // That thread. See Lane::offer().
  [[nodiscard]] virtual bool offer(NodeIndex node, std::string_view messages) = 0;

 protected:
  ~NewsHost() = default;
};

[[nodiscard]] inline bool takes_news(const NewsHost& ring, const View& view, NodeIndex node) {
  return node != ring.self() && node < view.nodes.size() &&
         view.nodes[node].state != NodeState::kDown;
}

// Lane 0's thread.
void send_news(NewsHost& ring, NodeIndex node, MessageKind kind, auto body) {
  std::string message;
  write_message(kind, 0, body, &message, kSkip);
  (void)ring.offer(node, message);
}

}  // namespace dyno
