// SPDX-License-Identifier: Apache-2.0
//
// CLUSTER: the ring as clients of Redis Cluster expect to see it, if ring.redis_cluster is set;
// peers/cluster_map.h explains the mapping. These commands change nothing.
#include <algorithm>
#include <memory>
#include <mutex>

#include "protocol/number.h"
#include "src/commands/families.h"
#include "src/commands/own_host.h"
#include "src/config/config.h"
#include "src/peers/members/cluster_map.h"
#include "src/peers/ring_node.h"

namespace dyno {
namespace {

using SharedMap = std::shared_ptr<const ClusterMap>;

// Null after an error reply.
SharedMap map_of(Context& c) {
  const Client& client = client_of(c);
  const auto& parts = parts_of<ClusterFamily>(c);
  if (!parts.config.ring.redis_cluster) {
    c.error("ERR This instance has cluster support disabled");
    return nullptr;
  }
  SharedMap map;
  if (parts.ring != nullptr) {
    map = parts.ring->cluster_map();
  } else {
    map = std::make_shared<const ClusterMap>(
        ClusterMap::of_one(parts.run_id, client_address_of(parts.config)));
  }
  const std::string& own_host = map->nodes[map->self()].clients.host;
  if (host_for(client, own_host) == own_host) return map;
  ClusterMap told = *map;
  told.nodes[told.self()].clients.host = host_for(client, own_host);
  return std::make_shared<const ClusterMap>(std::move(told));
}

uint16_t port_for(Context& c, const ClientAddress& address) {
  return address.port_for(client_of(c).tls != nullptr);
}

// Each range with its master and the replicas that are up: the address, the id, no further names.
void slots(Context& c) {
  const SharedMap map = map_of(c);
  if (map == nullptr) return;
  c.reply.array(map->ranges.size());
  for (const ClusterMap::Range& range : map->ranges) {
    std::vector<size_t> places = map->replicas_of(range.node);
    std::erase_if(places, [&](size_t place) { return !map->nodes[place].is_up; });
    places.insert(places.begin(), range.node);
    c.reply.array(2 + places.size());
    c.reply.integer(range.first);
    c.reply.integer(range.last);
    for (const size_t place : places) {
      const ClusterMap::Node& node = map->nodes[place];
      c.reply.array(4);
      c.reply.bulk(node.clients.host);
      c.reply.integer(port_for(c, node.clients));
      c.reply.bulk(node.id);
      c.reply.map(0);
    }
  }
}

bool is_master(const ClusterMap::Node& node) {
  return node.master == ClusterMap::kNobody;
}

void reply_shard_node(Context& c, const ClusterMap::Node& node) {
  const bool has_port = node.clients.port != 0;
  const bool has_tls_port = node.clients.tls_port != 0;
  c.reply.map(6 + (has_port ? 1 : 0) + (has_tls_port ? 1 : 0));
  c.reply.bulk("id");
  c.reply.bulk(node.id);
  if (has_port) {
    c.reply.bulk("port");
    c.reply.integer(node.clients.port);
  }
  if (has_tls_port) {
    c.reply.bulk("tls-port");
    c.reply.integer(node.clients.tls_port);
  }
  c.reply.bulk("ip");
  c.reply.bulk(node.clients.host);
  c.reply.bulk("endpoint");
  c.reply.bulk(node.clients.host);
  c.reply.bulk("role");
  c.reply.bulk(is_master(node) ? "master" : "replica");
  c.reply.bulk("replication-offset");
  c.reply.integer(0);
  c.reply.bulk("health");
  c.reply.bulk(node.is_up ? "online" : "fail");
}

void shards(Context& c) {
  const SharedMap map = map_of(c);
  if (map == nullptr) return;
  c.reply.array(static_cast<size_t>(std::ranges::count_if(map->nodes, is_master)));
  for (size_t i = 0; i < map->nodes.size(); ++i) {
    if (!is_master(map->nodes[i])) continue;
    std::vector<SlotIndex> bounds;
    for (const ClusterMap::Range& range : map->ranges) {
      if (range.node == i) bounds.insert(bounds.end(), {range.first, range.last});
    }
    c.reply.map(2);
    c.reply.bulk("slots");
    c.reply.array(bounds.size());
    for (SlotIndex bound : bounds) c.reply.integer(bound);
    c.reply.bulk("nodes");
    const std::vector<size_t> places = map->replicas_of(i);
    c.reply.array(1 + places.size());
    reply_shard_node(c, map->nodes[i]);
    for (const size_t place : places) reply_shard_node(c, map->nodes[place]);
  }
}

// As in nodes.conf of Redis Cluster.
std::string node_line(Context& c, const ClusterMap& map, size_t place) {
  const ClusterMap::Node& node = map.nodes[place];
  const size_t epoch = (is_master(node) ? place : node.master) + 1;
  std::string line = node.id + " " + node.clients.host + ":" +
                     std::to_string(port_for(c, node.clients)) + "@" +
                     std::to_string(node.peer_port) + (node.is_self ? " myself," : " ") +
                     (is_master(node) ? "master" : "slave") + (node.is_up ? " " : ",fail ") +
                     (is_master(node) ? "-" : map.nodes[node.master].id) + " 0 0 " +
                     std::to_string(epoch) + (node.is_up ? " connected" : " disconnected");
  for (const ClusterMap::Range& range : map.ranges) {
    if (range.node != place) continue;
    line += " " + std::to_string(range.first);
    if (range.last != range.first) line += "-" + std::to_string(range.last);
  }
  return line;
}

void nodes(Context& c) {
  const SharedMap map = map_of(c);
  if (map == nullptr) return;
  std::string text;
  for (size_t i = 0; i < map->nodes.size(); ++i) text += node_line(c, *map, i) + "\n";
  c.reply.verbatim(text);
}

void cluster_info(Context& c) {
  const SharedMap map = map_of(c);
  if (map == nullptr) return;
  const size_t served = map->served();
  const auto up =
      std::count_if(map->nodes.begin(), map->nodes.end(),
                    [](const ClusterMap::Node& node) { return node.is_up && is_master(node); });
  std::string text;
  const auto add = [&text](std::string_view name, const std::string& value) {
    text.append(name).append(":").append(value).append("\r\n");
  };
  add("cluster_state", served == kSlotCount ? "ok" : "fail");
  add("cluster_slots_assigned", std::to_string(kSlotCount));
  add("cluster_slots_ok", std::to_string(served));
  add("cluster_slots_pfail", "0");
  add("cluster_slots_fail", std::to_string(kSlotCount - served));
  add("cluster_known_nodes", std::to_string(map->nodes.size()));
  add("cluster_size", std::to_string(up));
  add("cluster_current_epoch", std::to_string(map->nodes.size()));
  add("cluster_my_epoch", std::to_string(map->self() + 1));
  add("cluster_stats_messages_sent", "0");
  add("cluster_stats_messages_received", "0");
  add("total_cluster_links_buffer_limit_exceeded", "0");
  c.reply.verbatim(text);
}

void myid(Context& c) {
  if (const SharedMap map = map_of(c)) c.reply.bulk(map->nodes[map->self()].id);
}

void myshardid(Context& c) {
  const SharedMap map = map_of(c);
  if (map == nullptr) return;
  const ClusterMap::Node& own = map->nodes[map->self()];
  c.reply.bulk(is_master(own) ? own.id : map->nodes[own.master].id);
}

void replicas(Context& c) {
  const SharedMap map = map_of(c);
  if (map == nullptr) return;
  const auto found = std::ranges::find(map->nodes, c.args[2], &ClusterMap::Node::id);
  if (found == map->nodes.end()) return c.error("ERR Unknown node " + std::string(c.args[2]));
  if (!is_master(*found)) return c.error("ERR The specified node is not a master");
  const auto places = map->replicas_of(static_cast<size_t>(found - map->nodes.begin()));
  c.reply.array(places.size());
  for (const size_t place : places) c.reply.bulk(node_line(c, *map, place));
}

void keyslot(Context& c) {
  if (map_of(c) != nullptr) c.reply.integer(c.keyspace.hash(c.args[2]).slot());
}

// --- Keys of a slot, as far as this node has them.

void count_keys_in_slot(Context& c) {
  if (map_of(c) == nullptr) return;
  const auto number = parse_int64(c.args[2]);
  if (!number) return c.error(errors::kNotInteger);
  if (*number < 0 || *number >= kSlotCount) return c.error("ERR Invalid slot");
  const auto index = static_cast<SlotIndex>(*number);
  const Slot& slot = c.keyspace.slot(index);
  const auto lock = c.lock_slot(index);
  c.reply.integer(static_cast<int64_t>(slot.table.size()));
}

void get_keys_in_slot(Context& c) {
  if (map_of(c) == nullptr) return;
  const auto number = parse_int64(c.args[2]);
  const auto wanted = parse_int64(c.args[3]);
  if (!number || !wanted) return c.error(errors::kNotInteger);
  if (*number < 0 || *number >= kSlotCount || *wanted < 0) {
    return c.error("ERR Invalid slot or number of keys");
  }
  const auto index = static_cast<SlotIndex>(*number);
  const size_t begun = c.reply.begin();
  int64_t found = 0;
  const Slot& slot = c.keyspace.slot(index);
  const auto lock = c.lock_slot(index);
  (void)slot.table.for_each([&](const uint64_t* word) {
    if (found == *wanted) return false;
    c.reply.bulk(EntryTable::node(*word)->key());
    ++found;
    return true;
  });
  c.reply.finish_array(begun, static_cast<size_t>(found));
}

namespace cluster_table {

constexpr auto kGroup = CommandGroup::kServer;
constexpr uint32_t kAny = kNoScript | kLoading | kStale;

// clang-format off
const CommandSpec kRows[] = {
    {"CLUSTER", -2, 0, {}, kGroup, "3.0.0", "Depends on the subcommand",
     "A container for what clients of Redis Cluster ask; see `ring.redis_cluster`.", "", nullptr},
    {"CLUSTER|SLOTS", 2, kAny, {}, kGroup, "3.0.0", "O(N) with N the number of nodes",
     "Returns which node has which slots.", "", slots},
    {"CLUSTER|SHARDS", 2, kAny, {}, kGroup, "7.0.0", "O(N) with N the number of nodes",
     "Returns every master with its slots and replicas.", "", shards},
    {"CLUSTER|NODES", 2, kAny, {}, kGroup, "3.0.0", "O(N) with N the number of nodes",
     "Returns every node with its slots as text.", "", nodes},
    {"CLUSTER|INFO", 2, kAny, {}, kGroup, "3.0.0", "O(N) with N the number of nodes",
     "Returns whether all slots are served.", "", cluster_info},
    {"CLUSTER|MYID", 2, kAny, {}, kGroup, "3.0.0", "O(1)", "Returns the id of this node.", "",
     myid},
    {"CLUSTER|MYSHARDID", 2, kAny, {}, kGroup, "7.2.0", "O(1)",
     "Returns the id of this node's master, or its own.", "", myshardid},
    {"CLUSTER|REPLICAS", 3, kAny | kAdmin, {}, kGroup, "5.0.0", "O(N) with N the number of nodes",
     "Returns the replicas of a master.", "node-id", replicas},
    {"CLUSTER|SLAVES", 3, kAny | kAdmin, {}, kGroup, "3.0.0", "O(N) with N the number of nodes",
     "Returns the replicas of a master.", "node-id", replicas},
    {"CLUSTER|KEYSLOT", 3, kLoading | kStale, {}, kGroup, "3.0.0",
     "O(N) with N the length of the key", "Returns the slot of a key.", "key", keyslot},
    {"CLUSTER|COUNTKEYSINSLOT", 3, kAny | kLocksItself, {}, kGroup, "3.0.0", "O(1)",
     "Counts the keys of a slot that this node has.", "slot", count_keys_in_slot},
    {"CLUSTER|GETKEYSINSLOT", 4, kAny | kLocksItself, {}, kGroup, "3.0.0",
     "O(N) with N the number of keys asked for",
     "Returns keys of a slot that this node has.", "slot count", get_keys_in_slot},
};
// clang-format on

}  // namespace cluster_table
}  // namespace

const std::span<const CommandSpec> kClusterCommands{cluster_table::kRows};

}  // namespace dyno
