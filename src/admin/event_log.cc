// SPDX-License-Identifier: Apache-2.0
#include "src/admin/event_log.h"

#include <algorithm>
#include <utility>

namespace dyno {

void EventLog::look(int64_t now_ms, const Ring& ring) {
  if (first_look_ms_ == 0) {
    first_look_ms_ = now_ms;
    ring_ = ring;
  }
  for (const auto& [node, state] : ring.states) {
    const auto before = ring_.states.find(node);
    if (before == ring_.states.end()) {
      add({now_ms, node, "joined", ""});
    } else if (before->second != state && were_up_.contains(node)) {
      // Otherwise only this process is new, and has met the node for the first time.
      const auto silent = ring.silent_ms.find(node);
      add_state(silent == ring.silent_ms.end() ? now_ms : silent->second, node, state);
    }
    if (ring.overrun.contains(node) && !ring_.overrun.contains(node))
      add({now_ms, node, "overrun", ""});
    if (state != NodeState::kDown) were_up_.insert(node);
  }
  for (const auto& [node, state] : ring_.states) {
    if (!ring.states.contains(node)) add({now_ms, node, "left", ""});
  }
  add_elections(now_ms, ring);
  if (ring.levels != ring_.levels) add({now_ms, kNoNode, "levels", ring.levels});
  ring_ = ring;
  last_look_ms_ = now_ms;
}

// A leader that this process has found in office is no news.
void EventLog::add_elections(int64_t now_ms, const Ring& ring) {
  for (const auto& [group, leader] : ring.leaders) {
    int64_t& seen_ms = elected_ms_.try_emplace(group, first_look_ms_).first->second;
    if (leader.elected_ms <= seen_ms) continue;
    seen_ms = leader.elected_ms;
    add({std::min(seen_ms, now_ms), leader.node, "elected", std::to_string(group.second)});
  }
}

// A node may have fallen silent before its last state was noted.
void EventLog::add_state(int64_t at_ms, NodeIndex node, NodeState state) {
  add({std::max(at_ms, changed_ms(node) + 1), node, "state", std::string(node_state_name(state))});
}

void EventLog::note_pause(NodeIndex self, int64_t now_ms) {
  const auto own = ring_.states.find(self);
  if (own == ring_.states.end()) return;
  add_state(last_look_ms_, self, NodeState::kDown);
  add_state(now_ms, self, own->second);
}

void EventLog::forget(NodeIndex node) {
  std::erase_if(events_, [node](const Event& event) { return event.node == node; });
  ring_.states.erase(node);
  were_up_.erase(node);
}

void EventLog::note_start(NodeIndex node, int64_t started_ms, std::string_view version) {
  if (std::exchange(starts_ms_[node], started_ms) == started_ms) return;
  add({started_ms, node, "started", std::string(version)});
}

void EventLog::inherit(const std::vector<ReportedEvent>& events) {
  for (const ReportedEvent& event : events) {
    if (event.at_ms >= first_look_ms_) continue;
    add({event.at_ms, event.node, std::string(event.kind), std::string(event.detail)});
  }
}

void EventLog::add(Event event) {
  const auto first = std::ranges::lower_bound(events_, event.at_ms, {}, &Event::at_ms);
  const auto end = std::ranges::upper_bound(events_, event.at_ms, {}, &Event::at_ms);
  const auto is_same = [&](const Event& other) {
    return other.node == event.node && other.kind == event.kind &&
           (event.kind != "elected" || other.detail == event.detail);
  };
  if (std::any_of(first, end, is_same)) return;
  events_.insert(end, std::move(event));
  if (events_.size() > kEventsMax) events_.pop_front();
}

std::vector<ReportedEvent> EventLog::reported() const {
  std::vector<ReportedEvent> reported;
  for (const Event& event : events_) {
    reported.push_back({event.at_ms, event.node, event.kind, event.detail});
  }
  return reported;
}

int64_t EventLog::changed_ms(NodeIndex node) const {
  const auto found = std::find_if(events_.rbegin(), events_.rend(), [node](const Event& event) {
    return event.node == node && event.kind == "state";
  });
  const auto now = ring_.states.find(node);
  // An inherited event may be of another state than the one that this node has found.
  const bool is_current = found != events_.rend() && now != ring_.states.end() &&
                          found->detail == node_state_name(now->second);
  return is_current ? found->at_ms : 0;
}

}  // namespace dyno
