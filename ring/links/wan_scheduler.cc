// SPDX-License-Identifier: Apache-2.0
#include "ring/links/wan_scheduler.h"

#include <algorithm>
#include <utility>

namespace dyno {
namespace {

// Less is not worth compressing.
constexpr size_t kCompressedFrom = 200;

}  // namespace

void WanScheduler::follow() {
  while (budgets_.size() < topology_.dcs().size())
    budgets_.emplace_back(options_.wan_bytes_per_second);
  parcels_.resize(topology_.dcs().size());
}

// Streams to one data center share its room. Each turn starts with another stream, so that none
// waits forever.
void WanScheduler::fill() {
  rooms_.clear();
  for (const WanBudget& budget : budgets_) rooms_.push_back(budget.room());
  std::vector<int64_t> before = rooms_;
  gateways_.fill(&outbox_.to_nodes, rooms_);
  std::vector<NodeIndex> nodes;
  for (auto& [node, sender] : streams_.all()) {
    if (is_far(node) && sender.has_work()) nodes.push_back(node);
  }
  size_t first = nodes.empty() ? 0 : far_turn_++ % nodes.size();
  for (size_t i = 0; i < nodes.size(); ++i) {
    NodeIndex node = nodes[(first + i) % nodes.size()];
    int64_t& room = rooms_[topology_.node(node).dc_index];
    if (room <= 0) ++counts_.waits;
    if (room <= 0 || gateways_.carries(node)) continue;
    std::string& out = outbox_.to_nodes[node];
    size_t start = out.size();
    streams_.to(node)->fill(&out, static_cast<size_t>(room));
    room -= static_cast<int64_t>(out.size() - start);
  }
  for (size_t dc = 0; dc < rooms_.size(); ++dc) {
    parcels_[dc].streams += static_cast<size_t>(before[dc] - rooms_[dc]);
  }
}

void WanScheduler::pack(NodeIndex node, bool is_welcomed, std::string* bytes) {
  if (bytes->empty() || !is_far(node)) return;
  Parcel& parcel = parcels_[topology_.node(node).dc_index];
  parcel.whole += bytes->size();
  if (options_.compresses_wan && is_welcomed && bytes->size() >= kCompressedFrom)
    compress_messages(&compression_, bytes);
  parcel.packed += bytes->size();
}

void WanScheduler::settle(const std::function<bool(NodeIndex)>& is_linked) {
  for (size_t dc = 0; dc < parcels_.size(); ++dc) {
    Parcel parcel = std::exchange(parcels_[dc], {});
    if (parcel.whole == 0) continue;
    counts_.bytes_whole += parcel.whole;
    counts_.bytes += parcel.packed;
    // Once compressed, streams cannot be told from the rest: both are charged their share.
    double share = static_cast<double>(std::min(parcel.streams, parcel.whole)) /
                   static_cast<double>(parcel.whole);
    auto streams = static_cast<size_t>(static_cast<double>(parcel.packed) * share);
    budgets_[dc].spend(streams);
    if (!is_pulling(dc, is_linked)) budgets_[dc].take(parcel.packed - streams);
  }
}

// If streams paid for the pull of their dirty slots, they could overflow again before its end, and
// so cause the next one. Whoever pulls keeps to the rate by itself.
bool WanScheduler::is_pulling(size_t dc, const std::function<bool(NodeIndex)>& is_linked) {
  return std::ranges::any_of(streams_.all(), [&](const auto& each) {
    const auto& [node, sender] = each;
    return topology_.node(node).dc_index == dc && !sender.dirty().empty() && is_linked(node);
  });
}

int64_t WanScheduler::next_timeout() const {
  int64_t next = kNever;
  for (const WanBudget& budget : budgets_) next = std::min(next, budget.next_us());
  return next;
}

}  // namespace dyno
