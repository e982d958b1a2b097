// SPDX-License-Identifier: Apache-2.0
//
// Carries the messages of protocol/figure_messages.h between this node and the others.
// It keeps the ring's backlog itself, and leaves all else to a listener. Thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "ring/core/outbox.h"
#include "src/peers/members/ring_backlog.h"

namespace dyno {

class RingNode;
struct LaneFigures;

// What another node lacks: the hints that this one has for it, and entries of the logs it leads.
[[nodiscard]] HeldWrites held_for(NodeIndex node, const LaneFigures& figures, const View& view);

class FigureExchange {
 public:
  using Listener = std::function<void(Outbox::Figures)>;

  FigureExchange(RingNode& ring, NodeIndex self) : ring_(ring), backlog_(self) {}

  // `listener` runs on a network thread, and must not call this. Null: messages are dropped.
  void listen(Listener listener);
  // Drops the message if there is no link.
  void send(NodeIndex node, MessageKind kind, std::string_view body);

  // See RingBacklog.
  [[nodiscard]] std::vector<HeldWrites> backlogs(const View& view) const;
  [[nodiscard]] uint64_t own_writes() const;

  void received(Outbox::Figures message);
  // Lane 0's thread, regularly.
  void look();

 private:
  RingNode& ring_;
  int64_t next_look_us_ = 0;

  mutable std::mutex mutex_;  // Guards what follows.
  RingBacklog backlog_;
  Listener listener_;
};

}  // namespace dyno
