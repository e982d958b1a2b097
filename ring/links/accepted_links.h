// SPDX-License-Identifier: Apache-2.0
//
// The links that other nodes have dialed: who is at the other end, and when they are closed. Each
// that has said hello carries the stream of one lane of its peer.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "ring/coordinator/coordinator.h"
#include "ring/links/handshake.h"
#include "ring/links/inbound_streams.h"
#include "ring/links/lane_context.h"
#include "ring/links/link_reader.h"

namespace dyno {

class AcceptedLinks {
 public:
  struct Link {
    std::string host;          // That it comes from.
    StreamSource peer;         // Without a node before its hello.
    bool is_welcomed = false;  // The peer has seen the welcome.
    bool is_node_up = false;
    int64_t tells_busy_us = 0;  // When the peer is next told that its large message is arriving.
    LinkReader reader;
  };

  // `coordinator` has the requests that come on the links.
  AcceptedLinks(const LaneContext& lane, const Handshake& handshake, InboundStreams& streams,
                Coordinator& coordinator)
      : topology_(lane.topology),
        view_(lane.view),
        self_(lane.identity.self),
        outbox_(lane.outbox),
        handshake_(handshake),
        streams_(streams),
        coordinator_(coordinator) {}

  void open(LinkId id, std::string host);
  // Answers the first message with a welcome or a refusal. The link has a node after a welcome.
  [[nodiscard]] Handling greet(LinkId id, const PeerMessage& message, bool is_repeated);
  void closed(LinkId id);
  void close(LinkId id, std::string reason);
  // These close the links of former members, and of processes that have a successor.
  void follow_epoch();
  void follow_states();
  // Leaves in the outbox only what can be sent.
  void end_turn();

  // Null if it is closed. Valid until then.
  [[nodiscard]] Link* find(LinkId id) {
    const auto found = links_.find(id);
    return found == links_.end() ? nullptr : &found->second;
  }
  [[nodiscard]] const std::map<LinkId, Link>& all() const { return links_; }
  // By close().
  [[nodiscard]] uint64_t closed_count() const { return closed_count_; }

 private:
  void close_if(const std::function<bool(const StreamSource&)>& is_over, std::string_view reason);

  const Topology& topology_;
  const SharedView& view_;
  const NodeIndex self_;
  Outbox& outbox_;
  const Handshake& handshake_;
  InboundStreams& streams_;
  Coordinator& coordinator_;
  std::map<LinkId, Link> links_;
  uint64_t closed_count_ = 0;
};

}  // namespace dyno
