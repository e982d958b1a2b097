// SPDX-License-Identifier: Apache-2.0
#include "ring/membership/catalog_quorum.h"

#include <algorithm>
#include <functional>
#include <tuple>
#include <utility>

#include "protocol/check.h"
#include "protocol/contains.h"

namespace dyno {
namespace {

// A requester that is silent for so long loses its grant: if it is down, and in any case.
constexpr int64_t kDownRequesterUs = 600 * kMicrosPerMs;
constexpr int64_t kSilentRequesterUs = 10'000 * kMicrosPerMs;
constexpr int64_t kAskAgainUs = 250 * kMicrosPerMs;

// ballot := unix_ms:48 node:16
constexpr int kNodeBits = 16;

uint64_t first_ballot_at(Now now) {
  return static_cast<uint64_t>(std::max<int64_t>(now.unix_ms, 1)) << kNodeBits;
}

}  // namespace

void CatalogQuorum::set_voters(const std::vector<std::vector<NodeIndex>>& racks) {
  constexpr int64_t kRackWeight = 720'720;  // All numbers up to 16 divide it.
  voters_.clear();
  for (const std::vector<NodeIndex>& rack : racks) {
    for (const NodeIndex node : rack) voters_[node] = kRackWeight / std::ssize(rack);
  }
}

bool CatalogQuorum::is_majority(const std::function<bool(NodeIndex)>& counts) const {
  int64_t balance = 0;
  for (const auto& [voter, weight] : voters_) balance += counts(voter) ? weight : -weight;
  return voters_.empty() || balance > 0;
}

void CatalogQuorum::set_peers(const std::vector<NodeIndex>& peers) {
  const auto has_gone = [&](NodeIndex node) { return node != self_ && !contains(peers, node); };
  std::erase_if(nodes_, [&](const auto& each) { return has_gone(each.first); });
  std::erase_if(voters_, [&](const auto& each) { return has_gone(each.first); });
  if (holder_ != kNoNode && has_gone(holder_)) holder_ = kNoNode;
  for (const NodeIndex node : peers) nodes_.try_emplace(node);
}

void CatalogQuorum::forget(NodeIndex node) {
  Node& known = nodes_.at(node);
  known.vote = {};
  if (!has_turn_) known.grant = 0;
}

void CatalogQuorum::heard(Now now, const Sender& sender, const std::optional<CatalogVote>& vote) {
  Node& node = nodes_.at(sender.node);
  node.heard_us = now.mono_us;
  if (vote && vote->sent_us < node.vote.sent_us) return;
  node.vote = vote.value_or(
      CatalogVote{.heard_us = now.mono_us, .granted = nodes_.at(self_).vote.request, .grant = 1});
  node.is_due |= node.vote.wants_answer;
  highest_ballot_ = std::max(highest_ballot_, node.vote.promised);
  if (sender.is_merged && node.vote.heard_us != 0 && node.vote.heard_us <= now.mono_us) {
    node.vouched_us = std::max(node.vouched_us, node.vote.heard_us);
  }
  const uint64_t request = nodes_.at(self_).vote.request;
  const uint64_t grant = request != 0 && node.vote.granted == request ? node.vote.grant : 0;
  if (has_turn_) {
    if (grant != 0 && grant == node.grant) node.confirmed = sender.confirmed;
  } else if (grant != 0 && node.vote.is_contested) {
    renumber_request(now);
  } else if (sender.is_merged || grant != node.grant) {
    node.grant = sender.is_merged ? grant : 0;
  }
}

void CatalogQuorum::request_turn(Now now) {
  DYNO_CHECK(nodes_.at(self_).vote.request == 0);
  nodes_.at(self_).vote.age = static_cast<uint64_t>(now.unix_ms);
  renumber_request(now);
}

void CatalogQuorum::renumber_request(Now now) {
  end_turn();
  const uint64_t next = ((std::max(highest_ballot_, promised_) >> kNodeBits) + 1) << kNodeBits;
  nodes_.at(self_).vote.request = highest_ballot_ = std::max(next, first_ballot_at(now)) | self_;
}

int64_t CatalogQuorum::ballot_ms() const {
  return static_cast<int64_t>(nodes_.at(self_).vote.request >> kNodeBits);
}

void CatalogQuorum::end_turn() {
  has_turn_ = false;
  nodes_.at(self_).vote.request = 0;
  for (auto& [index, node] : nodes_) {
    node.grant = node.confirmed = 0;
    node.is_due = true;
  }
}

void CatalogQuorum::grant(Now now) {
  const auto asks = [&](NodeIndex index, const Node& node) {
    const int64_t patience_us = node.is_needed ? kSilentRequesterUs : kDownRequesterUs;
    return node.vote.request != 0 && (index == self_ || now.mono_us - *node.heard_us < patience_us);
  };
  NodeIndex oldest = kNoNode;
  for (const auto& [index, node] : nodes_) {
    if (asks(index, node) && (oldest == kNoNode || node.vote.age < nodes_.at(oldest).vote.age)) {
      oldest = index;
    }
  }
  const uint64_t own = nodes_.at(self_).vote.request;
  const bool yields = holder_ == self_ && oldest != self_;
  if (!has_turn_ && own != 0 && (yields || (oldest == self_ && own < promised_))) {
    renumber_request(now);
  }
  const bool is_kept = holder_ != kNoNode && asks(holder_, nodes_.at(holder_)) &&
                       nodes_.at(holder_).vote.request == granted_;
  if (!is_kept) {
    holder_ = oldest;
    granted_ = holder_ == kNoNode ? 0 : nodes_.at(holder_).vote.request;
    grant_ = ++last_number_;
    promised_ = std::max(promised_, granted_);
  }
  const bool was_contested =
      std::exchange(is_contested_, holder_ != oldest || granted_ < promised_);
  if (holder_ != kNoNode && (!is_kept || is_contested_ != was_contested)) {
    nodes_.at(holder_).is_due = true;
  }
}

void CatalogQuorum::advance(Now now, bool keeps_lease) {
  for (auto& [index, node] : nodes_) node.heard_us = node.heard_us.value_or(now.mono_us);
  if (promised_ == 0) promised_ = first_ballot_at(now);
  grant(now);
  if (keeps_lease) renew_lease(now);
  if (has_turn_ || holder_ != self_) return;
  const auto grants = [this](NodeIndex node) {
    return node == self_ || nodes_.at(node).grant != 0;
  };
  has_turn_ = is_majority(grants) && std::ranges::all_of(nodes_, [&](const auto& each) {
                return !each.second.is_needed || grants(each.first);
              });
}

void CatalogQuorum::renew_lease(Now now) {
  if (lease_us() > now.mono_us + kLeaseUs / 2) return;
  for (const auto& [voter, weight] : voters_) {
    Node& node = nodes_.at(voter);
    if (now.mono_us - node.asked_us < kAskAgainUs) continue;
    node.asked_us = now.mono_us;
    node.is_asked = node.is_due = true;
  }
}

bool CatalogQuorum::take_due(NodeIndex node) {
  return std::exchange(nodes_.at(node).is_due, false);
}

CatalogVote CatalogQuorum::vote_for(Now now, NodeIndex to) {
  Node& receiver = nodes_.at(to);
  const CatalogVote& own = nodes_.at(self_).vote;
  CatalogVote vote{.sent_us = now.mono_us,
                   .heard_us = receiver.vote.sent_us,
                   .wants_answer = std::exchange(receiver.is_asked, false),
                   .request = own.request,
                   .age = own.age,
                   .promised = promised_};
  if (holder_ == to) {
    std::tie(vote.granted, vote.grant, vote.is_contested) =
        std::tie(granted_, grant_, is_contested_);
  }
  // Only a node that has the turn needs to know.
  for (const auto& [index, node] : nodes_) {
    if (holder_ == to && index != self_ && now.mono_us - *node.heard_us > kLeaseOverUs) {
      vote.silent.push_back(index);
    }
  }
  return vote;
}

bool CatalogQuorum::is_safe(uint64_t edition) const {
  return has_turn_ && is_majority([&](NodeIndex index) {
           const Node& node = nodes_.at(index);
           return index == self_ || (node.grant != 0 && node.confirmed >= edition);
         });
}

bool CatalogQuorum::has_no_lease_before(Now now, NodeIndex of, uint64_t edition) const {
  return is_majority([&](NodeIndex index) {
    if (index == self_) return now.mono_us - nodes_.at(of).heard_us.value_or(kNever) > kLeaseOverUs;
    const Node& node = nodes_.at(index);
    return node.grant != 0 && node.confirmed >= edition && contains(node.vote.silent, of);
  });
}

int64_t CatalogQuorum::lease_us() const {
  std::vector<std::pair<int64_t, int64_t>> vouched;  // When, and with which weight.
  vouched.reserve(voters_.size());
  int64_t balance = 0;
  for (const auto& [voter, weight] : voters_) {
    vouched.emplace_back(voter == self_ ? kNever - kLeaseUs : nodes_.at(voter).vouched_us, weight);
    balance -= weight;
  }
  std::ranges::sort(vouched, std::greater());
  for (const auto& [since_us, weight] : vouched) {
    balance += 2 * weight;
    if (balance > 0) return since_us + kLeaseUs;
  }
  return kNever;
}

}  // namespace dyno
