// SPDX-License-Identifier: Apache-2.0
//
// The commands of publish and subscribe. On a ring a message reaches the subscribers of every node.
// PUBLISH and NUMPAT count by the ListenerCensus. The other counts and lists cover this node, and
// ClusterWideCommands joins those of all nodes.
//
// Confirmations are not replies but messages to the subscriber: CLIENT REPLY does not silence them.
#include <optional>

#include "engine/execution/subcommands.h"
#include "protocol/contains.h"
#include "protocol/glob.h"
#include "src/clients/channels.h"
#include "src/clients/sentinel_port.h"
#include "src/commands/families.h"
#include "src/peers/news/client_news.h"
#include "src/peers/ring_node.h"

namespace dyno {
namespace {

// Channels and patterns are counted together.
int64_t count_of(const Client& client, ChannelKind kind) {
  const auto& names = client.subscriptions;
  size_t count = names[index_of(ChannelKind::kShardChannel)].size();
  if (kind != ChannelKind::kShardChannel) {
    count = names[index_of(ChannelKind::kChannel)].size() +
            names[index_of(ChannelKind::kPattern)].size();
  }
  return static_cast<int64_t>(count);
}

void confirm(Context& c, std::string_view word, std::optional<std::string_view> name,
             ChannelKind kind) {
  Client& client = client_of(c);
  Reply unsilenced(&client.confirmations, c.reply.version());
  Reply& reply = client.reply_mode == ReplyMode::kOn ? c.reply : unsilenced;
  reply.push(3);
  reply.bulk(word);
  name ? reply.bulk(*name) : reply.null();
  reply.integer(count_of(client, kind));
}

// On a ring, a transaction runs where its keys are; the client may have no connection there.
bool is_connected(Context& c) {
  if (client_of(c).facts.fd >= 0) return true;
  c.error("ERR subscriptions cannot change in a transaction that another node runs");
  return false;
}

template <ChannelKind Kind>
void subscribe(Context& c) {
  static constexpr std::string_view kWords[] = {"subscribe", "psubscribe", "ssubscribe"};
  if (!is_connected(c)) return;
  Client& client = client_of(c);
  if (client.is_at_sentinel_port &&
      count_of(client, Kind) + std::ssize(c.args) - 1 > kSentinelSubscriptionsMax) {
    return c.error("ERR expected at most " + std::to_string(kSentinelSubscriptionsMax) +
                   " subscriptions at a Sentinel");
  }
  for (std::string_view name : c.args.subspan(1)) {
    parts_of<PubSubFamily>(c).channels.subscribe(client, Kind, name);
    confirm(c, kWords[index_of(Kind)], name, Kind);
  }
}

template <ChannelKind Kind>
void unsubscribe(Context& c) {
  static constexpr std::string_view kWords[] = {"unsubscribe", "punsubscribe", "sunsubscribe"};
  if (!is_connected(c)) return;
  Client& client = client_of(c);
  const std::string_view word = kWords[index_of(Kind)];
  auto leave = [&](std::string_view name) {
    parts_of<PubSubFamily>(c).channels.unsubscribe(client, Kind, name);
    confirm(c, word, name, Kind);
  };
  if (c.args.size() > 1) {
    for (std::string_view name : c.args.subspan(1)) leave(name);
    return;
  }
  const auto names = client.subscriptions[index_of(Kind)];
  for (const std::string& name : names) leave(name);
  if (names.empty()) confirm(c, word, std::nullopt, Kind);
}

template <ChannelKind Kind>
void publish(Context& c) {
  // Clients would take the message for this node's, and connect to the address in it.
  if (Kind == ChannelKind::kChannel && contains(kSentinelChannels, c.args[1])) {
    return c.error("ERR only Sentinel publishes to this channel");
  }
  Client& client = client_of(c);
  RingNode* ring = parts_of<PubSubFamily>(c).ring;
  // It must not overtake the message of a transaction that has been answered.
  if (ring != nullptr) ring->logs().messages().release();
  const Channels::Audience audience =
      parts_of<PubSubFamily>(c).channels.publish(Kind, c.args[1], c.args[2]);
  if (audience.late != nullptr) client.awaited_thread = audience.late;
  if (ring != nullptr) {
    PublicationSender& sender = ring->client_news().publications();
    if (HeldPublications::is_holding()) {
      HeldPublications::send(
          [&sender, channel = std::string(c.args[1]), message = std::string(c.args[2])] {
            sender.send({Kind == ChannelKind::kShardChannel, channel, message});
          });
    } else {
      sender.send({Kind == ChannelKind::kShardChannel, c.args[1], c.args[2]});
    }
  }
  c.reply.integer(audience.subscriptions);
}

template <ChannelKind Kind>
void names(Context& c) {
  if (c.args.size() > 3) return c.error(wrong_subcommand(c.args));
  const size_t begun = c.reply.begin();
  size_t count = 0;
  parts_of<PubSubFamily>(c).channels.for_each(Kind, [&](const std::string& name) {
    if (c.args.size() == 3 && !glob_match(c.args[2], name)) return;
    c.reply.bulk(name);
    ++count;
  });
  c.reply.finish_array(begun, count);
}

template <ChannelKind Kind>
void numbers(Context& c) {
  const Args channels = c.args.subspan(2);
  c.reply.array(channels.size() * 2);
  for (std::string_view name : channels) {
    c.reply.bulk(name);
    c.reply.integer(static_cast<int64_t>(parts_of<PubSubFamily>(c).channels.listeners(Kind, name)));
  }
}

void pattern_count(Context& c) {
  const size_t count = parts_of<PubSubFamily>(c).channels.count_in_ring(ChannelKind::kPattern);
  c.reply.integer(static_cast<int64_t>(count));
}

constexpr auto kChannel = ChannelKind::kChannel;
constexpr auto kPattern = ChannelKind::kPattern;
constexpr auto kShard = ChannelKind::kShardChannel;
namespace pubsub_table {

constexpr auto kGroup = CommandGroup::kPubSub;
constexpr uint32_t kAsks = kPubSub | kLoading | kStale;
constexpr uint32_t kListens = kAsks | kNoScript | kWhileSubscribed;
constexpr std::string_view kPerName = "O(N) with N the number of names";

// clang-format off
const CommandSpec kRows[] = {
    {"SUBSCRIBE", -2, kListens, {}, kGroup, "2.0.0", kPerName,
     "Listens to the messages of channels.", "channel [channel ...]", subscribe<kChannel>},
    {"UNSUBSCRIBE", -1, kListens, {}, kGroup, "2.0.0", kPerName,
     "Stops listening to channels, or to all.", "[channel [channel ...]]", unsubscribe<kChannel>},
    {"PSUBSCRIBE", -2, kListens, {}, kGroup, "2.0.0", kPerName,
     "Listens to the messages of all channels whose names match patterns.",
     "pattern [pattern ...]", subscribe<kPattern>},
    {"PUNSUBSCRIBE", -1, kListens, {}, kGroup, "2.0.0", kPerName,
     "Stops listening to patterns, or to all.", "[pattern [pattern ...]]", unsubscribe<kPattern>},
    {"SSUBSCRIBE", -2, kListens, {}, kGroup, "7.0.0", kPerName,
     "Listens to the messages of shard channels.", "shardchannel [shardchannel ...]",
     subscribe<kShard>},
    {"SUNSUBSCRIBE", -1, kListens, {}, kGroup, "7.0.0", kPerName,
     "Stops listening to shard channels, or to all.", "[shardchannel [shardchannel ...]]",
     unsubscribe<kShard>},
    {"PUBLISH", 3, kAsks | kFast, {}, kGroup, "2.0.0",
     "O(N+M) with N the listeners of the channel and M the patterns that anybody listens to",
     "Sends a message to whoever listens to a channel; returns how many do.",
     "channel message", publish<kChannel>},
    {"SPUBLISH", 3, kAsks | kFast, {}, kGroup, "7.0.0",
     "O(N) with N the listeners of the channel",
     "Sends a message to whoever listens to a shard channel; returns how many do.",
     "shardchannel message", publish<kShard>},
    {"PUBSUB", -2, 0, {}, kGroup, "2.8.0", "Depends on the subcommand.",
     "Tells who listens to what.", "", nullptr},
    {"PUBSUB|CHANNELS", -2, kAsks, {}, kGroup, "2.8.0", "O(N) with N the number of channels",
     "Lists the channels that somebody listens to.", "[pattern]", names<kChannel>},
    {"PUBSUB|NUMSUB", -2, kAsks, {}, kGroup, "2.8.0", kPerName,
     "Counts the listeners of channels, without those by patterns.", "[channel [channel ...]]",
     numbers<kChannel>},
    {"PUBSUB|NUMPAT", 2, kAsks, {}, kGroup, "2.8.0", "O(1)",
     "Counts the patterns that somebody listens to.", "", pattern_count},
    {"PUBSUB|SHARDCHANNELS", -2, kAsks, {}, kGroup, "7.0.0", "O(N) with N the number of channels",
     "Lists the shard channels that somebody listens to.", "[pattern]", names<kShard>},
    {"PUBSUB|SHARDNUMSUB", -2, kAsks, {}, kGroup, "7.0.0", kPerName,
     "Counts the listeners of shard channels.", "[shardchannel [shardchannel ...]]",
     numbers<kShard>},
};
// clang-format on

}  // namespace pubsub_table
}  // namespace

const std::span<const CommandSpec> kPubSubCommands{pubsub_table::kRows};

}  // namespace dyno
