// SPDX-License-Identifier: Apache-2.0
#include "ring/links/own_links.h"

#include <utility>

#include "protocol/change_messages.h"
#include "protocol/check.h"

namespace dyno {

OwnLinks::OwnLinks(const LaneContext& lane, const Handshake& handshake, Listener& listener)
    : topology_(lane.topology),
      view_(lane.view),
      self_(lane.identity.self),
      options_(lane.options),
      outbox_(lane.outbox),
      handshake_(handshake),
      listener_(listener),
      on_demand_(lane.topology, self_, lane.number, lane.options.mesh) {
  add_links();
}

void OwnLinks::add_links() {
  for (NodeIndex node = 0; node < topology_.nodes().size(); ++node) {
    if (node == self_ || topology_.is_gone(node) || links_.contains(node)) continue;
    links_[node].pause_us = options_.dial_again_first_us;
  }
}

// The configured address, unless more is known.
std::vector<PeerAddress> OwnLinks::addresses_of(NodeIndex node) const {
  if (view_->addresses) return (*view_->addresses)[node].dialed;
  return {topology_.node(node).address};
}

bool OwnLinks::is_at_last_address(NodeIndex node) const {
  return addresses_of(node).back() == links_.at(node).address;
}

// Dials the last address again if it worked, or else the one after it.
void OwnLinks::dial(NodeIndex node, Link& link) {
  std::vector<PeerAddress> addresses = addresses_of(node);
  DYNO_CHECK(link.state == State::kIdle && !addresses.empty());
  auto next = std::find(addresses.begin(), addresses.end(), link.address);
  if (next != addresses.end() && link.has_failed) ++next;
  link.address = next == addresses.end() ? addresses.front() : *next;
  link.state = State::kDialing;
  link.has_to_wait = false;
  outbox_.dials.push_back({node, link.address});
}

void OwnLinks::dialed(Now now, NodeIndex node) {
  Link& link = links_.at(node);
  if (topology_.is_gone(node)) return hang_up(now, node, "it is no member any more");
  link.state = State::kGreeting;
  wake_at(link, now.mono_us + options_.handshake_us);
  link.reader.open();
  hold_back(node, link);
  std::string& out = outbox_.to_nodes[node];
  out.clear();
  handshake_.write_hello(std::exchange(link.is_behind, false), &out);
  if (on_demand_.is_promised(node)) link.hello_bytes = out.size();
}

void OwnLinks::welcomed(NodeIndex node, ProcessId process, uint16_t lanes) {
  Link& link = links_.at(node);
  DYNO_CHECK(link.state == State::kGreeting);
  link.state = State::kUp;
  link.process = process;
  link.lanes = lanes;
  link.pause_us = options_.dial_again_first_us;
  link.reader.allow_compressed();
  if (on_demand_.is_promised(node)) outbox_.to_nodes[node].insert(0, on_demand_.take_waiting(node));
}

void OwnLinks::closed(Now now, NodeIndex node) {
  Link& link = links_.at(node);
  bool was_up = link.state == State::kUp;
  link.state = State::kIdle;
  link.silent_us = -1;
  link.has_failed = !was_up && !link.has_to_wait;
  if (listener_.is_hurried()) {
    // A peer that starts just after this node must be found before the node serves alone.
    link.pause_us = std::min(link.pause_us, 4 * options_.dial_again_first_us);
  }
  if (!link.has_failed || is_at_last_address(node)) {
    wake_at(link, now.mono_us + link.pause_us);
    link.pause_us = std::min(link.pause_us * 2, options_.dial_again_last_us);
  } else {
    wake_at(link, now.mono_us + options_.dial_again_first_us);
  }
  if (topology_.is_gone(node)) wake_at(link, kNever);
  link.reader.drop_held();
  if (on_demand_.is_promised(node)) {
    hold_back(node, link);
    outbox_.to_nodes[node].clear();
    link.hello_bytes = 0;
    if (!link.has_to_wait) give_up_waiting(now, node, link);
  }
  if (was_up) listener_.link_lost(now, node);
}

void OwnLinks::hang_up(Now now, NodeIndex node, std::string reason) {
  outbox_.hangups.push_back({node, std::move(reason)});
  closed(now, node);
}

void OwnLinks::await_epoch(Now now, NodeIndex node, bool is_behind) {
  Link& link = links_.at(node);
  link.is_behind = is_behind;
  link.has_to_wait = true;
  link.pause_us = options_.dial_again_first_us;
  hang_up(now, node, "it has another epoch");
}

void OwnLinks::note_alive(NodeIndex node) {
  const auto found = links_.find(node);
  if (found != links_.end() && found->second.state == State::kIdle) wake_at(found->second, 0);
}

void OwnLinks::follow_epoch(Now now) {
  add_links();
  on_demand_.follow();
  next_demand_us_ = 0;
  const bool is_gone = topology_.is_gone(self_);
  EpochNumber announced{topology_.epoch()};
  for (auto& [node, link] : links_) {
    if (link.state == State::kDialing) continue;
    if (link.state == State::kIdle) {
      wake_at(link, topology_.is_gone(node) ? kNever : now.mono_us);
    } else if (is_gone || topology_.is_gone(node)) {
      hang_up(now, node, "it is no member any more");
    } else if (link.state == State::kGreeting) {
      link.has_to_wait = true;
      hang_up(now, node, "it has another epoch");
    } else {
      write_message(MessageKind::kEpoch, 0, announced, &outbox_.to_nodes[node], kSkip);
    }
  }
}

void OwnLinks::follow_addresses(Now now, const View& before) {
  if (!before.addresses || view_->addresses == before.addresses) return;
  for (auto& [node, link] : links_) {
    if (node >= before.addresses->size() || topology_.is_gone(node)) continue;
    bool has_moved = (*view_->addresses)[node].dialed != (*before.addresses)[node].dialed;
    if (!has_moved || link.state != State::kIdle) continue;
    wake_at(link, now.mono_us);
    link.has_failed = false;
  }
}

void OwnLinks::follow_states(Now now) {
  for (auto& [node, link] : links_) {
    // Another lane has reached the node, so the long pause is pointless.
    if (link.state == State::kIdle && view_->nodes[node].state != NodeState::kDown &&
        !on_demand_.is_dormant(node)) {
      wake_at(link, std::min(link.again_us, now.mono_us + options_.dial_again_first_us));
    }
    if (link.state == State::kUp && link.process < view_->nodes[node].process()) {
      hang_up(now, node, std::string(Handshake::kHasSuccessor));
    }
  }
}

// The kernel keeps the connections of a process that is stopped or hangs. Where no other rack can
// answer instead, it is worth waiting for longer.
void OwnLinks::look_at_silence(Now now, NodeIndex node, Link& link) {
  constexpr int64_t kSilenceUs = 1000 * kMicrosPerMs;
  constexpr int64_t kSolePatienceUs = 10'000 * kMicrosPerMs;
  const bool is_sole = topology_.dcs()[topology_.node(node).dc_index].racks.size() == 1;
  const bool is_down = view_->nodes[node].state == NodeState::kDown;
  if (!is_down || link.silent_us < 0) link.silent_us = is_down ? now.mono_us : -1;
  if (!is_down || now.mono_us - link.silent_us < (is_sole ? kSolePatienceUs : kSilenceUs)) return;
  link.silent_us = now.mono_us;
  listener_.peer_silent(now, node);
}

void OwnLinks::handle_timeout(Now now) {
  next_link_us_ = kNever;
  for (auto& [node, link] : links_) {
    if (link.state == State::kIdle && on_demand_.is_dormant(node)) continue;
    if (link.state == State::kIdle && now.mono_us >= link.again_us) {
      if (view_->is_superseded) {
        wake_at(link, now.mono_us + options_.dial_again_last_us);
      } else {
        dial(node, link);
      }
    } else if (link.state == State::kGreeting && now.mono_us >= link.again_us) {
      hang_up(now, node, "no welcome in time");
    } else if (link.state == State::kGreeting) {
      const int64_t dialed_us = link.again_us - options_.handshake_us;
      if (now.mono_us - dialed_us > options_.handshake_us / 4) listener_.peer_mute(now, node);
    } else if (link.state == State::kUp) {
      look_at_silence(now, node, link);
    }
    if (link.state == State::kIdle || link.state == State::kGreeting) {
      wake_at(link, link.again_us);
    }
  }
}

void OwnLinks::end_turn() {
  if (on_demand_.is_active()) hold_back_all();
  std::erase_if(outbox_.to_nodes, [this](const auto& entry) {
    const State state = links_.at(entry.first).state;
    return state == State::kIdle || state == State::kDialing;
  });
}

bool OwnLinks::is_linked(NodeIndex node) const {
  return is_up(node) || (is_promised(node) && view_->nodes[node].state != NodeState::kDown);
}

uint32_t OwnLinks::incarnation_of(NodeIndex node) const {
  return is_promised(node) ? view_->nodes[node].incarnation : links_.at(node).process.incarnation;
}

// Other threads may know a node before this lane has installed its epoch.
bool OwnLinks::is_promised(NodeIndex node) const {
  return node < view_->nodes.size() && on_demand_.is_promised(node);
}

void OwnLinks::look_at_demand(Now now, std::vector<NodeIndex> awaited) {
  using Seen = OnDemandLinks::Link;
  next_demand_us_ = now.mono_us + options_.mark_us;
  for (auto& [node, link] : links_) {
    const Seen state = link.state == State::kUp     ? Seen::kUp
                       : link.state != State::kIdle ? Seen::kOpening
                       : link.address.port != 0     ? Seen::kClosed
                                                    : Seen::kNeverDialed;
    const bool is_awaited = std::ranges::binary_search(awaited, node);
    switch (on_demand_.look(now, node, state, view_->nodes[node], is_awaited)) {
      case OnDemandLinks::Step::kRest:
        rest(now, node, link);
        break;
      case OnDemandLinks::Step::kGiveUp:
        give_up_waiting(now, node, link);
        break;
      case OnDemandLinks::Step::kNone:
        break;
    }
  }
  if (!awaited.empty()) outbox_.notes.emplace_back(PeersAwaited{std::move(awaited)});
  // Most of these buffers serve one heartbeat a second, and each turn looks through them.
  const auto is_empty = [](const auto& entry) { return entry.second.empty(); };
  std::erase_if(outbox_.to_nodes, is_empty);
  std::erase_if(outbox_.to_links, is_empty);
}

void OwnLinks::rest(Now now, NodeIndex node, Link& link) {
  if (link.state == State::kUp) {
    if (!outbox_.to_nodes[node].empty()) return;
    hang_up(now, node, "it is idle");
  }
  // What was written for a link that has been lost since belongs to requests that have gone on.
  outbox_.to_nodes.erase(node);
  link.again_us = now.mono_us;
  link.pause_us = options_.dial_again_first_us;
  link.has_failed = false;
  link.hello_bytes = 0;
  on_demand_.rest(node);
  listener_.link_promised(now, node);
}

void OwnLinks::hold_back(NodeIndex node, Link& link) {
  const auto found = outbox_.to_nodes.find(node);
  if (found == outbox_.to_nodes.end() || !on_demand_.is_promised(node)) return;
  std::string& bytes = found->second;
  if (bytes.size() <= link.hello_bytes) return;
  on_demand_.keep(node, std::string_view(bytes).substr(link.hello_bytes));
  bytes.resize(link.hello_bytes);
  if (link.state == State::kIdle) wake_at(link, link.again_us);
}

void OwnLinks::hold_back_all() {
  for (auto& [node, bytes] : outbox_.to_nodes) {
    if (bytes.empty()) continue;
    on_demand_.note_use(node);
    if (!on_demand_.is_promised(node)) continue;
    Link& link = links_.at(node);
    hold_back(node, link);
    link.hello_bytes = 0;
  }
}

void OwnLinks::give_up_waiting(Now now, NodeIndex node, Link& link) {
  hold_back(node, link);
  on_demand_.give_up(node);
  listener_.promise_broken(now, node);
}

}  // namespace dyno
