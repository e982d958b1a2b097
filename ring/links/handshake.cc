// SPDX-License-Identifier: Apache-2.0
#include "ring/links/handshake.h"

#include <memory>
#include <utility>

#include "protocol/change_messages.h"
#include "ring/membership/ring_identity.h"
#include "ring/membership/ring_version.h"

namespace dyno {
namespace {

constexpr uint16_t kLanesMax = 1024;

// `from` is the host at the other end. Returns what is wrong with the claim; empty: nothing.
std::string read_claim(const Hello& hello, std::string_view from, PlaceClaim* claim) {
  Claim said;
  Serves serves;
  if (!read_extension(hello.extensions, kClaimTag, &said)) return "a broken claim";
  if (!read_extension(hello.extensions, kServesTag, &serves)) return "a broken address for clients";
  SentinelPort sentinel;
  if (!read_extension(hello.extensions, kSentinelTag, &sentinel)) return "a broken Sentinel port";
  if (said.draw == 0) return "";
  PeerAddress listens{std::string(said.host.empty() ? from : said.host), said.port};
  PeerAddress listed{std::string(said.listed_host), said.listed_port};
  ClientAddress clients{std::string(serves.host.empty() ? from : serves.host), serves.port,
                        serves.tls_port, sentinel.port};
  bool is_good = (listens.host.empty() || may_be_host(listens.host)) && listens.port != 0 &&
                 (listed.port == 0 || may_be_host(listed.host)) &&
                 (clients.host.empty() || may_be_host(clients.host));
  if (!is_good) return "an address that cannot be";
  *claim = {said.draw, std::move(listens), std::move(listed), std::move(clients)};
  return "";
}

uint16_t own_version(const Identity& identity) {
  return identity.version == nullptr ? kPeerVersion : identity.version->own();
}

// Returns why a node of the version `own` cannot talk to the sender; empty: it can.
std::string check_version(const Hello& hello, uint16_t own) {
  if (hello.version < kPeerVersionOldest) return std::string(Handshake::kIsTooOld);
  if (hello.version < own - 1 || hello.version > own + 1) {
    return "protocol version " + std::to_string(hello.version) + ": expected one next to " +
           std::to_string(own);
  }
  ToldVersion told;
  return read_extension(hello.extensions, kRingVersionTag, &told) ? "" : "a broken ring version";
}

PeerTraits traits_of(const Hello& hello) {
  ToldVersion told;
  (void)read_extension(hello.extensions, kRingVersionTag, &told);
  return {.version = hello.version,
          .ring_version = told.version,
          .takes_hints = (hello.flags & kTakesHints) != 0,
          .keeps_catalog = (hello.flags & kKeepsCatalog) != 0};
}

}  // namespace

std::optional<uint16_t> hello_lane(std::string_view bytes) {
  PeerDecoder decoder;
  PeerMessage message;
  PeerDecoder::Result result = decoder.next(&bytes, &message);
  if (result == PeerDecoder::Result::kNeedMore) return std::nullopt;
  Hello hello;
  bool good = result == PeerDecoder::Result::kMessage && message.kind == MessageKind::kHello &&
              read_body(message.body, &hello);
  return good ? hello.lane : uint16_t{0};
}

std::string Handshake::own_extensions() const {
  std::string extensions;
  const auto& [draw, listens, listed, clients] = identity_.claim;
  Claim claim{draw, listens.host, listens.port, listed.host, listed.port};
  if (draw != 0) append_extension(kClaimTag, claim, &extensions);
  Serves serves{clients.host, clients.port, clients.tls_port};
  if (clients.has_port()) append_extension(kServesTag, serves, &extensions);
  SentinelPort sentinel{clients.sentinel_port};
  if (sentinel.port != 0) append_extension(kSentinelTag, sentinel, &extensions);
  const RingDocument& document = topology_.document();
  MemberOf member{document.ring_id, document.founding, document.epoch, topology_.hash(),
                  identity_.self};
  if (document.epoch != 0) append_extension(kMemberTag, member, &extensions);
  if (identity_.ring != nullptr) identity_.ring->append_to(&extensions);
  if (identity_.version == nullptr) return extensions;
  ToldVersion told{identity_.version->to_tell(topology_)};
  append_extension(kRingVersionTag, told, &extensions);
  return extensions;
}

Hello Handshake::own_hello(uint16_t lane, uint64_t next, std::string_view extensions) const {
  const Topology::Node& own = topology_.node(identity_.self);
  Hello hello;
  hello.version = own_version(identity_);
  hello.cluster = identity_.cluster;
  hello.hash_kind = static_cast<uint8_t>(identity_.hash.tokens);
  hello.hash_seed = announced_seed(identity_.hash);
  hello.dc = own.dc;
  hello.rack = own.rack;
  hello.tokens = topology_.member(identity_.self).founded_with;
  hello.incarnation = identity_.incarnation;
  hello.lane = lane;
  hello.lanes = identity_.lanes;
  hello.topology = topology_.fingerprint();
  if (view_->takes_hints) hello.flags |= kTakesHints;
  if (identity_.keeps_catalog) hello.flags |= kKeepsCatalog;
  hello.next = next;
  hello.extensions = extensions;
  return hello;
}

void Handshake::write_hello(bool is_ahead, std::string* out) const {
  std::string extensions = own_extensions();
  if (is_ahead) {
    const std::string bytes = topology_.document().bytes();
    DocumentBytes document{bytes};
    append_extension(kDocumentTag, document, &extensions);
  }
  Hello hello = own_hello(number_, 0, extensions);
  write_message(MessageKind::kHello, 0, hello, out);
}

void Handshake::write_welcome(uint64_t id, uint16_t lane, uint64_t next, std::string* out) const {
  const std::string extensions = own_extensions();
  Hello welcome = own_hello(lane, next, extensions);
  write_message(MessageKind::kWelcome, id, welcome, out);
}

void Handshake::write_refusal(uint64_t id, const Hello& hello, std::string_view why,
                              std::string* out) const {
  std::string extensions;
  NodeIndex listed = kNoNode;
  const bool is_of_epochs = why == kHasEarlierEpoch || why == kHasLaterEpoch;
  HasData here{view_->nodes[identity_.self].holds_its_place() &&
               hello.cluster == identity_.cluster && !check_epoch(hello, &listed).empty() &&
               !is_of_epochs};
  const std::string bytes = why == kHasEarlierEpoch ? topology_.document().bytes() : "";
  DocumentBytes document{bytes};
  if (!bytes.empty()) append_extension(kDocumentTag, document, &extensions);
  if (here.has_data) append_extension(kHasDataTag, here, &extensions);
  Refusal refusal{why, extensions};
  write_message(MessageKind::kRefusal, id, refusal, out);
}

Handshake::Sender Handshake::check(const Hello& hello, std::string_view from) const {
  Sender sender;
  sender.refusal = check_hello(hello, from, &sender.node, &sender.claim);
  sender.process = {hello.incarnation, sender.claim.draw};
  sender.traits = traits_of(hello);
  return sender;
}

// Returns why the sender must be refused; empty: it is accepted, and `node` says who it is.
std::string Handshake::check_hello(const Hello& hello, std::string_view from, NodeIndex* node,
                                   PlaceClaim* claim) const {
  if (hello.magic != kPeerMagic) return "not a Dyno node";
  if (std::string why = check_version(hello, own_version(identity_)); !why.empty()) return why;
  if (hello.cluster != identity_.cluster) {
    return "cluster '" + std::string(hello.cluster) + "': expected '" + identity_.cluster + "'";
  }
  if (hello.hash_kind != static_cast<uint8_t>(identity_.hash.tokens) ||
      hello.hash_seed != announced_seed(identity_.hash)) {
    return std::string("another hash, hash_seed or redis_cluster") +
           (identity_.hash.groups.empty() ? "" : ", or other key_groups");
  }
  if (std::string why = check_epoch(hello, node); !why.empty()) return why;
  if (hello.lanes == 0 || hello.lanes > kLanesMax) return "a number of lanes that cannot be";
  if (std::string why = read_claim(hello, from, claim); !why.empty()) return why;
  std::string why = check_place(*node, {hello.incarnation, claim->draw}, *claim);
  if (!why.empty() || identity_.ring == nullptr) return why;
  const bool is_ours =
      identity_.ring->meet(stamp_ms(clock_.clock()), topology_, *node, hello.extensions);
  return is_ours ? "" : "a node of another ring";
}

// Checks that the node at the other end has this document, and finds its number.
std::string Handshake::check_epoch(const Hello& hello, NodeIndex* node) const {
  const RingDocument& document = topology_.document();
  MemberOf said;
  if (!read_extension(hello.extensions, kMemberTag, &said)) return "a broken epoch";
  const std::string other(kOtherTopology);
  if (identity_.ring != nullptr && identity_.ring->is_stranger(hello.extensions)) {
    return other + ": a node of another ring, as by a storage.path from a trial";
  }
  if (identity_.ring != nullptr && identity_.ring->risks_single_data(hello.extensions)) {
    return other +
           ": a flush of the ring could remove the data of a single node. Keep that node's "
           "storage.path, and start the others with empty ones";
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

// Checks that both nodes have the same list, and finds the other one in it.
std::string Handshake::check_list(const Hello& hello, NodeIndex* node) const {
  if (hello.topology != topology_.fingerprint()) {
    return std::string(kOtherTopology) +
           ": data centers, racks and tokens must be the same in all ring.seeds; a running ring "
           "grows by ring.join";
  }
  *node = topology_.find(hello.dc, hello.rack, hello.tokens);
  if (*node == kNoNode) return "a node that is not in the topology";
  if (*node == identity_.self) return "a node that says to be this one";
  return "";
}

// Returns why the process cannot have the place of the node that it claims to be.
std::string Handshake::check_place(NodeIndex node, const ProcessId& process,
                                   const PlaceClaim& claim) const {
  const View::NodeView& seen = view_->nodes[node];
  if (process.incarnation == 0 || process < seen.process()) return std::string(kHasSuccessor);
  // Without a claim, nothing is known of the process but that it is younger.
  if (process == seen.process() || claim.draw == 0) return "";
  if (!seen.holds_its_place() || !view_->addresses) return "";
  const NodeAddresses& known = (*view_->addresses)[node];
  bool was_restarted = claim.listens == known.listens;
  if (was_restarted || process <= known.reached_by_others) return "";
  return std::string(kIsTaken) + " at " + known.dialed.front().text();
}

bool Handshake::offer_document(std::string_view extensions) const {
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

}  // namespace dyno
