// SPDX-License-Identifier: Apache-2.0
//
// The links that a lane dials, one to each other node: when and where to dial (address_book.h), how
// long to wait for a welcome, and which links are only promised (on_demand_links.h).
//
//   idle -> dialing -> greeting -> up, and from each of them back to idle
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "ring/links/handshake.h"
#include "ring/links/lane_context.h"
#include "ring/links/link_reader.h"
#include "ring/links/on_demand_links.h"

namespace dyno {

class OwnLinks {
 public:
  // Hears what the requests and streams on a link have to know. It must not call OwnLinks back.
  class Listener {
   public:
    virtual ~Listener() = default;
    // It was up.
    virtual void link_lost(Now now, NodeIndex node) = 0;
    // The link is closed, but counts as up. If the promise is broken, nothing has been sent.
    virtual void link_promised(Now now, NodeIndex node) = 0;
    virtual void promise_broken(Now now, NodeIndex node) = 0;
    // The node has been down for a while, although its link is up.
    virtual void peer_silent(Now now, NodeIndex node) = 0;
    // The node has taken the connection, but its welcome is overdue.
    virtual void peer_mute(Now now, NodeIndex node) = 0;
    // This node will soon serve without the peers that it has not found.
    [[nodiscard]] virtual bool is_hurried() const = 0;
  };

  enum class State : uint8_t { kIdle, kDialing, kGreeting, kUp };
  struct Link {
    State state = State::kIdle;
    int64_t again_us = 0;      // When to dial, or to give up the handshake.
    int64_t silent_us = -1;    // Since when the node is down though the link is up; -1: it is not.
    int64_t pause_us = 0;      // Before the next attempt.
    PeerAddress address;       // Dialed last.
    bool has_failed = false;   // The last attempt did: the node may be elsewhere.
    bool has_to_wait = false;  // The node is up, and may accept this one later.
    ProcessId process;         // Of the peer.
    uint16_t lanes = 0;
    bool is_behind = false;  // The next hello brings it the document.
    size_t hello_bytes = 0;  // Of a link on demand: its hello is still in the outbox.
    LinkReader reader;
  };

  OwnLinks(const LaneContext& lane, const Handshake& handshake, Listener& listener);

  // Sends the hello.
  void dialed(Now now, NodeIndex node);
  // REQUIRES: the link is greeting.
  void welcomed(NodeIndex node, ProcessId process, uint16_t lanes);
  void closed(Now now, NodeIndex node);
  void hang_up(Now now, NodeIndex node, std::string reason);
  // Hangs up, and soon tries again. `is_behind`: the node needs this one's document.
  void await_epoch(Now now, NodeIndex node, bool is_behind);
  // The node refuses this one for now, but is at the address that was dialed.
  void keep_address(NodeIndex node) { links_.at(node).has_to_wait = true; }
  // The node has dialed this one, so a long pause is pointless.
  void note_alive(NodeIndex node);

  // Another epoch is installed: announces it, and ends the links that do not belong to it.
  void follow_epoch(Now now);
  // When a node has moved, dials it at once.
  void follow_addresses(Now now, const View& before);
  void follow_states(Now now);

  [[nodiscard]] bool is_demand_due(Now now) const {
    return on_demand_.is_active() && now.mono_us >= next_demand_us_;
  }
  // `awaited`, ascending: the nodes whose answer a request waits for.
  void look_at_demand(Now now, std::vector<NodeIndex> awaited);
  void handle_timeout(Now now);
  [[nodiscard]] int64_t next_timeout() const {
    return std::min(next_link_us_, on_demand_.is_active() ? next_demand_us_ : kNever);
  }
  // Leaves in the outbox only what can be sent.
  void end_turn();

  [[nodiscard]] const std::map<NodeIndex, Link>& all() const { return links_; }
  // The state and the reader of a link, with one look-up. They stay valid.
  struct Reading {
    const State& state;
    LinkReader& reader;
  };
  [[nodiscard]] Reading reading(NodeIndex node) {
    Link& link = links_.at(node);
    return {link.state, link.reader};
  }
  [[nodiscard]] bool is_up(NodeIndex node) const {
    const auto found = links_.find(node);
    return found != links_.end() && found->second.state == State::kUp;
  }
  // It is up, or is dialed on demand and the node is up.
  [[nodiscard]] bool is_linked(NodeIndex node) const;
  [[nodiscard]] bool has_links_on_demand() const { return on_demand_.is_active(); }
  [[nodiscard]] uint32_t incarnation_of(NodeIndex node) const;
  // No further address of the node is left to try.
  [[nodiscard]] bool is_at_last_address(NodeIndex node) const;

 private:
  void add_links();
  void wake_at(Link& link, int64_t at_us) {
    link.again_us = at_us;
    next_link_us_ = std::min(next_link_us_, at_us);
  }
  [[nodiscard]] std::vector<PeerAddress> addresses_of(NodeIndex node) const;
  void dial(NodeIndex node, Link& link);
  void look_at_silence(Now now, NodeIndex node, Link& link);
  [[nodiscard]] bool is_promised(NodeIndex node) const;
  void rest(Now now, NodeIndex node, Link& link);
  // Takes what has been written for a link that is only promised out of the outbox.
  void hold_back(NodeIndex node, Link& link);
  void hold_back_all();
  void give_up_waiting(Now now, NodeIndex node, Link& link);

  const Topology& topology_;
  const SharedView& view_;
  const NodeIndex self_;
  const LaneOptions& options_;
  Outbox& outbox_;
  const Handshake& handshake_;
  Listener& listener_;
  OnDemandLinks on_demand_;
  std::map<NodeIndex, Link> links_;
  int64_t next_demand_us_ = 0;
  int64_t next_link_us_ = 0;  // No link that is to be dialed or greeted is due earlier.
};

}  // namespace dyno
