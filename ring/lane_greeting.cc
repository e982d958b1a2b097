// SPDX-License-Identifier: Apache-2.0
//
// How a lane finds out who is at the other end of a link: where it dials, what both sides send
// first, and which processes are refused. See lane.h and address_book.h.
//
// A place belongs to one process. A younger process gets it at once if it listens where the older
// one did, which was then restarted. From elsewhere, it gets the place only if the older one is
// away, has not begun to serve, or is about to end. What one node has accepted, all accept.
#include <algorithm>
#include <utility>

#include "ring/lane.h"
#include "ring/membership/ring_identity.h"
#include "ring/membership/ring_version.h"
#include "ring/steward.h"

namespace dyno {
namespace {

constexpr uint16_t kLanesMax = 1024;
constexpr std::string_view kIsTooOld =
    "a release before 65b616d2: upgrade all nodes to 65b616d2 first, and then to a later one";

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
  if (hello.version < own - 1 || hello.version > own + 1) {
    return "protocol version " + std::to_string(hello.version) + ": expected one next to " +
           std::to_string(own);
  }
  if (hello.version == kPeerVersion1 && (hello.flags & kFlagsOfVersion1) != kFlagsOfVersion1) {
    return std::string(kIsTooOld);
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

// The configured address, unless more is known.
std::vector<PeerAddress> addresses_of(const Topology& topology, const View& view, NodeIndex node) {
  if (view.addresses) return (*view.addresses)[node].dialed;
  return {topology.node(node).address};
}

}  // namespace

// --- Where to dial ------------------------------------------------------------------------------

// Dials the last address again if it worked, or else the one after it.
void Lane::dial(NodeIndex node, OwnLink& link) {
  std::vector<PeerAddress> addresses = addresses_of(topology_, *view_, node);
  auto next = std::find(addresses.begin(), addresses.end(), link.address);
  if (next != addresses.end() && link.has_failed) ++next;
  link.address = next == addresses.end() ? addresses.front() : *next;
  link.state = LinkState::kDialing;
  link.has_to_wait = false;
  outbox_.dials.push_back({node, link.address});
}

bool Lane::is_last_address(NodeIndex node, const OwnLink& link) const {
  return addresses_of(topology_, *view_, node).back() == link.address;
}

// When a node has moved, dials it at once.
void Lane::follow_addresses(Now now, const View& before) {
  if (!before.addresses || view_->addresses == before.addresses) return;
  for (auto& [node, link] : own_links_) {
    if (node >= before.addresses->size() || topology_.is_gone(node)) continue;
    bool has_moved = (*view_->addresses)[node].dialed != (*before.addresses)[node].dialed;
    if (!has_moved || link.state != LinkState::kIdle) continue;
    wake_at(link, now.mono_us);
    link.has_failed = false;
  }
}

// --- What is said first -------------------------------------------------------------------------

void Lane::make_extensions() {
  extensions_.clear();
  const auto& [draw, listens, listed, clients] = identity_.claim;
  Claim claim{draw, listens.host, listens.port, listed.host, listed.port};
  if (draw != 0) append_extension(kClaimTag, claim, &extensions_);
  Serves serves{clients.host, clients.port, clients.tls_port};
  if (clients.has_port()) append_extension(kServesTag, serves, &extensions_);
  SentinelPort sentinel{clients.sentinel_port};
  if (sentinel.port != 0) append_extension(kSentinelTag, sentinel, &extensions_);
  const RingDocument& document = topology_.document();
  MemberOf member{document.ring_id, document.founding, document.epoch, topology_.hash(),
                  identity_.self};
  if (document.epoch != 0) append_extension(kMemberTag, member, &extensions_);
  if (identity_.ring != nullptr) identity_.ring->append_to(&extensions_);
  if (identity_.version == nullptr) return;
  ToldVersion told{identity_.version->to_tell(topology_)};
  append_extension(kRingVersionTag, told, &extensions_);
}

Hello Lane::own_hello(uint16_t lane, uint64_t next) const {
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
  hello.flags = kFlagsOfVersion1 | kAllKnowStreams;
  if (view_->takes_hints) hello.flags |= kTakesHints;
  if (identity_.keeps_catalog) hello.flags |= kKeepsCatalog;
  hello.next = next;
  hello.extensions = extensions_;
  return hello;
}

// Returns why the sender must be refused; empty: it is accepted, and `node` says who it is.
std::string Lane::check_hello(const Hello& hello, std::string_view from, NodeIndex* node,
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
      identity_.ring->meet(stamp_ms(store_.clock.clock()), topology_, *node, hello.extensions);
  return is_ours ? "" : "a node of another ring";
}

// Checks that both nodes have the same list, and finds the other one in it.
std::string Lane::check_list(const Hello& hello, NodeIndex* node) const {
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
std::string Lane::check_place(NodeIndex node, const ProcessId& process,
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

bool Lane::handle_welcome(Now now, NodeIndex node, OwnLink& link, const PeerMessage& message) {
  if (message.kind == MessageKind::kRefusal) {
    Refusal refusal;
    HasData there;
    bool good = read_body(message.body, &refusal) &&
                read_extension(refusal.extensions, kHasDataTag, &there);
    const bool is_ahead = good && refusal.reason == kHasLaterEpoch;
    if (is_ahead ||
        (good && refusal.reason == kHasEarlierEpoch && offer_document(refusal.extensions))) {
      link.is_behind = is_ahead;
      link.has_to_wait = true;
      link.pause_us = options_.dial_again_first_us;
      hang_up(now, node, "it has another epoch");
      return true;
    }
    if (steward_ != nullptr && refusal.reason != kIsSuperseded) {
      steward_->turned_away(now, there.has_data);
      steward_->set_contradicts(node, there.has_data && refusal.reason.starts_with(kOtherTopology));
    }
    if (good && refusal.reason == kHasSuccessor) outbox_.notes.push_back(Superseded{node, true});
    if (good && refusal.reason.starts_with(kIsTaken)) {
      outbox_.notes.push_back(Superseded{node, false});
      link.has_to_wait = true;
    }
    hang_up(now, node, good ? "refused: " + std::string(refusal.reason) : "refused");
    return true;
  }
  Hello hello;
  if (message.kind != MessageKind::kWelcome || !read_body(message.body, &hello)) return false;
  NodeIndex who = kNoNode;
  PlaceClaim claim;
  std::string why = check_hello(hello, link.address.host, &who, &claim);
  if (who != kNoNode && who != node) why = "another node than the one dialed";
  // It has the data, so this node must not begin to serve without it.
  if (why == kIsTooOld && steward_ != nullptr) steward_->turned_away(now, /*has_data=*/true);
  const PeerTraits traits = traits_of(hello);
  StreamSender* sender = streams_.to(node);
  // A node of another data center gets what it has missed sooner from its neighbours.
  const bool keeps_hints = traits.takes_hints && !is_far(node);
  // A new process gets nothing of other streams that have begun. What they removed must not come
  // by this one, if its tombstones may have been dropped early.
  const bool may_bring_back = hello.next == 0 && !keeps_hints && store_.traits.is_crowded();
  if (why.empty() && sender != nullptr && (may_bring_back || !view_->nodes[node].is_awaited)) {
    sender->begin_anew();
  }
  if (why.empty() && sender != nullptr && !sender->link_up(hello.next, keeps_hints)) {
    why = "a stream position that was never reached";
  }
  if (!why.empty()) {
    hang_up(now, node, std::move(why));
    return true;
  }
  link.lanes = hello.lanes;
  if (sender != nullptr) begin_stream(now, node, link);
  link.state = LinkState::kUp;
  if (on_demand_.is_promised(node)) send_waiting(node);
  link.pause_us = options_.dial_again_first_us;
  link.process = {hello.incarnation, claim.draw};
  outbox_.notes.push_back(
      PeerSeen{node, hello.incarnation, hello.lanes, std::move(claim), link.address, traits});
  coordinator_.link_up(now, node, hello.incarnation);
  gateways_.link_up(node, link.lanes);
  link.compresses = options_.compresses_wan && is_far(node);
  link.decoder->allow_compressed();
  if (steward_ != nullptr) steward_->link_up(now, node, traits);
  return true;
}

void Lane::begin_stream(Now now, NodeIndex node, OwnLink& link) {
  if (!is_far(node)) return;
  link.window.emplace(now, options_.stream.window_bytes_max);
  pace(now, node, link, 0, false);
}

std::string Lane::handle_hello(LinkId id, AcceptedLink& link, const PeerMessage& message) {
  Hello hello;
  if (message.kind != MessageKind::kHello || !read_body(message.body, &hello)) return "no hello";
  NodeIndex node = kNoNode;
  PlaceClaim claim;
  std::string why = check_hello(hello, link.from, &node, &claim);
  // The hello is handled again when that document is installed.
  if (why == kHasLaterEpoch && (again_ || offer_document(hello.extensions))) {
    not_yet_ = no_time_ = true;
    return "";
  }
  ProcessId process{hello.incarnation, claim.draw};
  if (why.empty() && hello.lane >= hello.lanes) why = "a lane that it does not have";
  if (why.empty() && view_->is_superseded) why = kIsSuperseded;
  if (why.empty()) {
    auto known = inbound_.find({node, hello.lane});
    if (known != inbound_.end() && process < known->second.process) why = kHasSuccessor;
  }
  if (!why.empty()) {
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
    write_message(MessageKind::kRefusal, message.id, refusal, &outbox_.to_links[id]);
    return is_of_epochs ? "it has another epoch" : "refused: " + why;
  }
  Inbound& inbound = inbound_[{node, hello.lane}];
  if (inbound.link != 0) close(inbound.link, "replaced by a newer link");
  if (inbound.process != process) inbound = {process, {}, 0};
  inbound.link = id;
  inbound.stream.link_up();
  link.node = node;
  link.process = process;
  link.lane = hello.lane;
  link.decoder->allow_compressed();
  make_extensions();
  Hello welcome = own_hello(hello.lane, inbound.stream.next());
  write_message(MessageKind::kWelcome, message.id, welcome, &outbox_.to_links[id]);
  // It is up, so the long pause is pointless.
  auto own = own_links_.find(node);
  if (own != own_links_.end() && own->second.state == LinkState::kIdle) wake_at(own->second, 0);
  outbox_.notes.push_back(PeerSeen{
      node, hello.incarnation, hello.lanes, std::move(claim), {}, traits_of(hello), hello.lane});
  if (steward_ != nullptr) steward_->greeted(node);
  return "";
}

}  // namespace dyno
