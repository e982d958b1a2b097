// SPDX-License-Identifier: Apache-2.0
#include "ring/change/change_control.h"

#include <memory>
#include <optional>

#include "protocol/peer_codec.h"

namespace dyno {
namespace {

// For a node that was removed so long ago that the `latest` document has another under its number:
// the removal that it has missed. It must not take that one's place.
SharedDocument removal_of(NodeIndex self, const RingDocument& present, const RingDocument& latest) {
  RingDocument removal = present.successor(latest.ring_id);
  removal.epoch = latest.epoch;
  Role& role = removal.members[self].role;
  role = role == Role::kLeft ? Role::kDeparted : Role::kDead;
  return std::make_shared<const RingDocument>(std::move(removal));
}

}  // namespace

ChangeControl::ChangeControl(const Topology& topology, NodeIndex self, const ProcessId& process,
                             const ChangeOptions& options, const Membership& members,
                             AddressGossip& addresses, const OwnProgress& own, Outbox& outbox)
    : topology_(topology),
      self_(self),
      own_(own),
      outbox_(outbox),
      members_(topology, self, members, addresses, own),
      acceptor_(topology),
      proposer_(topology, self, process.incarnation, acceptor_, own.report(), outbox),
      leader_(topology, self, process.draw, options, members_, own.report(), proposer_, outbox),
      petitions_(topology, self, members_, leader_, outbox) {}

void ChangeControl::follow() {
  acceptor_.follow();
  proposer_.follow();
  leader_.follow();
  has_fetched_ = false;
}

void ChangeControl::look(Now now) {
  has_fetched_ = false;
  if (has_news()) return;
  petitions_.look(now);
  proposer_.look(now);
  take_chosen();
  if (has_news()) return;
  leader_.look(now);
  take_chosen();
}

void ChangeControl::take_chosen() {
  if (std::optional<RingDocument> chosen = proposer_.take_chosen()) {
    offer(std::make_shared<const RingDocument>(std::move(*chosen)));
  }
}

void ChangeControl::fetch_from(NodeIndex node) {
  if (has_news() || !members_.is_linked(node) || std::exchange(has_fetched_, true)) return;
  write_message_bytes(MessageKind::kFetch, kSkip, 0, {}, &outbox_.to_nodes[node]);
}

void ChangeControl::offer(SharedDocument document) {
  const RingDocument& present = topology_.document();
  if (!document->follows(has_news() ? *news_ : present)) return;
  const bool is_member = document->members[self_].succeeded == present.members[self_].succeeded;
  news_ = is_member ? std::move(document) : removal_of(self_, present, *document);
}

bool ChangeControl::is_question(MessageKind kind) {
  return kind == MessageKind::kFetch || kind == MessageKind::kPoll ||
         kind == MessageKind::kPrepare || kind == MessageKind::kAccept ||
         kind == MessageKind::kPetition;
}

bool ChangeControl::is_answer(MessageKind kind) {
  return kind == MessageKind::kDocument || kind == MessageKind::kProgress ||
         kind == MessageKind::kPromise || kind == MessageKind::kAccepted;
}

Handled ChangeControl::handle_question(const PeerMessage& message, std::string* out) {
  const auto reply = [&](MessageKind kind, auto body) {
    write_message(kind, message.id, body, out, kSkip);
  };
  switch (message.kind) {
    case MessageKind::kFetch: {
      const std::string bytes = topology_.document().bytes();
      if (topology_.epoch() != 0) reply(MessageKind::kDocument, DocumentBytes{bytes});
      return Handled::kDone;
    }
    case MessageKind::kPoll:
      return with_body<ChangeSummary>(message, [&](const ChangeSummary& summary) {
        leader_.handle(summary);
        reply(MessageKind::kProgress, own_.report());
      });
    // A node that knows the next document has stored it, or is about to, and votes no more.
    case MessageKind::kPrepare:
      return with_body<Prepare>(message, [&](const Prepare& prepare) {
        if (!has_news()) reply(MessageKind::kPromise, acceptor_.answer(prepare, own_.report()));
      });
    case MessageKind::kAccept:
      return with_body<Accept>(message, [&](const Accept& accept) {
        if (!has_news()) reply(MessageKind::kAccepted, acceptor_.answer(accept));
      });
    default:
      return with_body<Petition>(message,
                                 [&](const Petition& petition) { leader_.handle(petition); });
  }
}

Handled ChangeControl::handle_answer(Now now, NodeIndex from, const PeerMessage& message) {
  const auto count = [&](const auto& answer) {
    proposer_.handle(now, from, answer);
    take_chosen();
  };
  switch (message.kind) {
    case MessageKind::kDocument: {
      DocumentBytes body;
      std::optional<RingDocument> document;
      if (read_body(message.body, &body)) document = RingDocument::read(body.bytes);
      if (!document) return Handled::kBroken;
      offer(std::make_shared<const RingDocument>(std::move(*document)));
      return Handled::kDone;
    }
    case MessageKind::kProgress:
      return with_body<Progress>(message,
                                 [&](const Progress& each) { leader_.handle(from, each); });
    case MessageKind::kPromise:
      return with_body<Promise>(message, count);
    default:
      return with_body<Accepted>(message, count);
  }
}

}  // namespace dyno
