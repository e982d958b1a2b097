// SPDX-License-Identifier: Apache-2.0
#include "src/peers/news/listener_census.h"

#include <algorithm>

#include "engine/base/system_clock.h"
#include "src/peers/news/news_link.h"

namespace dyno {
namespace {

// A node that has acknowledged nothing new for so long has missed a message.
constexpr int64_t kCensusPatienceUs = 1000 * kMicrosPerMs;

}  // namespace

ListenerCensus::ListenerCensus(NewsHost& ring) : ring_(ring), channels_(ring.context().channels) {
  // In Redis Cluster, each node counts its own.
  if (ring.context().config.ring.redis_cluster) return;
  channels_.set_observer(this);
  // A node that founds a ring may have subscribers already.
  if (!own_names().empty()) number_ = 1;
}

std::set<ListenerCensus::Name> ListenerCensus::own_names() const {
  std::set<Name> names;
  for (size_t index = 0; index < kChannelKinds; ++index) {
    const auto kind = static_cast<ChannelKind>(index);
    channels_.for_each(kind, [&](const std::string& name) { names.emplace(kind, name); });
  }
  return names;
}

ListenerNews ListenerCensus::news_of(const std::set<Name>& names, bool is_whole) const {
  ListenerNews news{ring_.identity().incarnation, number_, is_whole, {}};
  for (const auto& [kind, name] : names) {
    news.counts.push_back(
        {static_cast<uint8_t>(kind), name, static_cast<uint32_t>(channels_.listeners(kind, name))});
  }
  return news;
}

void ListenerCensus::note_change(ChannelKind kind, std::string_view name) {
  const std::lock_guard lock(mutex_);
  if (changed_.empty()) ring_.post([this] { flush(); });
  changed_.emplace(kind, name);
}

uint64_t ListenerCensus::flush() {
  std::unique_lock lock(mutex_);
  const std::set<Name> names = std::exchange(changed_, {});
  lock.unlock();
  if (names.empty()) return number_;
  ++number_;
  const ListenerNews news = news_of(names, /*is_whole=*/false);
  const SharedView view = ring_.view();
  for (NodeIndex node = 0; node < view->nodes.size(); ++node) {
    if (!takes_news(ring_, *view, node)) continue;
    Reader& reader = readers_[node];
    if (reader.known + 1 == number_) reader.whole_due_us = monotonic_us() + kCensusPatienceUs;
    send_news(ring_, node, MessageKind::kListeners, news);
  }
  return number_;
}

uint64_t ListenerCensus::known_nearby(const View& view) const {
  uint64_t least = number_;
  for (const auto& [node, reader] : readers_) {
    if (takes_news(ring_, view, node) && view.epoch->same_dc(node, ring_.self())) {
      least = std::min(least, reader.known);
    }
  }
  return least;
}

void ListenerCensus::received(NodeIndex from, const ListenerNews& news) {
  Table& table = tables_[from];
  if (news.is_whole || table.incarnation != news.incarnation) {
    set_counted(table, false);
    table = {news.incarnation, 0, false, {}};
  }
  if (news.is_whole || news.number == table.number + 1) {
    table.number = news.number;
    for (const ListenerNews::Count& each : news.counts) {
      if (each.kind >= kChannelKinds) continue;
      const Name name{static_cast<ChannelKind>(each.kind), each.name};
      const int64_t before = std::exchange(table.counts[name], each.listeners);
      if (table.is_counted)
        channels_.add_elsewhere(name.first, name.second, each.listeners - before);
      if (each.listeners == 0) table.counts.erase(name);
    }
  }
  set_counted(table, may_count(*ring_.view(), from));
  send_news(ring_, from, MessageKind::kListenersKnown,
            ListenersKnown{table.incarnation, table.number});
}

void ListenerCensus::received(NodeIndex from, const ListenersKnown& known) {
  Reader& reader = readers_[from];
  if (known.incarnation != ring_.identity().incarnation) return;
  if (known.number > reader.known) reader.whole_due_us = monotonic_us() + kCensusPatienceUs;
  reader.known = known.number;
}

bool ListenerCensus::may_count(const View& view, NodeIndex node) const {
  return takes_news(ring_, view, node) &&
         view.nodes[node].incarnation == tables_.at(node).incarnation;
}

void ListenerCensus::set_counted(Table& table, bool is_counted) {
  if (std::exchange(table.is_counted, is_counted) == is_counted) return;
  for (const auto& [name, count] : table.counts) {
    channels_.add_elsewhere(name.first, name.second, is_counted ? count : -int64_t{count});
  }
}

void ListenerCensus::look(const View& view) {
  for (auto& [node, table] : tables_) set_counted(table, may_count(view, node));
  const int64_t now_us = monotonic_us();
  for (NodeIndex node = 0; node < view.nodes.size(); ++node) {
    if (!takes_news(ring_, view, node)) continue;
    Reader& reader = readers_[node];
    if (reader.incarnation != view.nodes[node].incarnation) reader = {view.nodes[node].incarnation};
    if (reader.known == number_ || now_us < reader.whole_due_us) continue;
    reader.whole_due_us = now_us + kCensusPatienceUs;
    send_news(ring_, node, MessageKind::kListeners, news_of(own_names(), /*is_whole=*/true));
  }
}

}  // namespace dyno
