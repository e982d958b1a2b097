// SPDX-License-Identifier: Apache-2.0
//
// WAIT. Only the node that ran a write sees which racks acknowledge it. So this node and the others
// that ran writes of the client are asked which racks have applied everything that they had written
// when first asked. The racks that all of them name have all of the client's writes.
//
// A node that has died or restarted names none. Its writes are then known to be in a rack when they
// have survived it (view.h), and the nodes of that rack report that they are complete up to a later
// stamp. Other writes may be lost once it has a successor, or was given up. WAIT and WAITAOF each
// tell the client so once, by a 0: its connection may go on for months.
//
// One of these racks counts as the place of the write itself. As a rule it is the client's own, but
// the owner there may be away.
//
// WAITAOF runs on this node and on all others that ran writes of the client since it last
// succeeded.
#include <algorithm>
#include <limits>
#include <utility>

#include "engine/base/system_clock.h"
#include "protocol/number.h"
#include "src/peers/request_text.h"
#include "src/peers/ring_node.h"
#include "src/routing/ring_gate.h"
#include "src/storage/disk_tier.h"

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

int64_t end_of_timeout_us(int64_t from_us, int64_t timeout_ms) {
  return timeout_ms > 0 && timeout_ms < kTimeoutMsMax ? from_us + timeout_ms * kMicrosPerMs
                                                      : kNever;
}

bool is_complete(const View& view, const Topology::Rack& rack, Stamp until) {
  return std::all_of(rack.nodes.begin(), rack.nodes.end(),
                     [&](NodeIndex node) { return view.nodes[node].complete >= until; });
}

bool survives(const View& view, const ClientWriter& writer) {
  const View::NodeView& seen = view.nodes[writer.node];
  if (seen.incarnation == writer.incarnation) return seen.survives >= writer.until;
  return seen.former.incarnation == writer.incarnation && seen.former.survives >= writer.until;
}

// Forgets the processes that have gone with writes which may be lost.
void note_losses(const View& view, Client& client) {
  const auto may_be_lost = [&](const ClientWriter& writer) {
    const View::NodeView& seen = view.nodes[writer.node];
    return (is_later_incarnation(seen.incarnation, writer.incarnation) || seen.is_given_up) &&
           !survives(view, writer);
  };
  for (const ClientWriter& writer : client.writers) {
    client.wait_tells_loss |= !writer.is_replicated && may_be_lost(writer);
    client.waitaof_tells_loss |= !writer.is_synced && may_be_lost(writer);
  }
  std::erase_if(client.writers, may_be_lost);
}

}  // namespace

void RingGate::note_writer(const Waiting& waiting, const Outbox::Answer& answer) {
  if (waiting.is_pop && is_empty_pop(answer.bytes)) return;
  uint64_t last = 0;
  for (const Owed& each : waiting.owed) {
    if (each.only_reads || std::exchange(last, each.client) == each.client) continue;
    note_writer(each.client, answer.writer);
  }
}

void RingGate::note_writer(uint64_t client, NodeIndex node) {
  Client* found = thread_.find_client(client);
  if (found == nullptr) return;
  const uint32_t incarnation = lane_.incarnation_of(node);
  auto writer = std::ranges::find_if(found->writers, [&](const ClientWriter& each) {
    return each.node == node && each.incarnation == incarnation;
  });
  if (writer == found->writers.end()) {
    // Earlier processes of the node do not pile up.
    note_losses(*node_.view(), *found);
    std::erase_if(found->writers, [&](const ClientWriter& each) {
      return each.node == node && is_everywhere(each);
    });
    writer = found->writers.insert(found->writers.end(), {node, incarnation});
  }
  // No clock that is trusted is further ahead.
  const int64_t now_ms = node_.replica().clock().now_ms(unix_time_ms());
  writer->until = first_stamp_of(now_ms + HybridClock::kLeadMaxMs + 1);
  writer->is_replicated = writer->is_synced = false;
}

const std::vector<RackNumber>& RingGate::near_racks() const {
  const Topology& topology = node_.topology();
  return topology.dcs()[topology.node(node_.self()).dc_index].racks;
}

bool RingGate::is_everywhere(const ClientWriter& writer) const {
  const SharedView view = node_.view();
  if (!survives(*view, writer)) return false;
  return std::ranges::all_of(near_racks(), [&](RackNumber rack) {
    return is_complete(*view, node_.topology().rack(rack), writer.until);
  });
}

RingGate::Asked RingGate::asked_of_writer(NodeIndex node, const Client& client, Args args) const {
  Asked asked = asked_of(node, client, args, false);
  // A node in WRITES_ONLY takes no reads.
  asked.write = asked.is_repeatable = node_.view()->nodes[node].state == NodeState::kWritesOnly;
  return asked;
}

RingGate::Take RingGate::take_wait(Client& client, Args args) {
  auto replicas = parse_int64(args[1]);
  auto timeout_ms = parse_int64(args[2]);
  const size_t racks = near_racks().size();
  const bool has_timeout =
      timeout_ms && *timeout_ms >= 0 && *timeout_ms <= INT64_MAX - unix_time_ms();
  // The command itself knows the right answer.
  if (!replicas || !has_timeout || racks == 1) return Take::kHere;
  const int64_t now_us = monotonic_us();
  ReplicaWait wait;
  wait.place = add_place(client, false, {});
  wait.replicas = *replicas;
  wait.end_us = end_of_timeout_us(now_us, *timeout_ms);
  if (*replicas <= 0) {
    wait.replicas = static_cast<int64_t>(racks) - 1;
    wait.end_us = std::min(wait.end_us, now_us + kGlanceUs);
  }
  // The rest of the client's pipeline waits, as on a node without a ring.
  (void)park(client, 0);
  client.waits_on_ring = true;
  for (const ClientWriter& writer : client.writers) {
    if (!writer.is_replicated) wait.writers.push_back({writer});
  }
  begin_wait(client, std::move(wait));
  return Take::kTaken;
}

RingGate::Take RingGate::take_wait_for_disks(Client& client, Args args) {
  static constexpr std::string_view kSynced = "*2\r\n:1\r\n:0\r\n";
  static constexpr std::string_view kUnsynced = "*2\r\n:0\r\n:0\r\n";
  if (node_.context().disks.storage() == nullptr) return Take::kHere;
  note_losses(*node_.view(), client);
  if (std::exchange(client.waitaof_tells_loss, false)) {
    settle(client.id, add_place(client, false, {}), std::string(kUnsynced));
    return Take::kTaken;
  }
  if (std::ranges::all_of(client.writers, &ClientWriter::is_synced)) return Take::kHere;
  const Place place = add_place(client, false, {});
  std::vector<Asked> requests{asked_of_writer(node_.self(), client, args)};
  for (const ClientWriter& writer : client.writers) {
    if (writer.is_synced) continue;
    if (lane_.is_linked(writer.node) && lane_.incarnation_of(writer.node) == writer.incarnation) {
      requests.push_back(asked_of_writer(writer.node, client, args));
    } else if (!is_everywhere(writer)) {
      settle(client.id, place, std::string(kUnsynced));
      return Take::kTaken;
    }
  }
  const uint64_t id = client.id;
  const Alarms::Id alarm = alarms_.set(
      end_of_timeout_us(monotonic_us() + kLateReplyUs, parse_int64(args[3]).value_or(0)),
      [this, id, place] { settle(id, place, std::string(kUnsynced)); });
  ask_all(id, place, std::move(requests), [this, id, place, alarm](const auto& replies) {
    if (!alarms_.cancel(alarm)) return;
    // A node whose time is up answers with a null.
    const bool agree = std::ranges::count(replies, replies.front()) == std::ssize(replies) &&
                       !is_null_reply(replies.front());
    Client* asker = thread_.find_client(id);
    if (asker != nullptr && agree && replies.front() == kSynced) {
      for (ClientWriter& writer : asker->writers) writer.is_synced = true;
    }
    settle(id, place, agree ? replies.front() : std::string(kUnsynced));
  });
  (void)park(client, 0);
  return Take::kTaken;
}

void RingGate::await_writes(const Client& client, const Place& place, Nodes writers,
                            std::span<const RackNumber> racks, int64_t timeout_ms, Awaited then) {
  ReplicaWait wait{.place = place,
                   .end_us = monotonic_us() + timeout_ms * kMicrosPerMs,
                   .then = std::move(then)};
  for (RackNumber rack : racks) wait.awaited.insert(rack);
  for (NodeIndex node : writers) {
    if (node == node_.self() || !node_.view()->nodes[node].may_write()) continue;
    wait.writers.push_back({{node, lane_.incarnation_of(node), kNoStamp}});
  }
  begin_wait(client, std::move(wait));
}

void RingGate::begin_wait(const Client& client, ReplicaWait wait) {
  const int64_t now_us = monotonic_us();
  wait.client = client.id;
  wait.since_us = now_us;
  wait.writers.insert(wait.writers.begin(), AskedWriter{.known = {node_.self(), 0, kNoStamp}});
  const uint64_t id = waits_.add();
  *waits_.find(id) = std::move(wait);
  look_at(id, now_us);
}

void RingGate::look_at_waits() {
  if (alarms_.next_us() != kNever) alarms_.call_due(monotonic_us());
}

void RingGate::look_at(uint64_t id, int64_t now_us) {
  ReplicaWait* wait = waits_.find(id);
  if (wait == nullptr) return;
  if (!thread_.has_client(wait->client)) return end_wait(id);
  AskedWriter& own = wait->writers.front();
  if (own.stamp == 0) own.stamp = node_.replica().clock().last();
  own.racks = node_.racks_with(own.stamp);
  if (answer_wait(id, now_us)) return;
  for (size_t i = 1; i < wait->writers.size(); ++i) ask_writer(id, i);
  const int64_t pause_us =
      std::clamp((now_us - wait->since_us) / 4, kAskAgainFirstUs, kAskAgainLastUs);
  alarms_.set(std::min(now_us + pause_us, wait->end_us),
              [this, id] { look_at(id, monotonic_us()); });
}

void RingGate::ask_writer(uint64_t id, size_t index) {
  ReplicaWait& wait = *waits_.find(id);
  AskedWriter& writer = wait.writers[index];
  if (writer.is_asked) return;
  writer.is_asked = true;
  const std::string incarnation = std::to_string(writer.known.incarnation);
  const std::string stamp = std::to_string(writer.stamp);
  const std::string_view words[] = {"RING", "APPLIED", incarnation, stamp};
  Asked asked = asked_of_writer(writer.known.node, *thread_.find_client(wait.client), words);
  asked.has_deadline = asked.is_inquiry = true;
  begin(wait.client, wait.place, std::move(asked), [this, id, index](const std::string& reply) {
    ReplicaWait* waiting = waits_.find(id);
    if (waiting == nullptr) return;
    AskedWriter& asked_writer = waiting->writers[index];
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

bool RingGate::have_arrived(const ReplicaWait& wait) const {
  const SharedView view = node_.view();
  const auto is_up = [&](NodeIndex node) { return view->nodes[node].may_write(); };
  const auto serves = [&](NodeIndex node) { return is_up(node) || view->nodes[node].may_read(); };
  return std::ranges::all_of(near_racks(), [&](RackNumber number) {
    const Topology::Rack& rack = node_.topology().rack(number);
    if (!wait.awaited.contains(number) || !std::ranges::all_of(rack.nodes, serves)) return true;
    return std::ranges::all_of(wait.writers, [&](const AskedWriter& writer) {
      // The writes may also have come by way of other nodes.
      return writer.racks.contains(number) || !is_up(writer.known.node) ||
             (writer.stamp != 0 && is_complete(*view, rack, writer.stamp));
    });
  });
}

// False when it is too early to answer.
bool RingGate::answer_wait(uint64_t id, int64_t now_us) {
  const ReplicaWait& wait = *waits_.find(id);
  if (wait.then) {
    const bool are_there = have_arrived(wait);
    if (!are_there && now_us < wait.end_us) return false;
    end_wait(id, are_there);
    return true;
  }
  SharedView view = node_.view();
  Client* client = thread_.find_client(wait.client);
  if (client != nullptr) note_losses(*view, *client);
  if (client != nullptr && std::exchange(client->wait_tells_loss, false)) {
    settle(wait.client, wait.place, ":0\r\n");
    end_wait(id);
    return true;
  }
  const std::vector<RackNumber>& racks = near_racks();
  // Only the writer knows whether a rack that is complete has yet to pull a key (lacking_keys.h).
  const auto can_tell = [&](const ClientWriter& writer) {
    const View::NodeView& seen = view->nodes[writer.node];
    return (seen.may_read() || seen.may_write()) && lane_.is_linked(writer.node) &&
           lane_.incarnation_of(writer.node) == writer.incarnation;
  };
  auto has_all = [&](RackNumber rack) {
    return std::all_of(wait.writers.begin(), wait.writers.end(), [&](const AskedWriter& writer) {
      return writer.racks.contains(rack) ||
             (survives(*view, writer.known) && !can_tell(writer.known) &&
              is_complete(*view, node_.topology().rack(rack), writer.known.until));
    });
  };
  const auto complete = std::count_if(racks.begin(), racks.end(), has_all);
  const int64_t replicas = std::max<int64_t>(complete - 1, 0);
  if (replicas < wait.replicas && now_us < wait.end_us) return false;
  if (client != nullptr && complete == std::ssize(racks)) {
    for (ClientWriter& writer : client->writers) writer.is_replicated = true;
  }
  settle(wait.client, wait.place, ":" + std::to_string(replicas) + "\r\n");
  end_wait(id);
  return true;
}

void RingGate::end_wait(uint64_t id, bool have_arrived) {
  const Awaited then = std::move(waits_.find(id)->then);
  waits_.erase(id);
  if (then) then(have_arrived);
}

}  // namespace dyno
