// SPDX-License-Identifier: Apache-2.0
#include "src/routing/scatter/replica_waits.h"

#include <algorithm>
#include <limits>
#include <string>
#include <utility>

#include "engine/base/system_clock.h"
#include "protocol/check.h"
#include "protocol/contains.h"
#include "protocol/number.h"
#include "src/peers/serving/request_text.h"

namespace dyno {
namespace {

// Nodes are asked again after a quarter of the time that the client has waited, within these
// limits.
constexpr int64_t kAskAgainFirstUs = 100;
constexpr int64_t kAskAgainLastUs = 250 * kMicrosPerMs;
// A client that waits for no racks wants to know how many there are: the answers take a moment.
constexpr int64_t kGlanceUs = 10 * kMicrosPerMs;
// No node is ever complete up to here.
constexpr Stamp kNoStamp = std::numeric_limits<Stamp>::max();
// A longer timeout counts as none.
constexpr int64_t kTimeoutMsMax = int64_t{1} << 40;
// A node that runs WAITAOF has so long to tell that the time is up. One that hangs never does.
constexpr int64_t kLateReplyUs = 250 * kMicrosPerMs;

constexpr std::string_view kSynced = "*2\r\n:1\r\n:0\r\n";
constexpr std::string_view kUnsynced = "*2\r\n:0\r\n:0\r\n";

int64_t end_of_timeout_us(int64_t from_us, int64_t timeout_ms) {
  return timeout_ms > 0 && timeout_ms < kTimeoutMsMax ? from_us + timeout_ms * kMicrosPerMs
                                                      : kNever;
}

// What the nodes have answered for a WAITAOF that asks for replicas.
struct RackSyncs {
  [[nodiscard]] bool are_synced(const std::vector<NodeIndex>& nodes) const {
    return std::ranges::all_of(nodes, [this](NodeIndex node) { return contains(synced, node); });
  }
  [[nodiscard]] int64_t replicas() const {
    const auto is_synced = [this](const auto& rack) { return are_synced(rack); };
    return std::max<int64_t>(std::ranges::count_if(by_rack, is_synced) - 1, 0);
  }
  [[nodiscard]] std::string reply() const {
    const std::string own = has_all_writers && are_synced(local) ? "1" : "0";
    return "*2\r\n:" + own + "\r\n:" + std::to_string(replicas()) + "\r\n";
  }

  std::vector<NodeIndex> local;  // They make the local count.
  bool has_all_writers = true;
  std::vector<std::vector<NodeIndex>> by_rack;
  std::vector<NodeIndex> synced;
  size_t unanswered = 0;
};

}  // namespace

Take ReplicaWaits::take_wait(Client& client, Args args) {
  auto replicas = parse_int64(args[1]);
  auto timeout_ms = parse_int64(args[2]);
  const size_t racks = planner_.near_racks().size();
  const bool has_timeout =
      timeout_ms && *timeout_ms >= 0 && *timeout_ms <= INT64_MAX - unix_time_ms();
  // The command itself knows the right answer.
  if (!replicas || !has_timeout || racks == 1) return Take::kHere;
  const bool is_all_logged =
      !client.has_unlogged_writes && planner_.rule_of(client, /*write=*/true).has_leader();
  const int64_t known = is_all_logged ? static_cast<int64_t>(planner_.copies_at_commit()) - 1 : 0;
  if (*replicas > 0 && *replicas <= known) {
    replies_.settle(client.id, replies_.add_place(client, false, {}),
                    ":" + std::to_string(known) + "\r\n");
    return Take::kTaken;
  }
  const int64_t now_us = monotonic_us();
  Wait wait{.end_us = end_of_timeout_us(now_us, *timeout_ms)};
  if (*replicas <= 0) {
    replicas = static_cast<int64_t>(racks) - 1;
    wait.end_us = std::min(wait.end_us, now_us + kGlanceUs);
  }
  wait.goal = ForReplicas{replies_.add_place(client, false, {}), *replicas, known};
  begin_count(client, std::move(wait));
  return Take::kTaken;
}

void ReplicaWaits::begin_count(Client& client, Wait wait) {
  // The rest of the client's pipeline waits, as on a node without a ring.
  hold_pipeline(client);
  client.waits_on_ring = true;
  for (const ClientWriter& writer : client.writers) {
    if (!writer.is_replicated) wait.writers.push_back({.known = writer});
  }
  begin_wait(client, std::move(wait));
}

Take ReplicaWaits::take_wait_for_disks(Client& client, Args args) {
  note_lost_writes(*ring_.view(), client);
  if (std::exchange(client.waitaof_tells_loss, false)) {
    replies_.settle(client.id, replies_.add_place(client, false, {}), std::string(kUnsynced));
    return Take::kTaken;
  }
  const int64_t replicas = parse_int64(args[2]).value_or(0);
  const int64_t timeout_ms = parse_int64(args[3]).value_or(-1);
  if (replicas > 0 && (args[1] == "0" || args[1] == "1") && timeout_ms >= 0 &&
      timeout_ms <= INT64_MAX - unix_time_ms() && planner_.near_racks().size() > 1) {
    const ForReplicas goal{replies_.add_place(client, false, {}), replicas, 0, true};
    begin_count(client, {.end_us = end_of_timeout_us(monotonic_us(), timeout_ms), .goal = goal});
    return Take::kTaken;
  }
  if (std::ranges::all_of(client.writers, &ClientWriter::is_synced)) return Take::kHere;
  const ReplyPlace place = replies_.add_place(client, false, {});
  std::vector<RoutedRequest> requests{request_for_writer(ring_.self(), client, args)};
  for (const ClientWriter& writer : client.writers) {
    if (writer.is_synced) continue;
    if (writers_.is_linked(writer)) {
      requests.push_back(request_for_writer(writer.node, client, args));
    } else if (!writers_.is_everywhere(writer)) {
      replies_.settle(client.id, place, std::string(kUnsynced));
      return Take::kTaken;
    }
  }
  const uint64_t id = client.id;
  const Alarms::Id alarm =
      alarms_.set(end_of_timeout_us(monotonic_us() + kLateReplyUs, timeout_ms),
                  [this, id, place] { replies_.settle(id, place, std::string(kUnsynced)); });
  in_flight_.ask_all(id, std::move(requests), [this, id, place, alarm](const auto& replies) {
    if (!alarms_.cancel(alarm)) return;
    // A node whose time is up answers with a null.
    const bool agree = std::ranges::count(replies, replies.front()) == std::ssize(replies) &&
                       !is_null_reply(replies.front());
    Client* asker = replies_.find_client(id);
    if (asker != nullptr && agree && replies.front() == kSynced) {
      for (ClientWriter& writer : asker->writers) writer.is_synced = true;
    }
    replies_.settle(id, place, agree ? replies.front() : std::string(kUnsynced));
  });
  hold_pipeline(client);
  return Take::kTaken;
}

void ReplicaWaits::sync_racks(const Client& client, const ForReplicas& goal, RackSet racks,
                              int64_t end_us) {
  const auto syncs = std::make_shared<RackSyncs>();
  std::vector<NodeIndex> nodes{ring_.self()};
  for (const ClientWriter& writer : client.writers) {
    if (writer.is_synced) continue;
    if (writers_.is_linked(writer)) {
      nodes.push_back(writer.node);
    } else {
      syncs->has_all_writers &= writers_.is_everywhere(writer);
    }
  }
  syncs->local = nodes;
  for (const RackNumber rack : planner_.near_racks()) {
    if (!racks.contains(rack)) continue;
    for (const NodeIndex node : syncs->by_rack.emplace_back(planner_.topology().rack(rack).nodes)) {
      if (!contains(nodes, node)) nodes.push_back(node);
    }
  }
  // If the time has gone by in waiting for a rack, the others are still to be counted.
  const int64_t now_us = monotonic_us();
  const int64_t left_ms =
      end_us == kNever ? 0 : std::max(end_us - now_us, kLateReplyUs) / kMicrosPerMs;
  const std::string timeout = std::to_string(left_ms);
  const std::string_view words[] = {"WAITAOF", "1", "0", timeout};
  const auto answer = [this, id = client.id, place = goal.place, syncs] {
    replies_.settle(id, place, syncs->reply());
  };
  const Alarms::Id alarm = alarms_.set(end_of_timeout_us(now_us + kLateReplyUs, left_ms), answer);
  syncs->unanswered = nodes.size();
  for (const NodeIndex node : nodes) {
    in_flight_.ask(client.id, request_for_writer(node, client, words),
                   [=, this, replicas = goal.replicas](const std::string& reply) {
                     if (reply == kSynced) syncs->synced.push_back(node);
                     const bool are_enough =
                         syncs->are_synced(syncs->local) && syncs->replicas() >= replicas;
                     if ((--syncs->unanswered == 0 || are_enough) && alarms_.cancel(alarm))
                       answer();
                   });
  }
}

void ReplicaWaits::await_writes(const Client& client, NodeSpan writers,
                                std::span<const RackNumber> racks, int64_t timeout_ms,
                                Awaited then) {
  ForRacks goal{.then = std::move(then)};
  for (RackNumber rack : racks) goal.racks.insert(rack);
  Wait wait{.end_us = monotonic_us() + timeout_ms * kMicrosPerMs, .goal = std::move(goal)};
  for (NodeIndex node : writers) {
    if (node == ring_.self() || !ring_.view()->nodes[node].may_write()) continue;
    wait.writers.push_back({.known = {node, lane_.incarnation_of(node), kNoStamp}});
  }
  begin_wait(client, std::move(wait));
}

void ReplicaWaits::begin_wait(const Client& client, Wait wait) {
  const int64_t now_us = monotonic_us();
  wait.client = client.id;
  wait.since_us = now_us;
  wait.writers.insert(wait.writers.begin(), AskedWriter{.known = {ring_.self(), 0, kNoStamp}});
  const uint64_t id = waits_.add();
  *waits_.find(id) = std::move(wait);
  look_at(id, now_us);
}

void ReplicaWaits::look_at(uint64_t id, int64_t now_us) {
  Wait* wait = waits_.find(id);
  if (wait == nullptr) return;
  if (replies_.find_client(wait->client) == nullptr) return end_wait(id);
  AskedWriter& own = wait->writers.front();
  if (own.stamp == 0) own.stamp = clock_.last();
  own.racks = ring_.racks_with(own.stamp);
  if (answer_wait(id, now_us)) return;
  for (size_t i = 1; i < wait->writers.size(); ++i) ask_writer(id, i);
  const int64_t pause_us =
      std::clamp((now_us - wait->since_us) / 4, kAskAgainFirstUs, kAskAgainLastUs);
  alarms_.set(std::min(now_us + pause_us, wait->end_us),
              [this, id] { look_at(id, monotonic_us()); });
}

void ReplicaWaits::ask_writer(uint64_t id, size_t index) {
  Wait& wait = *waits_.find(id);
  AskedWriter& writer = wait.writers[index];
  if (writer.is_asked) return;
  writer.is_asked = true;
  const std::string incarnation = std::to_string(writer.known.incarnation);
  const std::string stamp = std::to_string(writer.stamp);
  const std::string_view words[] = {"RING", "APPLIED", incarnation, stamp};
  RoutedRequest request =
      request_for_writer(writer.known.node, *replies_.find_client(wait.client), words);
  request.kind = RoutedRequest::Kind::kInquiry;
  request.blocks_us = 0;
  in_flight_.ask(wait.client, std::move(request), [this, id, index](const std::string& reply) {
    Wait* waiting = waits_.find(id);
    if (waiting == nullptr) return;
    AskedWriter& asked_writer = waiting->writers[index];
    DYNO_CHECK(asked_writer.is_asked);
    asked_writer.is_asked = false;
    auto numbers = elements_of_reply(reply);
    if (!numbers || numbers->empty()) return;
    asked_writer.stamp = static_cast<Stamp>(integer_of_reply(numbers->front()).value_or(0));
    asked_writer.racks = {};
    for (size_t i = 1; i < numbers->size(); ++i) {
      auto rack = integer_of_reply((*numbers)[i]);
      if (rack) asked_writer.racks.insert(static_cast<RackNumber>(*rack));
    }
    (void)answer_wait(id, monotonic_us());
  });
}

RoutedRequest ReplicaWaits::request_for_writer(NodeIndex node, const Client& client,
                                               Args args) const {
  RoutedRequest request = planner_.request_for(node, client, args, false);
  // A node in WRITES_ONLY takes no reads.
  request.write = ring_.view()->nodes[node].state == NodeState::kWritesOnly;
  request.kind = RoutedRequest::Kind::kRepeatable;
  return request;
}

bool ReplicaWaits::answer_wait(uint64_t id, int64_t now_us) {
  const Wait& wait = *waits_.find(id);
  if (const auto* racks = std::get_if<ForRacks>(&wait.goal)) {
    const bool are_there = have_arrived(wait, *racks);
    if (!are_there && now_us < wait.end_us) return false;
    end_wait(id, are_there);
    return true;
  }
  const auto* replicas = std::get_if<ForReplicas>(&wait.goal);
  DYNO_CHECK(replicas != nullptr);
  if (!answer_count(wait, *replicas, now_us)) return false;
  end_wait(id);
  return true;
}

bool ReplicaWaits::answer_count(const Wait& wait, const ForReplicas& goal, int64_t now_us) {
  SharedView view = ring_.view();
  Client* client = replies_.find_client(wait.client);
  if (client != nullptr) note_lost_writes(*view, *client);
  if (client != nullptr &&
      std::exchange(goal.needs_disks ? client->waitaof_tells_loss : client->wait_tells_loss,
                    false)) {
    replies_.settle(
        wait.client, goal.place,
        goal.needs_disks ? std::string(kUnsynced) : ":" + std::to_string(goal.known) + "\r\n");
    return true;
  }
  const std::vector<RackNumber>& racks = planner_.near_racks();
  // Only the writer knows whether a rack that is complete has yet to pull a key (lacking_keys.h).
  const auto can_tell = [&](const ClientWriter& writer) {
    const View::NodeView& seen = view->nodes[writer.node];
    return (seen.may_read() || seen.may_write()) && writers_.is_linked(writer);
  };
  auto has_all = [&](RackNumber rack) {
    return std::all_of(wait.writers.begin(), wait.writers.end(), [&](const AskedWriter& writer) {
      return writer.racks.contains(rack) ||
             (writes_survive(*view, writer.known) && !can_tell(writer.known) &&
              is_rack_complete(*view, planner_.topology().rack(rack), writer.known.until));
    });
  };
  const auto is_up = [&](NodeIndex node) { return view->nodes[node].may_write(); };
  RackSet counted;
  int64_t complete = 0;
  for (const RackNumber rack : racks) {
    const bool may_sync = std::ranges::all_of(planner_.topology().rack(rack).nodes, is_up);
    if (!has_all(rack) || (goal.needs_disks && !may_sync)) continue;
    counted.insert(rack);
    ++complete;
  }
  const int64_t replicas = std::max<int64_t>(complete - 1, goal.known);
  if (replicas < goal.replicas && now_us < wait.end_us) return false;
  if (client != nullptr && complete == std::ssize(racks)) {
    for (ClientWriter& writer : client->writers) writer.is_replicated = true;
    client->has_unlogged_writes = false;
  }
  if (goal.needs_disks && client != nullptr) {
    sync_racks(*client, goal, counted, wait.end_us);
  } else {
    replies_.settle(wait.client, goal.place, ":" + std::to_string(replicas) + "\r\n");
  }
  return true;
}

bool ReplicaWaits::have_arrived(const Wait& wait, const ForRacks& goal) const {
  const SharedView view = ring_.view();
  const auto is_up = [&](NodeIndex node) { return view->nodes[node].may_write(); };
  const auto serves = [&](NodeIndex node) { return is_up(node) || view->nodes[node].may_read(); };
  return std::ranges::all_of(planner_.near_racks(), [&](RackNumber number) {
    const Topology::Rack& rack = planner_.topology().rack(number);
    if (!goal.racks.contains(number) || !std::ranges::all_of(rack.nodes, serves)) return true;
    return std::ranges::all_of(wait.writers, [&](const AskedWriter& writer) {
      // The writes may also have come by way of other nodes.
      return writer.racks.contains(number) || !is_up(writer.known.node) ||
             (writer.stamp != 0 && is_rack_complete(*view, rack, writer.stamp));
    });
  });
}

void ReplicaWaits::end_wait(uint64_t id, bool have_arrived) {
  auto* goal = std::get_if<ForRacks>(&waits_.find(id)->goal);
  const Awaited then = goal != nullptr ? std::move(goal->then) : nullptr;
  waits_.erase(id);
  if (then) then(have_arrived);
}

}  // namespace dyno
