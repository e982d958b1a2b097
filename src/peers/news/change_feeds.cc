// SPDX-License-Identifier: Apache-2.0
#include "src/peers/news/change_feeds.h"

#include <algorithm>
#include <set>
#include <utility>

#include "engine/base/system_clock.h"
#include "ring/consensus/proposals/leaders.h"
#include "src/clients/tracking.h"
#include "src/peers/news/news_link.h"

namespace dyno {
namespace {

constexpr int64_t kFeedAskEveryUs = 250 * kMicrosPerMs;
// A source that is down is replaced earlier.
constexpr int64_t kFeedSilenceUs = 2000 * kMicrosPerMs;

}  // namespace

ChangeFeeds::ChangeFeeds(NewsHost& ring)
    : ring_(ring), self_(ring.self()), sessions_(ring.identity().claim.draw), is_live_(kNodesMax) {}

NodeIndex ChangeFeeds::nearest(const Group& group, const View& view) const {
  const RackNumber rack = view.epoch->node(self_).rack_number;
  NodeIndex found = kNoNode;
  for (const NodeIndex node : group.members) {
    if (node == self_) return node;
    if (!view.nodes[node].may_read()) continue;
    if (found == kNoNode || view.epoch->node(node).rack_number == rack) found = node;
  }
  return found;
}

ChangeFeeds::Sources ChangeFeeds::sources_at(Place place, const View& view) const {
  Sources sources;
  const uint16_t dc = view.epoch->serving_dc(self_);
  for (size_t i = 0; i < view.leaders->by_group.size(); ++i) {
    const Group& group = view.leaders->groups->all()[i];
    if (group.dc != dc) continue;
    Source& source = sources.by_group.emplace_back();
    if (place == Place::kLeader) {
      source.node = view.leaders->by_group[i].node;
      source.term = view.leaders->by_group[i].term;
    } else if (place == Place::kPrimary) {
      source.node = view.primary_of(*view.epoch, dc, group.ranges.front().first);
    } else {
      source.node = nearest(group, view);
    }
    if (source.node != kNoNode) source.incarnation = view.nodes[source.node].incarnation;
  }
  // At DC_ONE, a read that the nearest owner does not answer goes to another, with no other view.
  const auto is_other = [this](const Source& source) { return source.node != self_; };
  if (place == Place::kNearest && std::ranges::any_of(sources.by_group, is_other)) {
    sources.detours = ring_.detours();
  }
  return sources;
}

void ChangeFeeds::restart(NodeIndex node, bool is_late) {
  is_live_[node].store(false);
  feeds_[node] = {++sessions_, 0, monotonic_us(), 0, is_late};
}

void ChangeFeeds::stop_all() {
  for (const auto& [node, feed] : feeds_) is_live_[node].store(false);
  feeds_.clear();
}

void ChangeFeeds::begin(const View& view) {
  const bool is_first = std::ranges::none_of(sources_, &std::optional<Sources>::has_value);
  if (is_first || (!with_own_ && ring_.context().tracking.has_no_loop())) look(view);
}

bool ChangeFeeds::is_starting() const {
  return std::ranges::any_of(
      feeds_, [](const auto& each) { return each.second.number == 0 && !each.second.is_late; });
}

void ChangeFeeds::received(NodeIndex from, const KeyChanges& changes) {
  const auto found = feeds_.find(from);
  if (found == feeds_.end() || found->second.session != changes.session) return;
  Feed& feed = found->second;
  Tracking& tracking = ring_.context().tracking;
  if (changes.number != ++feed.number) {
    restart(from, /*is_late=*/true);
    return tracking.note_loss();
  }
  feed.heard_us = monotonic_us();
  is_live_[from].store(true);
  if (std::exchange(feed.is_late, false) || changes.is_all) return tracking.note_loss();
  tracking.note_changes_elsewhere(changes.keys, changes.writers);
}

void ChangeFeeds::look(const View& view) {
  Tracking& tracking = ring_.context().tracking;
  if (!tracking.has_clients()) {
    stop_all();
    sources_ = {};
    with_own_ = false;
    tracking.set_fully_fed(false);
    for (std::atomic<bool>& each : is_wanted_) each.store(false);
    return;
  }
  // A BCAST client may never read here.
  is_wanted_[static_cast<size_t>(ring_.rule_of(view, /*write=*/false).place)].store(true);
  const bool is_new_epoch = epoch_ != view.epoch->epoch();
  epoch_ = view.epoch->epoch();
  bool has_loss = false;
  if (!with_own_ && tracking.has_no_loop()) {
    with_own_ = true;
    has_loss = !feeds_.empty();
  }
  if (with_own_) is_wanted_[static_cast<size_t>(ring_.rule_of(view, true).place)].store(true);
  bool is_fully_fed = with_own_;
  std::set<NodeIndex> nodes;
  for (size_t place = 0; place < kPlaces; ++place) {
    if (!is_wanted_[place].load()) continue;
    Sources now = sources_at(static_cast<Place>(place), view);
    has_loss |= sources_[place] && (is_new_epoch || *sources_[place] != now);
    for (const Source& source : now.by_group) {
      const bool tells = takes_news(ring_, view, source.node);
      if (tells) nodes.insert(source.node);
      is_fully_fed &= tells;
    }
    sources_[place] = std::move(now);
  }
  tracking.set_fully_fed(is_fully_fed && !nodes.empty());
  if (has_loss) stop_all();
  const int64_t now_us = monotonic_us();
  for (const NodeIndex node : nodes) {
    if (!feeds_.contains(node)) restart(node, /*is_late=*/has_loss);
  }
  for (auto& [node, feed] : feeds_) {
    if (feed.number != 0 && now_us - feed.heard_us > kFeedSilenceUs) {
      has_loss = true;
      restart(node, /*is_late=*/true);
    }
    feed.is_late |= feed.number == 0 && now_us - feed.heard_us >= kStartUs;
    if (now_us - feed.asked_us < kFeedAskEveryUs) continue;
    feed.asked_us = now_us;
    send_news(ring_, node, MessageKind::kChangesWanted,
              ChangesWanted{feed.session, epoch_, with_own_});
  }
  if (has_loss) tracking.note_loss();
}

}  // namespace dyno
