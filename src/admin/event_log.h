// SPDX-License-Identifier: Apache-2.0
//
// What has happened to the ring, as this node derives it from how the ring changes between two
// looks. Keeps the latest kEventsMax events. Not thread-safe.
//
//   kind        detail
//   state       the node's new state
//   started     the version of a process that has started
//   joined      the node has come into the list of nodes
//   left        it owns nothing any more
//   overrun     it is down, and has missed more writes than the others keep for it
//   elected     the first token of the group that the node has begun to lead
//   levels      the new levels of reads and writes; of no node
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "protocol/figure_messages.h"
#include "ring/core/view.h"

namespace dyno {

class EventLog {
 public:
  static constexpr size_t kEventsMax = 1000;

  struct Event {
    int64_t at_ms = 0;
    NodeIndex node = kNoNode;
    std::string kind;
    std::string detail;
  };
  struct Leader {
    NodeIndex node = kNoNode;
    int64_t elected_ms = 0;  // By its clock.
  };
  using GroupName = std::pair<std::string, Token>;  // Its data center and first token.
  struct Ring {
    std::map<NodeIndex, NodeState> states;  // Without retired nodes.
    std::string levels;
    std::map<NodeIndex, int64_t> silent_ms = {};  // Since when those that are down have been so.
    std::set<NodeIndex> overrun = {};
    std::map<GroupName, Leader> leaders = {};  // Of the groups that have one.
  };

  void look(int64_t now_ms, const Ring& ring);
  // May be repeated.
  void note_start(NodeIndex node, int64_t started_ms, std::string_view version);
  // This process has stood still from its last look until now, so it was down to the others.
  void note_pause(NodeIndex self, int64_t now_ms);
  // Another node has taken the number.
  void forget(NodeIndex node);
  // Takes over what another node has seen before this one's first look.
  void inherit(const std::vector<ReportedEvent>& events);

  // As of the last look.
  [[nodiscard]] const Ring& ring() const { return ring_; }
  // Oldest first.
  [[nodiscard]] const std::deque<Event>& events() const { return events_; }
  // The views point into the log.
  [[nodiscard]] std::vector<ReportedEvent> reported() const;
  // When the node was last seen to change its state; 0: never.
  [[nodiscard]] int64_t changed_ms(NodeIndex node) const;

 private:
  void add(Event event);
  void add_elections(int64_t now_ms, const Ring& ring);
  void add_state(int64_t at_ms, NodeIndex node, NodeState state);

  std::deque<Event> events_;
  int64_t first_look_ms_ = 0;
  int64_t last_look_ms_ = 0;
  Ring ring_;                                // At the last look.
  std::set<NodeIndex> were_up_;              // At any look.
  std::map<GroupName, int64_t> elected_ms_;  // Of the last leader that was seen.
  std::map<NodeIndex, int64_t> starts_ms_;   // The latest that was noted.
};

}  // namespace dyno
