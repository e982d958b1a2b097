// SPDX-License-Identifier: Apache-2.0
#include "src/feed/feed_plan.h"

#include <algorithm>

#include "ring/consensus/proposals/leaders.h"
#include "src/peers/ring_node.h"

namespace dyno {
namespace {

NodeIndex feed_source_of(const View& view, size_t place, NodeIndex self, LevelRule rule) {
  const Group& group = view.leaders->groups->all()[place];
  const auto serves = [&](NodeIndex node) { return view.nodes[node].may_read(); };
  if (rule.has_leader() && group.members.size() > 1) return view.leaders->by_group[place].node;
  if (rule.place == LevelRule::Place::kPrimary) {
    return view.primary_of(*view.epoch, group.dc, group.ranges.front().first);
  }
  if (group.has(self) && serves(self)) return self;
  const auto found = std::ranges::find_if(group.members, serves);
  return found == group.members.end() ? kNoNode : *found;
}

}  // namespace

FeedPlan FeedPlan::of(const RingNode* ring) {
  if (ring == nullptr) return {{{.ranges = {kAllTokens}}}};
  const SharedView view = ring->view();
  if (view->leaders == nullptr) return {};
  const LevelRule rule = ring->rule_of(*view, /*write=*/true);
  const std::vector<Group>& groups = view->leaders->groups->all();
  FeedPlan plan;
  uint64_t tokens = 0;
  for (size_t place = 0; place < groups.size(); ++place) {
    const Group& group = groups[place];
    if (group.dc != view->epoch->node(ring->self()).dc_index) continue;
    const NodeIndex node = feed_source_of(*view, place, ring->self(), rule);
    if (node == kNoNode) return {};
    auto source = std::ranges::find(plan.sources, node, &Source::node);
    if (source == plan.sources.end()) source = plan.sources.insert(source, {.node = node});
    source->ranges = united(source->ranges, group.ranges);
    source->leads |= rule.has_leader() && group.members.size() > 1;
    tokens += token_count(group.ranges);
  }
  return tokens == token_count({&kAllTokens, 1}) ? plan : FeedPlan{};
}

FeedPlan FeedPlan::of_shard(const RingNode* ring) {
  FeedPlan plan = of(ring);
  const std::shared_ptr<const ClusterMap> map = ring == nullptr ? nullptr : ring->cluster_map();
  if (map == nullptr) return plan;
  const RangeSet shard = map->shard();
  for (Source& source : plan.sources) source.ranges = intersected(source.ranges, shard);
  std::erase_if(plan.sources, [](const Source& source) { return source.ranges.empty(); });
  return plan;
}

}  // namespace dyno
