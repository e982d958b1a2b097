// SPDX-License-Identifier: Apache-2.0
//
// The part of a lane that follows the ring's epochs, and keeps its links in step. See lane.h.
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "protocol/change_messages.h"
#include "protocol/check.h"
#include "protocol/peer_codec.h"
#include "ring/lane.h"
#include "ring/membership/ring_identity.h"
#include "ring/steward.h"

namespace dyno {

void Lane::add_links() {
  while (budgets_.size() < topology_.dcs().size())
    budgets_.emplace_back(options_.wan_bytes_per_second);
  parcels_.resize(topology_.dcs().size());
  for (NodeIndex node = 0; node < topology_.nodes().size(); ++node) {
    if (node == identity_.self || topology_.is_gone(node) || own_links_.contains(node)) continue;
    own_links_[node].pause_us = options_.dial_again_first_us;
  }
}

// `view_` is that of the new epoch.
void Lane::install(Now now, const SharedTopology& topology) {
  topology_ = *topology;
  store_.epochs.follow(topology);
  make_extensions();
  add_links();
  on_demand_.follow();
  next_demand_us_ = 0;
  const std::vector<NodeIndex> added = streams_.follow();
  gateways_.follow(topology_);
  coordinator_.follow();
  coordinator_.set_view(now, view_);
  const bool is_gone = topology_.is_gone(identity_.self);
  EpochNumber announced{topology_.epoch()};
  for (auto& [node, link] : own_links_) {
    if (streams_.to(node) == nullptr) link.window.reset();
    if (link.state == LinkState::kDialing) continue;
    if (link.state == LinkState::kIdle) {
      wake_at(link, topology_.is_gone(node) ? kNever : now.mono_us);
    } else if (is_gone || topology_.is_gone(node)) {
      hang_up(now, node, "it is no member any more");
    } else if (link.state == LinkState::kGreeting) {
      link.has_to_wait = true;
      hang_up(now, node, "it has another epoch");
    } else {
      write_message(MessageKind::kEpoch, 0, announced, &outbox_.to_nodes[node], kSkip);
      gateways_.link_up(node, link.lanes);
    }
  }
  for (const NodeIndex node : added) {
    if (!is_up(node)) continue;
    const bool is_good = streams_.to(node)->link_up(/*next=*/0);
    DYNO_CHECK(is_good);
    begin_stream(now, node, own_links_.at(node));
  }
  std::vector<LinkId> ended;
  for (const auto& [id, link] : accepted_) {
    if (link.node != kNoNode && (is_gone || topology_.is_gone(link.node))) ended.push_back(id);
  }
  for (const LinkId id : ended) close(id, "it is no member any more");
  std::erase_if(inbound_, [this](const auto& each) { return topology_.is_gone(each.first.first); });
  // The steward may have been told when it did not share those slots yet.
  for (const auto& [stream, inbound] : inbound_) {
    if (!inbound.stream.dirty().empty()) tell_dirty(stream.first, stream.second);
  }
}

// Checks that the node at the other end has this document, and finds its number.
std::string Lane::check_epoch(const Hello& hello, NodeIndex* node) const {
  const RingDocument& document = topology_.document();
  MemberOf said;
  if (!read_extension(hello.extensions, kMemberTag, &said)) return "a broken epoch";
  const std::string other(kOtherTopology);
  if (identity_.ring != nullptr && identity_.ring->is_stranger(hello.extensions)) {
    return other + ": a node of another ring, as by a storage.path from a trial";
  }
  if (said.epoch == 0 && document.epoch == 0) return check_list(hello, node);
  const bool has_ids = said.epoch != 0 && document.epoch != 0;
  if ((said.epoch == 0 ? hello.topology : said.founding) != document.founding ||
      (has_ids && said.ring_id != document.ring_id)) {
    return other + ": a node of another ring";
  }
  if (said.epoch > document.epoch) return std::string(kHasLaterEpoch);
  if (document.may_descend_from(said.epoch, said.hash)) return std::string(kHasEarlierEpoch);
  if (said.epoch != document.epoch || said.hash != topology_.hash()) {
    return other + ": the ring was split by force, and the node is of the other part";
  }
  if (said.node >= topology_.nodes().size() || topology_.is_gone(said.node) ||
      topology_.node(said.node).dc != hello.dc || topology_.node(said.node).rack != hello.rack ||
      topology_.member(said.node).founded_with != hello.tokens) {
    return "a node that is no member";
  }
  *node = said.node;
  return *node == identity_.self ? "a node that says to be this one" : "";
}

bool Lane::offer_document(std::string_view extensions) {
  DocumentBytes sent;
  if (!read_extension(extensions, kDocumentTag, &sent)) return false;
  std::optional<RingDocument> document = RingDocument::read(sent.bytes);
  if (!document) return false;
  // The lane may have got it elsewhere meanwhile.
  if (!document->follows(topology_.document())) return document->epoch <= topology_.epoch();
  outbox_.notes.emplace_back(
      EpochSeen{kNoNode, std::make_shared<const RingDocument>(std::move(*document))});
  return true;
}

std::string Lane::handle_epoch(const AcceptedLink& link, std::string_view body) {
  EpochNumber announced;
  if (!read_body(body, &announced)) return "a broken epoch";
  if (announced.epoch <= topology_.epoch()) return "";
  if (!again_) outbox_.notes.emplace_back(EpochSeen{link.node});
  not_yet_ = no_time_ = true;
  return "";
}

std::string Lane::handle_join(LinkId id, const AcceptedLink& link, const PeerMessage& message) {
  Join join;
  if (steward_ == nullptr || !read_body(message.body, &join) || join.magic != kPeerMagic) {
    return "a broken join";
  }
  if (join.applicant.host.empty()) join.applicant.host = link.from;
  if (join.applicant.name.empty()) {
    join.applicant.name = PeerAddress{join.applicant.host, join.applicant.port}.text();
  }
  const bool is_other = !join.cluster.empty() && join.cluster != identity_.cluster;
  JoinAnswer answer = is_other ? JoinAnswer{JoinAnswer::Result::kRefused,
                                            "cluster '" + std::string(join.cluster) +
                                                "': expected '" + identity_.cluster + "'"}
                               : steward_->answer_join(join);
  write_message(MessageKind::kJoinAnswer, message.id, answer, &outbox_.to_links[id]);
  return "a node that joins has its answer";
}

}  // namespace dyno
