// SPDX-License-Identifier: Apache-2.0
#include "ring/membership/catalog_exchange.h"

#include <algorithm>
#include <utility>

#include "protocol/contains.h"
#include "protocol/peer_message.h"

#include "ring/core/mesh.h"

namespace dyno {

CatalogExchange::CatalogExchange(Catalog& catalog, NodeIndex self, uint64_t process,
                                 const std::vector<NodeIndex>& peers)
    : catalog_(catalog), process_(process), quorum_(self, process >> 1) {
  set_peers(peers);
}

void CatalogExchange::set_peers(const std::vector<NodeIndex>& peers) {
  std::erase_if(peers_, [&](const auto& each) { return !contains(peers, each.first); });
  for (NodeIndex node : peers) peers_.try_emplace(node);
  quorum_.set_peers(peers);
}

void CatalogExchange::greeted(NodeIndex node, bool shares) {
  Peer& peer = peers_.at(node);
  peer.shares = peer.is_due = shares;
  if (!shares) peer.process = {};
}

bool CatalogExchange::received(Now now, NodeIndex from, std::string_view body) {
  CatalogNews news;
  if (!read_body(body, &news) || news.process == 0 || news.upto > news.edition) return false;
  CatalogVote vote;
  if (!read_extension(news.extensions, kCatalogVoteTag, &vote)) return false;
  Peer& peer = peers_.at(from);
  Peer::Process& known = peer.process;
  peer.shares = true;
  if (known.id != news.process) {
    known = {.id = news.process};
    quorum_.forget(from);
    peer.first_edition = news.edition;
    peer.is_due = true;
  }
  // A peer that has only just become current may have pulled more than it first had.
  if (news.is_current && !std::exchange(known.is_current, true)) peer.first_edition = news.edition;
  if (news.edition >= known.edition) {
    known.edition = news.edition;
    known.digest = news.digest;
  }
  const uint64_t has = news.your_process == process_ ? news.has : 0;
  known.confirmed = std::max(known.confirmed, has);
  if (news.wants) peer.owed_since = has;

  for (const CatalogEntry& entry : news.entries) catalog_.merge(entry);
  const uint64_t before = known.merged;
  if (news.since <= known.merged) known.merged = std::max(known.merged, news.upto);
  for (auto& [node, each] : peers_) {
    if (!each.is_ahead() || each.process.digest != catalog_.digest()) continue;
    each.process.merged = each.process.edition;
    each.is_due = true;
    // Its answer will bring nothing new, and so would not end the pull.
    if (node == pulled_from_) next_pull_us_ = 0;
  }
  if (known.merged != before) {
    peer.is_due = true;
    if (from == pulled_from_) next_pull_us_ = 0;
    if (progress_us_ && !news.entries.empty()) progress_us_ = now.mono_us;
  }
  // It may be answering an earlier process, whose clock was another.
  if (news.your_process != process_) vote.heard_us = 0;
  quorum_.heard(now, {from, !peer.is_ahead(), known.confirmed},
                news.extensions.empty() ? std::nullopt : std::optional(std::move(vote)));
  look_at_start(now);
  return true;
}

void CatalogExchange::push(uint64_t since) {
  for (auto& [node, peer] : peers_) {
    peer.is_due |= peer.process.confirmed < catalog_.edition();
    if (since < catalog_.edition())
      peer.owed_since = std::min(peer.owed_since.value_or(since), since);
  }
}

void CatalogExchange::handle_timeout(Now now) {
  if (!progress_us_) progress_us_ = now.mono_us;
  look_at_start(now);
  if (now.mono_us < next_repeat_us_) return;
  // In a large ring, no more often than heartbeats.
  const bool is_large = peers_.size() >= MeshOptions{}.full_nodes_max;
  next_repeat_us_ = now.mono_us + (is_large ? 4 : 1) * kRepeatUs;
  for (auto& [node, peer] : peers_) peer.is_due = true;
}

void CatalogExchange::look_at_start(Now now) {
  if (is_current_) return;
  bool has_all = true;
  int64_t patience_us = kPatienceUs;
  for (const auto& [node, peer] : peers_) {
    is_current_ |= peer.is_pulled() && peer.process.is_current;
    if (peer.is_pulled() || !peer.shares.value_or(true)) continue;
    has_all = false;
    if (peer.is_up) patience_us = kStallUs;
  }
  is_current_ |= has_all || (progress_us_ && now.mono_us - *progress_us_ >= patience_us);
}

bool CatalogExchange::has_heard() const {
  const auto has_answered = [](const auto& each) {
    return each.second.is_pulled() || !each.second.shares.value_or(true);
  };
  return is_current_ && (peers_.empty() || std::ranges::any_of(peers_, has_answered));
}

NodeIndex CatalogExchange::begin_pull(Now now) {
  if (now.mono_us < next_pull_us_) return kNoNode;
  // A peer that has answered goes on. One that has not comes last.
  auto at =
      next_pull_us_ == 0 ? peers_.lower_bound(pulled_from_) : peers_.upper_bound(pulled_from_);
  for (size_t i = 0; i < peers_.size(); ++i, ++at) {
    if (at == peers_.end()) at = peers_.begin();
    const Peer& peer = at->second;
    // What a starting peer gains is mostly what this node has.
    if (!peer.is_up || !peer.is_ahead() || (is_current_ && !peer.process.is_current)) continue;
    next_pull_us_ = now.mono_us + kPatienceUs;
    return pulled_from_ = at->first;
  }
  return kNoNode;
}

std::map<NodeIndex, std::string> CatalogExchange::drain(Now now, bool keeps_lease) {
  std::map<NodeIndex, std::string> out;
  for (const auto& [node, peer] : peers_) {
    // One that has not spoken yet may be about to say that it is starting.
    const bool is_starting = peer.process.id != 0 && !peer.process.is_current;
    quorum_.set_needed(node, peer.is_up && peer.shares.value_or(true) && !is_starting);
  }
  quorum_.advance(now, keeps_lease);
  const NodeIndex asked = begin_pull(now);
  for (auto& [node, peer] : peers_) {
    const std::optional<uint64_t> since = std::exchange(peer.owed_since, std::nullopt);
    peer.is_due |= quorum_.take_due(node);
    const bool is_due = std::exchange(peer.is_due, false) || since || node == asked;
    if (!is_due || !peer.shares.value_or(false)) continue;
    Catalog::Changes changes;
    if (since) changes = catalog_.changes_since(*since, kPieceBytes);
    CatalogVote vote = quorum_.vote_for(now, node);
    std::string extensions;
    append_extension(kCatalogVoteTag, vote, &extensions);
    CatalogNews news{.process = process_,
                     .edition = catalog_.edition(),
                     .digest = catalog_.digest(),
                     .is_current = is_current_,
                     .your_process = peer.process.id,
                     .has = peer.process.merged,
                     .wants = node == asked,
                     .since = since.value_or(0),
                     .upto = changes.upto,
                     .entries = std::move(changes.entries),
                     .extensions = extensions};
    write_message(MessageKind::kCatalog, 0, news, &out[node], kSkip);
  }
  return out;
}

std::vector<NodeIndex> CatalogExchange::lagging(uint64_t edition) const {
  std::vector<NodeIndex> nodes;
  for (const auto& [node, peer] : peers_) {
    if (peer.is_up && peer.shares.value_or(true) && peer.process.confirmed < edition) {
      nodes.push_back(node);
    }
  }
  return nodes;
}

std::vector<NodeIndex> CatalogExchange::absent(uint64_t edition) const {
  std::vector<NodeIndex> nodes;
  for (const auto& [node, peer] : peers_) {
    if (!peer.is_up && peer.shares.value_or(true) && peer.process.confirmed < edition) {
      nodes.push_back(node);
    }
  }
  return nodes;
}

std::vector<NodeIndex> CatalogExchange::outsiders() const {
  std::vector<NodeIndex> nodes;
  for (const auto& [node, peer] : peers_) {
    if (peer.is_up && !peer.shares.value_or(true)) nodes.push_back(node);
  }
  return nodes;
}

}  // namespace dyno
