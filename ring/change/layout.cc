// SPDX-License-Identifier: Apache-2.0
#include "ring/change/layout.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "protocol/check.h"

namespace dyno {
namespace {

constexpr uint64_t kRingTokens = uint64_t{1} << 32;

// Moves ranges among the nodes of one rack.
class RackShares {
 public:
  RackShares(Layout* layout, std::vector<NodeIndex> staying)
      : layout_(*layout), staying_(std::move(staying)) {}

  // In the order around the ring.
  [[nodiscard]] std::vector<NodeIndex> in_order(std::vector<NodeIndex> nodes) const {
    std::ranges::sort(nodes, {}, [this](NodeIndex node) { return layout_[node].front().first; });
    return nodes;
  }
  [[nodiscard]] size_t size() const { return staying_.size(); }
  [[nodiscard]] std::vector<NodeIndex> nodes() const { return in_order(staying_); }

  void give(NodeIndex node, RangeSet ranges) {
    layout_[node] = std::move(ranges);
    staying_.push_back(node);
  }

  void join(NodeIndex node) {
    if (staying_.empty()) return give(node, {kAllTokens});
    std::vector<NodeIndex> donors = by_load(/*is_descending=*/true);
    uint64_t sum = 0;
    size_t count = 0;
    while (count < donors.size() && load(donors[count]) > sum / (count + 1)) {
      sum += load(donors[count++]);
    }
    donors.resize(count);
    const uint64_t level = sum / (count + 1);
    for (const NodeIndex donor : donors) move(donor, node, load(donor) - level);
    if (!layout_[node].empty()) staying_.push_back(node);
  }

  void leave(NodeIndex node) {
    std::vector<NodeIndex> takers = by_load(/*is_descending=*/false);
    uint64_t sum = load(node) + load(takers.front());
    size_t count = 1;
    while (count < takers.size() && load(takers[count]) < sum / count) sum += load(takers[count++]);
    for (size_t i = 0; i + 1 < count; ++i) move(node, takers[i], sum / count - load(takers[i]));
    RangeSet& last = layout_[takers[count - 1]];
    last = united(last, std::exchange(layout_[node], {}));
  }

  void rebalance() {
    const uint64_t mean = kRingTokens / staying_.size();
    const uint64_t slack = std::max<uint64_t>(mean / 100, 2 * kTokensPerSlot);
    const std::vector<NodeIndex> all = nodes();
    const auto is_even = [&](NodeIndex node) {
      return load(node) <= mean + slack && load(node) + slack >= mean;
    };
    if (std::ranges::all_of(all, is_even)) return;
    for (const NodeIndex taker : all) {
      for (const NodeIndex donor : all) {
        if (load(taker) >= mean || load(donor) <= mean) continue;
        move(donor, taker, std::min(mean - load(taker), load(donor) - mean));
      }
    }
  }

 private:
  [[nodiscard]] uint64_t load(NodeIndex node) const { return token_count(layout_[node]); }

  [[nodiscard]] std::vector<NodeIndex> by_load(bool is_descending) const {
    std::vector<NodeIndex> sorted = nodes();
    std::ranges::stable_sort(sorted, [&](NodeIndex a, NodeIndex b) {
      return is_descending ? load(a) > load(b) : load(a) < load(b);
    });
    sorted.resize(std::min(sorted.size(), kPartnersMax));
    return sorted;
  }

  // Takes from the ends of the largest ranges.
  void move(NodeIndex from, NodeIndex to, uint64_t tokens) {
    const auto size_of = [](const TokenRange& range) { return token_count({&range, 1}); };
    while (tokens >= kTokensPerSlot / 2 && !layout_[from].empty()) {
      TokenRange taken = std::ranges::max(layout_[from], {}, size_of);
      if (size_of(taken) > tokens) {
        const uint64_t exact = uint64_t{taken.last} + 1 - tokens;
        const uint64_t cut = (exact + kTokensPerSlot / 2) / kTokensPerSlot * kTokensPerSlot;
        if (cut > taken.last) return;
        taken.first = std::max(taken.first, static_cast<Token>(cut));
      }
      layout_[from] = without(layout_[from], {&taken, 1});
      layout_[to] = united(layout_[to], {&taken, 1});
      tokens -= std::min(tokens, size_of(taken));
    }
  }

  Layout& layout_;
  std::vector<NodeIndex> staying_;  // Each has ranges.
};

struct RackRoles {
  std::vector<NodeIndex> staying;
  std::vector<NodeIndex> joining;
  std::vector<NodeIndex> leaving;
};

std::vector<RackRoles> roles_by_rack(const RingDocument& document, const Layout& layout) {
  std::vector<RackRoles> racks(document.racks.size());
  for (NodeIndex node = 0; node < layout.size(); ++node) {
    RackRoles& rack = racks[document.members[node].rack - 1];
    if (document.members[node].role == Role::kActive) {
      (layout[node].empty() ? rack.joining : rack.staying).push_back(node);
    } else if (!layout[node].empty()) {
      rack.leaving.push_back(node);
    }
  }
  return racks;
}

void change_rack(const RackRoles& roles, bool rebalances, Layout* layout, RackShares* shares) {
  const std::vector<NodeIndex> leaving = shares->in_order(roles.leaving);
  const size_t pairs = std::min(leaving.size(), roles.joining.size());
  for (size_t i = 0; i < pairs; ++i) {
    shares->give(roles.joining[i], std::exchange((*layout)[leaving[i]], {}));
  }
  for (size_t i = pairs; i < roles.joining.size(); ++i) shares->join(roles.joining[i]);
  for (size_t i = leaving.size(); i > pairs; --i) {
    shares->size() == 0 ? (*layout)[leaving[i - 1]].clear() : shares->leave(leaving[i - 1]);
  }
  if (rebalances && shares->size() > 1) shares->rebalance();
}

}  // namespace

Layout settled_layout(const RingDocument& document) {
  const bool stays = document.phase == ChangePhase::kStable || document.is_aborting;
  return stays ? document.layout() : document.next_layout();
}

Layout target_layout(const RingDocument& document) {
  Layout layout = settled_layout(document);
  const std::vector<RackRoles> roles = roles_by_rack(document, layout);
  std::vector<RackShares> racks;
  racks.reserve(roles.size());
  const auto is_new = [&](size_t i) {
    return roles[i].staying.empty() && roles[i].leaving.empty();
  };
  for (size_t i = 0; i < roles.size(); ++i) {
    racks.emplace_back(&layout, roles[i].staying);
    if (!is_new(i)) change_rack(roles[i], document.racks[i].is_to_rebalance, &layout, &racks[i]);
  }
  // A new rack takes the tokens of one with as many nodes, if possible of its data center.
  for (size_t i = 0; i < roles.size(); ++i) {
    const std::vector<NodeIndex>& joining = roles[i].joining;
    if (!is_new(i) || joining.empty()) continue;
    std::optional<size_t> model;
    for (size_t other = 0; other < racks.size(); ++other) {
      const bool is_better = !model || document.racks[other].dc == document.racks[i].dc;
      if (racks[other].size() == joining.size() && is_better) model = other;
    }
    if (!model) {
      change_rack(roles[i], /*rebalances=*/false, &layout, &racks[i]);
      continue;
    }
    const std::vector<NodeIndex> twins = racks[*model].nodes();
    for (size_t n = 0; n < joining.size(); ++n) racks[i].give(joining[n], layout[twins[n]]);
  }
  return layout;
}

std::vector<uint64_t> peak_bytes(const RingDocument& document, const Layout& target,
                                 const std::vector<MemoryUse>& memory) {
  const Layout present = document.layout();
  DYNO_CHECK(memory.size() == present.size() && target.size() == present.size());
  std::vector<uint64_t> peaks;
  for (NodeIndex node = 0; node < present.size(); ++node) {
    const RangeSet gained = without(target[node], present[node]);
    // Each rack has all of it. A node that is down or being filled tells too little.
    std::vector<double> by_rack(document.racks.size());
    for (NodeIndex other = 0; other < present.size() && !gained.empty(); ++other) {
      if (present[other].empty()) continue;
      const auto share = static_cast<double>(token_count(intersected(gained, present[other]))) /
                         static_cast<double>(token_count(present[other]));
      by_rack[document.members[other].rack - 1] +=
          share * static_cast<double>(memory[other].used_bytes);
    }
    const uint64_t own = present[node].empty() ? 0 : memory[node].used_bytes;
    peaks.push_back(own + static_cast<uint64_t>(std::ranges::max(by_rack)));
  }
  return peaks;
}

}  // namespace dyno
