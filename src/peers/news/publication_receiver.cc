// SPDX-License-Identifier: Apache-2.0
#include "src/peers/news/publication_receiver.h"

#include <algorithm>
#include <string>
#include <utility>

#include "engine/base/system_clock.h"
#include "ring/consensus/proposals/leaders.h"
#include "src/peers/members/cluster_map.h"
#include "src/peers/news/news_link.h"

namespace dyno {
namespace {

// A node that is back within this time still has all its messages.
constexpr int64_t kPublisherPatienceUs = 1000 * kMicrosPerMs;
// Less is acknowledged when the sender probes.
constexpr size_t kPublicationAckBytes = size_t{256} << 10;

}  // namespace

PublicationReceiver::Source& PublicationReceiver::follow(NodeIndex node, uint32_t incarnation) {
  Source& source = sources_[node];
  const bool is_first = source.incarnation == 0;
  const bool is_later = is_first || static_cast<int32_t>(incarnation - source.incarnation) > 0;
  if (incarnation == 0 || !is_later) return source;
  // Also if it was given up, since it may only have been cut off then.
  if (!is_first && !source.has_said_farewell) {
    close_listeners(Missed::kAnything, monotonic_us(), "a node has failed");
  }
  return source = {incarnation};
}

void PublicationReceiver::received(NodeIndex from, const Publications& batch) {
  Source& source = follow(from, batch.incarnation);
  if (source.incarnation != batch.incarnation) return;
  if (source.next < batch.oldest) {
    source.next = batch.oldest;
    const auto ago_us = static_cast<int64_t>(std::min<uint64_t>(batch.missed_ago_us, INT64_MAX));
    close_listeners(Missed::kAnything, monotonic_us() - ago_us, "a node has dropped messages");
  }
  const bool has_gap = batch.number > source.next;
  const bool is_probe = batch.kind == Publications::kProbe;
  if (batch.number == source.next && !is_probe) take(from, source, batch);
  if (!has_gap && !is_probe && !source.has_said_farewell &&
      source.unacked_bytes < kPublicationAckBytes) {
    return;
  }
  source.unacked_bytes = 0;
  send_news(ring_, from, MessageKind::kPublicationsTaken,
            PublicationsTaken{batch.incarnation, ring_.identity().incarnation, batch.round,
                              source.next - 1, has_gap});
}

void PublicationReceiver::take(NodeIndex from, Source& source, const Publications& batch) {
  constexpr size_t kBatchOverheadBytes = 128;
  ++source.next;
  source.unacked_bytes += kBatchOverheadBytes + batch.messages.size();
  if (batch.kind == Publications::kFarewell) source.has_said_farewell = true;
  if (!batch.messages.empty()) source.has_said_farewell = false;
  deliver(from, batch);
  if (batch.kind == Publications::kLostAnything || batch.kind == Publications::kLostEvents) {
    const bool is_of_events = batch.kind == Publications::kLostEvents;
    close_listeners(is_of_events ? Missed::kKeyEvents : Missed::kAnything, monotonic_us(),
                    "a node could not publish all messages");
  }
}

// Clients of Redis Cluster listen at every master. The one that runs a command has published its
// events itself.
bool PublicationReceiver::hears_event(NodeIndex from, const Published& event) const {
  const RingContext& context = ring_.context();
  if (!context.config.ring.redirects()) return true;
  const std::shared_ptr<const ClusterMap> map = ring_.cluster_map();
  if (map == nullptr) return true;
  if (map->has_slots(map->self()) && ring_.topology()->same_dc(from, ring_.self())) return false;
  const std::string_view channel = event.channel;
  const std::string_view key = channel.starts_with("__keyspace")
                                   ? channel.substr(channel.find(':') + 1)
                                   : std::string_view(event.message);
  return !context.keyspace.is_hidden(context.keyspace.hash(key).slot());
}

void PublicationReceiver::deliver(NodeIndex from, const Publications& batch) {
  std::string_view messages = batch.messages;
  PeerDecoder decoder;
  while (!messages.empty()) {
    PeerMessage message;
    Published published;
    if (decoder.next(&messages, &message) != PeerDecoder::Result::kMessage ||
        !read_body(message.body, &published)) {
      return close_listeners(Missed::kAnything, monotonic_us(), "a message cannot be read");
    }
    if (batch.kind == Publications::kEvents && !hears_event(from, published)) continue;
    const auto kind = published.sharded ? ChannelKind::kShardChannel : ChannelKind::kChannel;
    ring_.context().channels.publish(kind, published.channel, published.message);
  }
}

void PublicationReceiver::look(const View& view) {
  const int64_t now_us = monotonic_us();
  bool misses_any = false;
  for (NodeIndex node = 0; node < view.nodes.size(); ++node) {
    if (node == ring_.self()) continue;
    Source& source = follow(node, view.nodes[node].incarnation);
    const bool is_heard = takes_news(ring_, view, node) && !view.nodes[node].cannot_reach;
    if (is_heard || source.has_said_farewell) {
      source.away_us = kNever;
      source.is_given_up = false;
      continue;
    }
    source.away_us = std::min(source.away_us, now_us);
    if (now_us - source.away_us < kPublisherPatienceUs) continue;
    misses_any = true;
    if (source.incarnation != 0 && !std::exchange(source.is_given_up, true)) {
      close_listeners(Missed::kAnything, now_us, "a node is down");
    }
  }
  if (misses_any && now_us >= next_closing_us_ && lacks_majority(view)) {
    next_closing_us_ = now_us + kPublisherPatienceUs;
    close_listeners(Missed::kAnything, now_us, "this node has no majority");
  }
}

bool PublicationReceiver::lacks_majority(const View& view) const {
  if (!ring_.rule_of(view, /*write=*/true).has_leader()) return false;
  const Leaders& leaders = *view.leaders;
  const uint16_t dc = view.epoch->serving_dc(ring_.self());
  for (size_t i = 0; i < leaders.by_group.size(); ++i) {
    if (leaders.groups->all()[i].dc == dc && leaders.by_group[i].has_majority) return false;
  }
  return true;
}

void PublicationReceiver::close_listeners(Missed missed, int64_t before_us,
                                          std::string_view reason) {
  if (!ring_.context().channels.close_listeners(missed, before_us)) return;
  ring_.context().log.write(LogLevel::kVerbose,
                            "closing the subscribers that may have missed a message",
                            {{"reason", std::string(reason)}});
}

}  // namespace dyno
