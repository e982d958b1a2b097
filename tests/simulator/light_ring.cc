// SPDX-License-Identifier: Apache-2.0
#include "tests/simulator/light_ring.h"

#include <algorithm>
#include <cstring>
#include <variant>

namespace dyno::simulator {
namespace {

constexpr size_t kRacks = 3;
constexpr uint16_t kPort = 8101;

uint64_t count_messages(std::string_view bytes) {
  uint64_t count = 0;
  for (; !bytes.empty(); ++count) {
    uint32_t size = 0;
    std::memcpy(&size, bytes.data(), sizeof size);
    bytes.remove_prefix(kMessageHeadBytes + size);
  }
  return count;
}

}  // namespace

LightRing::LightRing(size_t nodes, uint16_t lanes, const MeshOptions& mesh)
    : lanes_(lanes), mesh_(mesh) {
  std::vector<NodeSpec> specs;
  const size_t per_rack = nodes / kRacks;
  for (size_t i = 0; i < nodes; ++i) {
    const auto token = static_cast<Token>(i % per_rack * kSlotCount / per_rack * kTokensPerSlot);
    specs.push_back(
        {"dc", "r" + std::to_string(i / per_rack), {token}, "h" + std::to_string(i), kPort});
  }
  Topology first;
  REQUIRE(Topology::make(specs, &first).empty());
  topologies_[0] = std::make_shared<const Topology>(std::move(first));
  for (NodeIndex node = 0; node < nodes; ++node) start(node);
}

SharedTopology LightRing::topology_of(SharedDocument document) {
  SharedTopology& topology = topologies_[document->epoch];
  if (!topology) topology = std::make_shared<const Topology>(std::move(document));
  return topology;
}

void LightRing::start(NodeIndex node, std::optional<MeshOptions> mesh) {
  if (node == nodes_.size()) nodes_.push_back(std::make_unique<Node>());
  Node& own = *nodes_[node];
  ++own.incarnation;
  own.store = std::make_unique<RegisterStore>(topology().node(node).rack_number);
  (void)own.store->observe(first_stamp_of(now_.unix_ms));
  own.logs = std::make_unique<SharedLogs>(lanes_, /*is_durable=*/false);
  StewardOptions steward;
  steward.lanes = lanes_;
  steward.claim = {1, topology().node(node).address, topology().node(node).address};
  steward.mesh = mesh.value_or(mesh_);
  steward.make_topology = [this](SharedDocument document) {
    return topology_of(std::move(document));
  };
  own.steward =
      std::make_unique<Steward>(topology(), node, own.incarnation, steward, *own.store, *own.logs);
  own.view = own.steward->view();
  LaneOptions options;
  options.mesh = steward.mesh;
  const Identity identity{"ring", 0, node, own.incarnation, lanes_, steward.claim};
  own.threads.resize(lanes_);
  for (uint16_t lane = 0; lane < lanes_; ++lane) {
    own.threads[lane].lane =
        std::make_unique<Lane>(topology(), identity, lane, options, *own.store, *own.logs,
                               lane == 0 ? own.steward.get() : nullptr);
  }
}

void LightRing::crash(NodeIndex node) {
  for (LinkId link = 1; link < connections_.size(); ++link) {
    for (const bool is_dialer : {true, false}) {
      if (end_of(link, is_dialer).node == node) close(link, is_dialer);
    }
  }
  nodes_[node]->threads.clear();
  nodes_[node]->steward.reset();
}

void LightRing::heal() {
  apart_.clear();
  in_flight_.insert(in_flight_.begin(), stuck_.begin(), stuck_.end());
  stuck_.clear();
}

NodeIndex LightRing::join(const std::string& rack, NodeIndex contact) {
  const std::string name = "h" + std::to_string(size());
  Join join;
  join.applicant = {name, "dc", rack, name, kPort};
  JoinAnswer answer;
  pass_until(5000, [&] {
    answer = steward(contact).answer_join(join);
    nodes_[contact]->threads.front().has_work = true;
    return answer.result != JoinAnswer::Result::kAskAgain;
  });
  REQUIRE_MESSAGE(answer.result == JoinAnswer::Result::kJoined, answer.reason);
  start(answer.node);
  return answer.node;
}

// --- Requests and observations ------------------------------------------------------------------

uint64_t LightRing::begin(NodeIndex node, uint16_t lane, const std::string& command, Level level) {
  const std::string key = command.substr(0, command.find_first_of("=?"));
  Request request;
  request.id = answers_.size();
  request.write = !command.ends_with('?');
  request.level = level;
  request.deadline_us = now_.mono_us + 2000 * kMicrosPerMs;
  request.keys.push_back({0, key, token_of(key, 0)});
  request.command = command;
  answers_.emplace_back();
  Thread& thread = nodes_[node]->threads[lane];
  thread.lane->begin(now_, std::move(request));
  thread.has_work = true;
  return answers_.size() - 1;
}

std::string LightRing::ask(NodeIndex node, uint16_t lane, const std::string& command, Level level) {
  const uint64_t request = begin(node, lane, command, level);
  pass_until(3000, [&] { return !answer(request).empty(); });
  return answer(request);
}

NodeState LightRing::state(NodeIndex of, NodeIndex seen_by) const {
  return nodes_[seen_by]->view->nodes[of].state;
}

bool LightRing::is_whole() const {
  return topology().phase() == ChangePhase::kStable &&
         std::ranges::all_of(nodes_, [this](const auto& node) {
           return node->steward && node->view->epoch->epoch() == topology().epoch() &&
                  std::ranges::all_of(node->view->nodes, &View::NodeView::is_candidate);
         });
}

size_t LightRing::connections(NodeIndex node) const {
  return nodes_[node]->connections;
}

uint64_t LightRing::messages(NodeIndex node) const {
  return nodes_[node]->messages;
}

// --- Time ---------------------------------------------------------------------------------------

void LightRing::pass(int64_t ms) {
  for (; ms > 0; ms -= kTickMs) tick();
}

int64_t LightRing::pass_until(int64_t limit_ms, const std::function<bool()>& holds) {
  int64_t ms = 0;
  for (; !holds(); ms += kTickMs) {
    if (ms >= limit_ms) FAIL("the condition does not hold after ", limit_ms, " ms");
    tick();
  }
  return ms;
}

void LightRing::tick() {
  now_.mono_us += kTickMs * kMicrosPerMs;
  now_.unix_ms += kTickMs;
  for (const auto& [link, is_dialer] : std::exchange(held_, {})) read(link, is_dialer);
  for (Packet& packet : std::exchange(in_flight_, {})) deliver(std::move(packet));
  for (NodeIndex node = 0; node < nodes_.size(); ++node) {
    std::vector<Thread>& threads = nodes_[node]->threads;
    for (bool is_busy = true; std::exchange(is_busy, false);) {
      for (size_t lane = 0; lane < threads.size(); ++lane) {
        const bool is_due = threads[lane].lane->next_timeout() <= now_.mono_us;
        if (is_due) threads[lane].lane->handle_timeout(now_);
        if (!std::exchange(threads[lane].has_work, false) && !is_due) continue;
        act(node, static_cast<uint16_t>(lane));
        is_busy = true;
      }
    }
  }
}

void LightRing::act(NodeIndex node, uint16_t lane) {
  Node& own = *nodes_[node];
  Thread& thread = own.threads[lane];
  Outbox box = std::exchange(thread.lane->drain(now_), {});
  for (const auto& [peer, reason] : box.hangups) close(thread.links.at(peer), true);
  for (auto& [peer, bytes] : box.to_nodes) {
    if (!bytes.empty()) send(thread.links.at(peer), true, std::move(bytes));
  }
  for (auto& [link, bytes] : box.to_links) {
    if (!bytes.empty()) send(link, false, std::move(bytes));
  }
  for (const Outbox::Close& each : box.closes) close(each.link, false);
  for (const Outbox::Dial& wanted : box.dials) {
    thread.links[wanted.node] = connections_.size();
    in_flight_.push_back({Packet::Kind::kDial, connections_.size()});
    connections_.push_back({lane, {node, true}, {wanted.node}});
    ++own.connections;
  }
  for (const Outbox::Run& run : box.runs) {
    thread.lane->ran(now_, run.run, own.store->run(run));
    thread.has_work = true;
  }
  for (const Outbox::Answer& each : box.answers) {
    answers_[each.request] = std::to_string(static_cast<int>(each.outcome)) + " " + each.bytes;
  }
  for (const Note& note : box.notes) route(own, note);
}

void LightRing::route(Node& node, const Note& note) {
  const auto tell = [&](Thread& thread) {
    thread.lane->handle_note(now_, note);
    thread.has_work = true;
  };
  if (const auto* changed = std::get_if<ViewChanged>(&note)) {
    const SharedView before = std::exchange(node.view, changed->view);
    for (size_t peer = 0; peer < before->nodes.size(); ++peer) {
      const bool is_down = node.view->nodes[peer].state == NodeState::kDown;
      if (is_down && before->nodes[peer].state != NodeState::kDown) ++downs_;
    }
    std::ranges::for_each(node.threads, tell);
  } else if (const auto* clean = std::get_if<SlotsClean>(&note)) {
    tell(node.threads[clean->lane]);
  } else if (const auto* moved = std::get_if<LogsMoved>(&note)) {
    tell(node.threads[moved->lane]);
  } else {
    node.steward->handle_note(note);
    node.threads.front().has_work = true;
  }
}

// --- The network --------------------------------------------------------------------------------

LightRing::End& LightRing::end_of(LinkId link, bool is_dialer) {
  return is_dialer ? connections_[link].dialer : connections_[link].acceptor;
}

void LightRing::send(LinkId link, bool by_dialer, std::string bytes) {
  if (!end_of(link, by_dialer).is_open) return;
  const uint64_t count = count_messages(bytes);
  nodes_[connections_[link].dialer.node]->messages += count;
  nodes_[connections_[link].acceptor.node]->messages += count;
  in_flight_.push_back({Packet::Kind::kBytes, link, !by_dialer, std::move(bytes)});
}

void LightRing::close(LinkId link, bool by_dialer) {
  End& end = end_of(link, by_dialer);
  if (!std::exchange(end.is_open, false)) return;
  --nodes_[end.node]->connections;
  in_flight_.push_back({Packet::Kind::kClose, link, !by_dialer});
}

void LightRing::deliver(Packet packet) {
  const Connection& connection = connections_[packet.link];
  if (apart_.contains(connection.dialer.node) != apart_.contains(connection.acceptor.node)) {
    return stuck_.push_back(std::move(packet));
  }
  if (packet.kind == Packet::Kind::kDial) return connect(packet.link);
  End& end = end_of(packet.link, packet.is_for_dialer);
  if (!end.is_open) return;
  if (packet.kind == Packet::Kind::kBytes) {
    end.unread += packet.bytes;
    return read(packet.link, packet.is_for_dialer);
  }
  close(packet.link, packet.is_for_dialer);
  Thread& thread = nodes_[end.node]->threads[connection.lane];
  packet.is_for_dialer ? thread.lane->link_closed(now_, connection.acceptor.node)
                       : thread.lane->accepted_closed(packet.link);
  thread.has_work = true;
}

void LightRing::connect(LinkId link) {
  auto& [lane, dialer, acceptor] = connections_[link];
  if (!dialer.is_open) return;
  Thread& thread = nodes_[dialer.node]->threads[lane];
  thread.has_work = true;
  const bool listens = acceptor.node < nodes_.size() && nodes_[acceptor.node]->steward;
  if (!listens || (lane != 0 && acceptor.node == refuses_lanes_)) {
    close(link, true);
    return thread.lane->dial_failed(now_, acceptor.node);
  }
  Node& other = *nodes_[acceptor.node];
  acceptor.is_open = true;
  ++other.connections;
  other.threads[lane].lane->accepted_from(link, topology().node(dialer.node).address.host);
  thread.lane->dialed(now_, acceptor.node);
}

void LightRing::read(LinkId link, bool is_dialer) {
  End& end = end_of(link, is_dialer);
  if (!end.is_open) return;
  const NodeIndex peer = connections_[link].acceptor.node;
  Thread& thread = nodes_[end.node]->threads[connections_[link].lane];
  Lane& lane = *thread.lane;
  const size_t taken =
      is_dialer ? lane.received(now_, peer, end.unread) : lane.accepted(now_, link, end.unread);
  end.unread = end.unread.substr(taken);
  if (is_dialer ? lane.is_held(peer) : lane.is_held_accepted(link)) held_.emplace(link, is_dialer);
  thread.has_work = true;
}

}  // namespace dyno::simulator
