// SPDX-License-Identifier: Apache-2.0
//
// The messages between nodes that nothing waits for, and that may be lost: what clients publish or
// have read, figures, and news of the catalog and for clients. None is queued behind much else.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string_view>

#include "ring/core/held_message.h"
#include "ring/core/key_store.h"
#include "ring/links/lane_context.h"
#include "ring/links/own_links.h"

namespace dyno {

class LaneNews {
 public:
  // How many bytes the driver holds for a node.
  using Unsent = std::function<size_t(NodeIndex)>;

  LaneNews(const LaneContext& lane, const OwnLinks& links, KeyStore& store)
      : topology_(lane.topology),
        identity_(lane.identity),
        outbox_(lane.outbox),
        links_(links),
        store_(store) {}

  // Sends whole messages that may be lost, if there is a link to the node. False if they are left
  // out because too much waits for it.
  [[nodiscard]] bool offer(NodeIndex node, std::string_view messages, size_t unsent);
  // Tells the other owners of these keys that they were read here, unless much waits for a node.
  // Other data centers get only some of the calls.
  void tell_reads(std::span<const KeyRead> keys, const Unsent& unsent);

  // Nothing if the message is of another kind.
  [[nodiscard]] std::optional<Handled> handle(NodeIndex from, const PeerMessage& message);

 private:
  const Topology& topology_;
  const Identity& identity_;
  Outbox& outbox_;
  const OwnLinks& links_;
  KeyStore& store_;
  uint64_t reads_told_ = 0;  // Calls of tell_reads().
};

}  // namespace dyno
