// SPDX-License-Identifier: Apache-2.0
#include "src/peers/news/expiry_announcer.h"

#include "engine/base/system_clock.h"
#include "ring/consensus/proposals/leaders.h"
#include "src/peers/news/news_link.h"

namespace dyno {

bool ExpiryAnnouncer::is_up_to_this_node(Token token) {
  const NodeIndex announcer = announcer_of(*ring_.view(), token);
  if (announcer == ring_.self()) return true;
  const std::lock_guard lock(mutex_);
  left_[announcer] = {token, monotonic_us()};
  return false;
}

bool ExpiryAnnouncer::take_loss(const View& view) {
  // By then the announcer has expired the key, too.
  constexpr int64_t kAnnouncerLagUs = 2000 * kMicrosPerMs;
  const int64_t now_us = monotonic_us();
  const std::lock_guard lock(mutex_);
  std::erase_if(left_,
                [&](const auto& each) { return now_us - each.second.at_us > kAnnouncerLagUs; });
  return std::erase_if(left_, [&](const auto& each) {
           return announcer_of(view, each.second.token) != each.first;
         }) != 0;
}

NodeIndex ExpiryAnnouncer::writer_of(const View& view, uint16_t dc, Token token) const {
  const LevelRule rule = ring_.rule_of(view, /*write=*/true);
  if (!rule.has_one_runner()) return kNoNode;
  return rule.has_leader() ? view.leaders->of(dc, token) : view.primary_of(*view.epoch, dc, token);
}

NodeIndex ExpiryAnnouncer::announcer_of(const View& view, Token token) const {
  const auto may_announce = [&](NodeIndex node) {
    return node != kNoNode && view.nodes[node].may_read() &&
           (node == ring_.self() || ring_.shares_catalog(node));
  };
  for (const Topology::Rack& rack : view.epoch->racks()) {
    const NodeIndex owner = view.epoch->owner(rack.number, token);
    if (!may_announce(owner)) continue;
    const NodeIndex writer = writer_of(view, rack.dc_index, token);
    return may_announce(writer) ? writer : owner;
  }
  return ring_.self();
}

}  // namespace dyno
