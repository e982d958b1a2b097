// SPDX-License-Identifier: Apache-2.0
#include "ring/links/accepted_links.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "protocol/check.h"

namespace dyno {

void AcceptedLinks::open(LinkId id, std::string host) {
  const auto [link, is_new] = links_.try_emplace(id);
  link->second.host = std::move(host);
  if (is_new) link->second.reader.open();
}

Handling AcceptedLinks::greet(LinkId id, const PeerMessage& message, bool is_repeated) {
  Link& link = links_.at(id);
  DYNO_CHECK(link.peer.node == kNoNode);
  Hello hello;
  if (message.kind != MessageKind::kHello || !read_body(message.body, &hello))
    return Handling::end("no hello");
  Handshake::Sender sender = handshake_.check(hello, link.host);
  std::string& why = sender.refusal;
  // The hello is handled again when that document is installed.
  if (why == Handshake::kHasLaterEpoch &&
      (is_repeated || handshake_.offer_document(hello.extensions))) {
    return {Delivery::kAwaitsTurn};
  }
  const StreamSource peer{sender.node, hello.lane, sender.process};
  if (why.empty() && hello.lane >= hello.lanes) why = "a lane that it does not have";
  if (why.empty() && view_->is_superseded) why = Handshake::kIsSuperseded;
  if (why.empty() && streams_.has_successor(peer)) why = Handshake::kHasSuccessor;
  if (!why.empty()) {
    handshake_.write_refusal(message.id, hello, why, &outbox_.to_links[id]);
    const bool is_of_epochs =
        why == Handshake::kHasEarlierEpoch || why == Handshake::kHasLaterEpoch;
    return Handling::end(is_of_epochs ? "it has another epoch" : "refused: " + why);
  }
  if (const LinkId older = streams_.link_of(peer); older != 0)
    close(older, "replaced by a newer link");
  link.peer = peer;
  link.reader.allow_compressed();
  handshake_.write_welcome(message.id, hello.lane, streams_.link_up(peer, id),
                           &outbox_.to_links[id]);
  outbox_.notes.push_back(PeerSeen{peer.node,
                                   hello.incarnation,
                                   hello.lanes,
                                   std::move(sender.claim),
                                   {},
                                   sender.traits,
                                   hello.lane});
  return {};
}

void AcceptedLinks::closed(LinkId id) {
  const auto found = links_.find(id);
  if (found == links_.end()) return;
  streams_.link_down(found->second.peer, id);
  links_.erase(found);
  coordinator_.link_ended(id);
}

void AcceptedLinks::close(LinkId id, std::string reason) {
  closed(id);
  ++closed_count_;
  outbox_.closes.push_back({id, std::move(reason)});
}

void AcceptedLinks::close_if(const std::function<bool(const StreamSource&)>& is_over,
                             std::string_view reason) {
  std::vector<LinkId> over;
  for (const auto& [id, link] : links_) {
    if (link.peer.node != kNoNode && is_over(link.peer)) over.push_back(id);
  }
  for (const LinkId id : over) close(id, std::string(reason));
}

void AcceptedLinks::follow_epoch() {
  const bool is_gone = topology_.is_gone(self_);
  close_if([&](const StreamSource& peer) { return is_gone || topology_.is_gone(peer.node); },
           "it is no member any more");
}

void AcceptedLinks::follow_states() {
  close_if(
      [this](const StreamSource& peer) { return peer.process < view_->nodes[peer.node].process(); },
      Handshake::kHasSuccessor);
  for (auto& [id, link] : links_) {
    if (link.peer.node == kNoNode) continue;
    const bool is_up = view_->nodes[link.peer.node].state != NodeState::kDown;
    // The connection may recover, but its node gives up its pops meanwhile.
    if (std::exchange(link.is_node_up, is_up) && !is_up) coordinator_.link_ended(id);
  }
}

void AcceptedLinks::end_turn() {
  std::erase_if(outbox_.to_links, [this](const auto& entry) {
    bool closing =
        std::any_of(outbox_.closes.begin(), outbox_.closes.end(),
                    [&](const Outbox::Close& close) { return close.link == entry.first; });
    return !closing && !links_.contains(entry.first);
  });
}

}  // namespace dyno
