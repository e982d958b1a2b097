// SPDX-License-Identifier: Apache-2.0
//
// SENTINEL: what clients ask to find a master. src/server/sentinel.h explains which node that is.
#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "ring/membership/failure_detector.h"
#include "src/commands/families.h"
#include "src/commands/info_section.h"
#include "src/commands/own_host.h"
#include "src/config/config.h"
#include "src/server/sentinel.h"

namespace dyno {
namespace sentinel_answers {
namespace {

using Node = Sentinel::Node;
using Picture = Sentinel::Picture;
using Fields = std::vector<std::pair<std::string_view, std::string>>;

Picture picture_for(Sentinel& sentinel, const Client& client) {
  Picture picture = sentinel.look();
  for (Node& node : picture.nodes) {
    if (node.is_self) node.clients.host = host_for(client, node.clients.host);
  }
  return picture;
}

// Nothing after an error reply.
std::optional<Picture> named_picture(Context& c) {
  Picture picture = picture_for(parts_of<SentinelFamily>(c).sentinel, client_of(c));
  if (picture.name == c.args[2]) return picture;
  c.error("ERR No such master with that name");
  return std::nullopt;
}

std::string data_port(const Client& client, const Node& node) {
  return std::to_string(node.clients.any_port_for(client.tls != nullptr));
}

// Of the kind at which the client has asked; 0: the node has none.
uint16_t sentinel_port(const Client& client, const Node& node) {
  return client.is_at_sentinel_port ? node.clients.sentinel_port
                                    : node.clients.port_for(client.tls != nullptr);
}

std::vector<Node> other_sentinels(const Client& client, const Picture& picture) {
  std::vector<Node> others = picture.nodes;
  std::erase_if(others,
                [&](const Node& node) { return node.is_self || sentinel_port(client, node) == 0; });
  return others;
}

size_t majority(const Picture& picture) {
  return picture.nodes.size() / 2 + 1;
}

// What all kinds of instances have, then `further`. Nodes ping each other all the time, so the ages
// of the last answers are given as 0.
void reply_instance(Context& c, const Node& node, std::string name, std::string port,
                    const std::string& kind, const Fields& further) {
  Fields fields = {
      {"name", std::move(name)},
      {"ip", node.clients.host},
      {"port", std::move(port)},
      {"runid", node.id},
      {"flags", node.is_up ? kind : "s_down," + kind + ",disconnected"},
      {"link-pending-commands", "0"},
      {"link-refcount", "1"},
      {"last-ping-sent", "0"},
      {"last-ok-ping-reply", "0"},
      {"last-ping-reply", "0"},
      {"down-after-milliseconds", std::to_string(FailureDetector::kSilenceLeastUs / kMicrosPerMs)}};
  fields.insert(fields.end(), further.begin(), further.end());
  c.reply.map(fields.size());
  for (const auto& [field, value] : fields) {
    c.reply.bulk(field);
    c.reply.bulk(value);
  }
}

// Without a master, this node stands for one that is down.
void reply_master(Context& c, const Picture& picture) {
  const Client& client = client_of(c);
  Node node = picture.master() != nullptr ? *picture.master() : picture.self();
  node.is_up = picture.master() != nullptr;
  reply_instance(
      c, node, picture.name, data_port(client, node), "master",
      {{"info-refresh", "0"},
       {"role-reported", "master"},
       {"role-reported-time", "0"},
       {"config-epoch", std::to_string(picture.epoch)},
       {"num-slaves", std::to_string(picture.replicas().size())},
       {"num-other-sentinels", std::to_string(other_sentinels(client, picture).size())},
       {"quorum", std::to_string(majority(picture))},
       {"failover-timeout", std::to_string(parts_of<SentinelFamily>(c).config.ring.timeout_ms)},
       {"parallel-syncs", "1"}});
}

void masters(Context& c) {
  c.reply.array(1);
  reply_master(c, picture_for(parts_of<SentinelFamily>(c).sentinel, client_of(c)));
}

// Lettuce asks only the first Sentinel that takes its connection, whatever that answers. So where
// others are sent on, it gets a guess.
void guess_for_lettuce(Context& c, Picture* picture) {
  if (picture->master() != nullptr || !client_of(c).library_name.starts_with("Lettuce")) return;
  const Node guess = parts_of<SentinelFamily>(c).sentinel.guess_master(*picture);
  if (guess.is_self && picture->nodes.size() == 1) return;
  const auto found = std::ranges::find(picture->nodes, guess.index, &Node::index);
  *found = guess;
  picture->place = static_cast<size_t>(found - picture->nodes.begin());
}

// node-redis asks the next Sentinel after an error, but the same again after the flag s_down.
void master(Context& c) {
  std::optional<Picture> picture = named_picture(c);
  if (!picture) return;
  guess_for_lettuce(c, &*picture);
  if (picture->master() != nullptr) return reply_master(c, *picture);
  c.error("NOQUORUM this node knows none that can write: ask another");
}

void master_address(Context& c) {
  Picture picture = picture_for(parts_of<SentinelFamily>(c).sentinel, client_of(c));
  if (picture.name != c.args[2]) return c.reply.null_array();
  guess_for_lettuce(c, &picture);
  if (picture.master() == nullptr) {
    // Redisson asks the next only after an error, and redis-rb 4 only after a null. The latter
    // sends nothing before its question.
    if (client_of(c).purpose == Purpose::kSentinel) return c.reply.null_array();
    return c.error("IDONTKNOW this node knows none that can write: ask another");
  }
  c.reply.array(2);
  c.reply.bulk(picture.master()->clients.host);
  c.reply.bulk(data_port(client_of(c), *picture.master()));
}

void replicas(Context& c) {
  const std::optional<Picture> picture = named_picture(c);
  if (!picture) return;
  const Client& client = client_of(c);
  const Node* followed = picture->master();
  const std::vector<Node> nodes = picture->replicas();
  c.reply.array(nodes.size());
  for (const Node& node : nodes) {
    const std::string port = data_port(client, node);
    reply_instance(c, node, node.clients.host + ":" + port, port, "slave",
                   {{"info-refresh", "0"},
                    {"role-reported", "slave"},
                    {"role-reported-time", "0"},
                    {"master-link-down-time", "0"},
                    {"master-link-status", node.is_up && followed != nullptr ? "ok" : "err"},
                    {"master-host", followed != nullptr ? followed->clients.host : "?"},
                    {"master-port", followed != nullptr ? data_port(client, *followed) : "0"},
                    {"slave-priority", "100"},
                    {"slave-repl-offset", "0"},
                    {"replica-announced", "1"}});
  }
}

void sentinels(Context& c) {
  const std::optional<Picture> picture = named_picture(c);
  if (!picture) return;
  const std::vector<Node> nodes = other_sentinels(client_of(c), *picture);
  c.reply.array(nodes.size());
  for (const Node& node : nodes) {
    reply_instance(
        c, node, node.id, std::to_string(sentinel_port(client_of(c), node)), "sentinel",
        {{"last-hello-message", "0"}, {"voted-leader", "?"}, {"voted-leader-epoch", "0"}});
  }
}

void check_quorum(Context& c) {
  const std::optional<Picture> picture = named_picture(c);
  if (!picture) return;
  const std::string usable =
      std::to_string(std::ranges::count_if(picture->nodes, &Node::is_up)) + " usable Sentinels. ";
  if (picture->master() == nullptr) {
    return c.error("NOQUORUM " + usable +
                   "Not enough available Sentinels to reach the majority and authorize a failover");
  }
  c.reply.simple("OK " + usable + "Quorum and failover authorization can be reached");
}

void myid(Context& c) {
  c.reply.bulk(parts_of<SentinelFamily>(c).sentinel.look().self().id);
}

void refuse_failover(Context& c) {
  c.error(
      "ERR Dyno fails over by itself; a node hands over at SIGTERM or RING DRAIN, and "
      "ring.primary_rack says which rack leads");
}

void refuse_members(Context& c) {
  c.error(
      "ERR Dyno answers for its own ring only; nodes come with ring.join, and go with RING LEAVE "
      "or RING PLAN REMOVE");
}

void refuse_settings(Context& c) {
  c.error("ERR Dyno has no Sentinel to configure; use CONFIG SET, as for sentinel-master-name");
}

constexpr auto kGroup = CommandGroup::kServer;
constexpr uint32_t kAsks = kNoScript | kLoading | kStale;
constexpr uint32_t kOrders = kAsks | kAdmin;
constexpr std::string_view kPerNode = "O(N) with N the number of nodes";
constexpr std::string_view kAny = "[argument [argument ...]]";

// clang-format off
const CommandSpec kRows[] = {
    {"SENTINEL", -2, 0, {}, kGroup, "2.8.4", "Depends on the subcommand",
     "A container for what clients of Redis Sentinel ask.", "", nullptr},
    {"SENTINEL|GET-MASTER-ADDR-BY-NAME", 3, kAsks, {}, kGroup, "2.8.4", kPerNode,
     "Returns the address of the node that clients should use.", "master-name", master_address},
    {"SENTINEL|GET-PRIMARY-ADDR-BY-NAME", 3, kAsks, {}, kGroup, "7.2.0", kPerNode,
     "Valkey's name for GET-MASTER-ADDR-BY-NAME.", "master-name", master_address},
    {"SENTINEL|MASTER", 3, kAsks, {}, kGroup, "2.8.4", kPerNode,
     "Describes the node that clients should use.", "master-name", master},
    {"SENTINEL|PRIMARY", 3, kAsks, {}, kGroup, "7.2.0", kPerNode,
     "Valkey's name for MASTER.", "master-name", master},
    {"SENTINEL|MASTERS", 2, kAsks, {}, kGroup, "2.8.4", kPerNode,
     "Returns a list with that one node.", "", masters},
    {"SENTINEL|PRIMARIES", 2, kAsks, {}, kGroup, "7.2.0", kPerNode,
     "Valkey's name for MASTERS.", "", masters},
    {"SENTINEL|REPLICAS", 3, kAsks, {}, kGroup, "5.0.0", kPerNode,
     "Describes all nodes of the datacenter but the master.", "master-name", replicas},
    {"SENTINEL|SLAVES", 3, kAsks, {}, kGroup, "2.8.0", kPerNode,
     "The former name of REPLICAS.", "master-name", replicas},
    {"SENTINEL|SENTINELS", 3, kAsks, {}, kGroup, "2.8.4", kPerNode,
     "Describes all nodes of the datacenter but this one.", "master-name", sentinels},
    {"SENTINEL|CKQUORUM", 3, kAsks, {}, kGroup, "2.8.4", kPerNode,
     "Tells whether this node knows one that can write.", "master-name", check_quorum},
    {"SENTINEL|MYID", 2, kAsks, {}, kGroup, "6.2.0", kPerNode,
     "Returns the id of this node.", "", myid},
    {"SENTINEL|FAILOVER", -2, kOrders, {}, kGroup, "2.8.4", "O(1)",
     "Refused: use `RING DRAIN`.", kAny, refuse_failover},
    {"SENTINEL|SIMULATE-FAILURE", -2, kOrders, {}, kGroup, "3.2.0", "O(1)",
     "Refused: use `RING DRAIN`.", kAny, refuse_failover},
    {"SENTINEL|MONITOR", -2, kOrders, {}, kGroup, "2.8.4", "O(1)",
     "Refused: use `ring.join`.", kAny, refuse_members},
    {"SENTINEL|REMOVE", -2, kOrders, {}, kGroup, "2.8.4", "O(1)",
     "Refused: use `RING LEAVE`.", kAny, refuse_members},
    {"SENTINEL|RESET", -2, kOrders, {}, kGroup, "2.8.4", "O(1)",
     "Refused: use `RING PLAN REMOVE`.", kAny, refuse_members},
    {"SENTINEL|SET", -2, kOrders, {}, kGroup, "2.8.4", "O(1)",
     "Refused: use `CONFIG SET`.", kAny, refuse_settings},
    {"SENTINEL|CONFIG", -2, kOrders, {}, kGroup, "6.2.0", "O(1)",
     "Refused: use `CONFIG`.", kAny, refuse_settings},
    {"SENTINEL|FLUSHCONFIG", -2, kOrders, {}, kGroup, "2.8.4", "O(1)",
     "Refused: use `CONFIG REWRITE`.", kAny, refuse_settings},
};
// clang-format on

}  // namespace
}  // namespace sentinel_answers

const std::span<const CommandSpec> kSentinelCommands{sentinel_answers::kRows};

void add_sentinel(Sentinel& sentinel, const Client& client, std::string* text) {
  const Sentinel::Picture picture = sentinel_answers::picture_for(sentinel, client);
  const bool is_up = picture.master() != nullptr;
  const Sentinel::Node& node = is_up ? *picture.master() : picture.self();
  const size_t others = sentinel_answers::other_sentinels(client, picture).size();
  Section s(text, "Sentinel");
  s.add("sentinel_masters", 1);
  s.add("sentinel_tilt", 0);
  s.add("sentinel_running_scripts", 0);
  s.add("sentinel_scripts_queue_length", 0);
  s.add("master0", "name=" + picture.name + ",status=" + (is_up ? "ok" : "sdown") + ",address=" +
                       node.clients.host + ":" + sentinel_answers::data_port(client, node) +
                       ",slaves=" + std::to_string(picture.replicas().size()) +
                       ",sentinels=" + std::to_string(others + 1));
}

}  // namespace dyno
