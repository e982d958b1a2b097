// SPDX-License-Identifier: Apache-2.0
//
// RING: what a node knows of its ring, and what operators can request.
#include "src/commands/ring_commands.h"

#include <algorithm>
#include <array>
#include <string>
#include <vector>

#include "engine/execution/blocking.h"
#include "engine/replica/key_export.h"
#include "protocol/number.h"
#include "protocol/words.h"
#include "src/commands/config_commands.h"
#include "src/commands/families.h"
#include "src/commands/later_reply.h"
#include "src/config/config.h"
#include "src/config/listen_address.h"
#include "src/peers/ring_node.h"
#include "src/server/founder_recall.h"
#include "src/stats/audit_log.h"
#include "src/stats/log.h"
#include "src/storage/disk_tier.h"
#include "src/storage/storage.h"

namespace dyno {

RingNode* require_ring(Context& c, RingNode* ring) {
  if (ring == nullptr) c.error("ERR this node is alone: ring.seeds is empty");
  return ring;
}

namespace {

RingNode* ring_of(Context& c) {
  return require_ring(c, parts_of<RingFamily>(c).ring);
}

void describe_ring(Context& c) {
  RingNode* node = ring_of(c);
  if (node == nullptr) return;
  const SharedView view = node->view();
  c.reply.verbatim(view->epoch->describe(addresses_in(*view)));
}

void owners(Context& c) {
  RingNode* node = ring_of(c);
  if (node == nullptr) return;
  Token token = c.keyspace.hash(c.args[2]).token;
  const SharedView view = node->view();
  std::vector<NodeIndex> leaders;
  for (uint16_t dc = 0; dc < view->epoch->dcs().size(); ++dc)
    leaders.push_back(view->leaders->of(dc, token));
  std::string text = view->epoch->describe_owners(token, addresses_in(*view), leaders);
  if (const std::string_view group = key_group_of(c.args[2], c.keyspace.hash_rule());
      !group.empty()) {
    text.append("key group ").append(group).append("\n");
  }
  c.reply.verbatim(text);
}

void status(Context& c) {
  const bool is_of_groups = c.args.size() == 3 && is_word(c.args[2], "GROUPS");
  if (c.args.size() > 2 && !is_of_groups) return c.error(errors::kSyntax);
  RingNode* node = ring_of(c);
  if (node == nullptr) return;
  const SharedView view = node->view();
  if (is_of_groups) {
    return c.reply.verbatim(describe_groups(node->groups(*view), *view, unix_time_ms()));
  }
  const std::vector<PeerAddress> addresses = addresses_in(*view);
  std::string text = view->epoch->describe_status(node->statuses(*view), addresses);
  if (!view->epoch->is_listed(node->self())) {
    const Topology::Node& own = view->epoch->node(node->self());
    text += "LEFT " + own.dc + " " + own.rack + " " + addresses[node->self()].text() +
            " token none owns 0.0% this node, may be stopped, epoch " +
            std::to_string(view->epoch->epoch()) + "\n";
  }
  c.reply.verbatim(text);
}

// No stream has what an earlier process has left on disk. A peer claims nothing beyond this one's
// start before it has pulled that: see rule 7 of ring/repair/completeness/frontier.h.
const char* link_state(const RingFamily& parts, const View::NodeView& peer) {
  if (peer.is_being_filled()) return " loading\n";
  const bool had_data = parts.disks.storage() != nullptr && parts.disks.storage()->kept().has_data;
  return had_data && stamp_ms(peer.complete) < parts.started_ms ? " comparing\n" : " linked\n";
}

void hints(Context& c) {
  RingNode* node = ring_of(c);
  if (node == nullptr) return;
  const SharedView view = node->view();
  LaneFigures figures = node->figures();
  std::vector<PeerAddress> addresses = node->addresses();
  std::string text;
  for (NodeIndex index : view->epoch->node(node->self()).sharers) {
    const Topology::Node& peer = view->epoch->node(index);
    const LaneFigures::Peer& hint = figures.peers[index];
    const char* linked = link_state(parts_of<RingFamily>(c), view->nodes[index]);
    text += peer.dc + " " + peer.rack + " " + addresses[index].text() + " writes " +
            std::to_string(hint.unacked_writes) + " bytes " +
            std::to_string(hint.unacked_bytes + hint.disk_bytes) + " slots " +
            std::to_string(hint.dirty_slots) + (hint.linked ? linked : " away\n");
  }
  c.reply.verbatim(text);
}

void create_ring(Context& c) {
  const auto address = parse_listen_address(c.args[2]);
  if (!address || address->port == 0) {
    return c.error(
        "ERR expected host:port, the address at which other nodes are to reach this one");
  }
  const auto reached = parse_listen_address(client_of(c).facts.local_address);
  const bool is_tcp = reached && !reached->host.empty();
  parts_of<RingFamily>(c).create_ring(
      {std::string(c.args[2]), is_tcp ? reached->host : "127.0.0.1"}, reply_later(c));
}

void recall(Context& c) {
  if (!parse_listen_address(c.args[2]) || !parse_listen_address(c.args[3])) {
    return c.error("ERR expected two peer addresses as host:port");
  }
  const std::string why = parts_of<RingFamily>(c).recall(c.args[2], c.args[3]);
  why.empty() ? c.reply.ok() : c.error("ERR " + why);
}

void recall_proven(Context& c) {
  if (c.args[7].empty()) return c.error("CHALLENGE " + recall_challenge());
  const auto& parts = parts_of<RingFamily>(c);
  if (is_recall_proven(parts.config, {c.args[2], c.args[3], c.args[4], c.args[5]},
                       {std::string(c.args[6]), std::string(c.args[7])})) {
    return recall(c);
  }
  AuditLog(parts.log).write({.action = "RING RECALL-PROVEN",
                             .from = client_of(c).facts.address,
                             .outcome = AuditOutcome::kDenied});
  c.error("WRONGPASS expected a proof of this node's peer.secret, or by a certificate of its ring");
}

void repair(Context& c) {
  RingNode* node = ring_of(c);
  if (node == nullptr) return;
  node->repair();
  c.reply.simple("repair begun; RING TASKS tells when it is done");
}

void tasks(Context& c) {
  const bool is_debug = c.args.size() == 3 && is_word(c.args[2], "DEBUG");
  if (c.args.size() > 2 && !is_debug) return c.error(errors::kSyntax);
  RingNode* node = ring_of(c);
  if (node == nullptr) return;
  c.reply.verbatim(is_debug ? node->describe_steward()
                            : describe_tasks(node->tasks(), node->addresses()));
}

void drain(Context& c) {
  RingNode* node = ring_of(c);
  if (node == nullptr) return;
  node->wish(NodeState::kLeaving);
  c.reply.simple("drain begun; RING HINTS tells what others have not acknowledged yet");
}

// Whether the node is away with most owners of one of its ranges.
bool leaves_minority(const Topology& topology, const View& view, NodeIndex node) {
  return std::ranges::any_of(topology.node(node).ranges, [&](const TokenRange& range) {
    const auto is_left_out = [&](const Topology::Rack& rack) {
      const NodeIndex owner = topology.owner(rack.number, range.first);
      return owner == node || view.nodes[owner].state == NodeState::kDown;
    };
    return 2 * std::ranges::count_if(topology.racks(), is_left_out) > std::ssize(topology.racks());
  });
}

// Takes the node's address as RING STATUS shows it.
void forget(Context& c) {
  RingNode* node = ring_of(c);
  if (node == nullptr) return;
  const bool is_forced = c.args.size() == 4 && is_word(c.args[3], "FORCE");
  if (c.args.size() > 3 && !is_forced) return c.error(errors::kSyntax);
  const std::vector<PeerAddress> addresses = node->addresses();
  for (NodeIndex index = 0; index < addresses.size(); ++index) {
    if (addresses[index].text() != c.args[2] || node->topology()->is_retired(index)) continue;
    if (node->view()->nodes[index].state != NodeState::kDown) {
      return c.error("ERR that node is there");
    }
    if (!is_forced && leaves_minority(*node->topology(), *node->view(), index)) {
      return c.error(
          "ERR most replicas of that node are away too, and may have gone on together: if they "
          "return, writes can be lost and deleted keys can come back. Empty their disks, and "
          "repeat this with FORCE");
    }
    node->forget(index);
    return c.reply.simple("all nodes will forget it within seconds; RING STATUS tells when");
  }
  c.error("ERR no such node: give its address as RING STATUS shows it, host:port");
}

// On a ring every node gets this command (ClusterWideCommands). The others get it with the
// change that it has made, so that it does not win over a later one by arriving late.
void consistency(Context& c) {
  const bool is_read = is_word(c.args[2], "READ");
  if (!is_read && !is_word(c.args[2], "WRITE")) return c.error(errors::kSyntax);
  if (c.args.size() > 4) {
    RingNode* node = ring_of(c);
    if (node == nullptr) return;
    SharedLevels& levels = parts_of<RingFamily>(c).config.ring.levels;
    const auto change = parse_uint64(c.args[4]);
    const bool is_good = change && (is_read ? levels.read : levels.write).merge(*change);
    return is_good ? c.reply.simple("OK") : c.error(errors::kSyntax);
  }
  const std::array<ConfigTable::Pair, 1> pairs = {ConfigTable::Pair{
      is_read ? "read-consistency" : "write-consistency", std::string(c.args[3])}};
  const auto& parts = parts_of<RingFamily>(c);
  set_config(c, parts.config_table, parts.log, pairs);
}

void answer_version(Context& c, Version version) {
  c.reply.bulk(std::to_string(version.low) + " " + std::to_string(version.high));
}

void version(Context& c) {
  RingNode* node = ring_of(c);
  if (node == nullptr) return;
  const Digest digest = key_version(node->replica(), c.db, c.args[2]);
  answer_version(c, {digest.low, digest.high});
}

// For WATCH on another node. EXEC may run at another replica, so this is half of the key's version,
// and the time: a change that was undone leaves the same version, but a later stamp.
void watch(Context& c) {
  RingNode* node = ring_of(c);
  if (node == nullptr) return;
  const std::string_view name = c.args[2];
  // Removes an expired key now, so that its later removal does not count as a change.
  static_cast<void>(Key(c, name, Key::Use::kPeek));
  const bool is_at_leader = c.session.takes_only_local;
  if (is_at_leader || !node->has_versions()) {
    return answer_version(c,
                          node->held_watches().watch(c, name, elections_of(node->view()->leaders)));
  }
  Replica& replica = node->replica();
  answer_version(c, {key_version(replica, c.db, name).low, replica.clock().last()});
}

void name_key(Context& c, Args names) {
  c.reply.bulk(names.front());
}

// For a blocking command whose keys have several origins (src/routing/blocking_pops.h).
void await_key(Context& c) {
  const bool is_list = is_word(c.args[2], "LIST");
  if (!is_list && !is_word(c.args[2], "ZSET")) return c.error(errors::kSyntax);
  double timeout_s = 0;
  if (!read_timeout(c, c.args.back(), &timeout_s)) return;
  const Args keys = c.args.subspan(3, c.args.size() - 4);
  // A key that exists has just got an element, or this replica has yet to learn that it is gone.
  constexpr double kBriefS = 0.002;
  for (std::string_view name : keys) {
    const Key key(c, name, Key::Use::kPeek);
    if (!key.exists() || is_owed(key)) continue;
    if (c.session.takes_only_local) return c.reply.bulk(name);
    timeout_s = kBriefS;
  }
  const Type type = is_list ? Type::kList : Type::kZSet;
  block(c, {.keys = keys, .type = type, .timeout_s = timeout_s, .serve = name_key});
}

// For WAIT on another node: the stamp to ask with next time, and the numbers of the racks that have
// applied everything that this process wrote before its clock showed `stamp`. A stamp of 0 means
// now.
void applied(Context& c) {
  RingNode* node = ring_of(c);
  if (node == nullptr) return;
  auto incarnation = parse_uint64(c.args[2]);
  auto stamp = parse_uint64(c.args[3]);
  if (!incarnation || !stamp) return c.error(errors::kNotInteger);
  if (*incarnation != node->identity().incarnation) {
    return c.error("ERR this node has another incarnation");
  }
  if (*stamp == 0) stamp = node->replica().clock().last();
  RackSet racks = node->racks_with(*stamp);
  std::vector<int64_t> numbers = {static_cast<int64_t>(*stamp)};
  const SharedTopology topology = node->topology();
  for (const Topology::Rack& rack : topology->racks()) {
    if (racks.contains(rack.number)) numbers.push_back(rack.number);
  }
  c.reply.array(numbers.size());
  for (int64_t number : numbers) c.reply.integer(number);
}

// For MIGRATE on another node.
void knows(Context& c) {
  RingNode* node = ring_of(c);
  if (node == nullptr) return;
  const auto draw = parse_uint64(c.args[2]);
  if (!draw) return c.error(errors::kNotInteger);
  const SharedView view = node->view();
  const bool is_known =
      *draw != 0 && (std::ranges::count(view->nodes, *draw, &View::NodeView::draw) != 0 ||
                     std::ranges::count(node->ring_marks(), *draw) != 0);
  c.reply.simple(is_known ? "YES" : "NO");
}

namespace ring_table {

constexpr auto kGroup = CommandGroup::kServer;
constexpr uint32_t kAny = kNoScript | kLoading | kStale;

// clang-format off
const CommandSpec kRows[] = {
    {"RING", -2, 0, {}, kGroup, "7.2.0", "Depends on the subcommand",
     "A container for commands about the ring that this node belongs to.", "", nullptr},
    {"RING|CREATE", 3, kAdmin | kDangerous | kNoScript | kNoMulti, {}, kGroup, "7.2.0", "O(1)",
     "Makes this single node a ring that others can join, with this peer address.", "host:port",
     create_ring},
    {"RING|RECALL", 4, kAdmin | kDangerous | kNoScript | kNoMulti, {}, kGroup, "7.2.0", "O(1)",
     "Sent by members of a ring to stop its founder, if that has started anew as a single node.",
     "contact address", recall},
    {"RING|RECALL-PROVEN", 8, kAdmin | kDangerous | kNoScript | kNoMulti | kNoAuth, {}, kGroup,
     "7.2.0", "O(1)", "RING RECALL with a proof of membership in place of a password.",
     "contact address dc rack certificates proof", recall_proven},
    {"RING|DESCRIBE", 2, kAny, {}, kGroup, "7.2.0", "O(N) with N the number of nodes",
     "Shows every range of tokens with its owner in each rack.", "", describe_ring},
    {"RING|OWNERS", 3, kAny, {}, kGroup, "7.2.0", "O(N) with N the number of racks",
     "Shows the nodes that own a key.", "key", owners},
    {"RING|STATUS", -2, kAny, {}, kGroup, "7.2.0", "O(N) with N the number of nodes",
     "Shows every node: its state, what it owns and leads, and how far behind it is. With GROUPS, "
     "the leader and the followers of each group.", "[GROUPS]", status},
    {"RING|HINTS", 2, kAny | kAdmin, {}, kGroup, "7.2.0", "O(N) with N the number of nodes",
     "Shows the hints: the writes that each replica has not acknowledged.", "", hints},
    {"RING|REPAIR", 2, kAny | kAdmin, {}, kGroup, "7.2.0", "O(1)",
     "Starts anti-entropy repair with all other replicas.", "", repair},
    {"RING|DRAIN", 2, kAny | kAdmin, {}, kGroup, "7.2.0", "O(1)",
     "Drains this node, so that other nodes run its requests and it can be stopped.",
     "", drain},
    {"RING|FORGET", -3, kAny | kAdmin, {}, kGroup, "7.2.0", "O(N) with N the number of nodes",
     "Tells the ring that a down node will not return with its data.", "host:port [FORCE]",
     forget},
    {"RING|CONSISTENCY", -4, kAny | kAdmin | kDangerous | kNoMulti, {}, kGroup, "7.2.0",
     "O(N) with N the number of nodes", "Sets the read or write consistency level on all nodes.",
     "(READ | WRITE) level", consistency},
    {"RING|TASKS", -2, kAny | kAdmin, {}, kGroup, "7.2.0", "O(N) with N the number of nodes",
     "Shows the phase, progress, rate and time left of this node's long tasks.", "[DEBUG]", tasks},
    {"RING|APPLIED", 4, kAny | kAdmin, {}, kGroup, "7.2.0", "O(N) with N the number of nodes",
     "Returns the racks that have this node's writes up to an HLC timestamp.",
     "incarnation stamp", applied},
    {"RING|KNOWS", 3, kAny, {}, kGroup, "7.2.0", "O(N) with N the number of nodes",
     "Returns whether the process that has drawn a number belongs to this ring.", "number", knows},
    {"RING|AWAIT", -5, kReadonly | kAdmin | kBlocking | kNoScript | kKeepsCold, {3, -2, 1}, kGroup,
     "7.2.0", "O(N) with N the number of keys",
     "Waits until one of the keys gets elements, and returns its name; only briefly if one exists.",
     "(LIST | ZSET) key [key ...] timeout", await_key},
    {"RING|VERSION", 3, kReadonly | kAdmin | kKeepsCold, {2, 2, 1}, kGroup, "7.2.0", "O(1)",
     "Returns the version of a key, the same on replicas that agree.", "key", version},
    {"RING|WATCH", 3, kReadonly | kAdmin | kKeepsCold, {2, 2, 1}, kGroup, "7.2.0", "O(1)",
     "Returns what a transaction of another node brings along to show that a key is unchanged.",
     "key", watch},
};
// clang-format on

}  // namespace ring_table
}  // namespace

const std::span<const CommandSpec> kRingCommands{ring_table::kRows};

}  // namespace dyno
