// SPDX-License-Identifier: Apache-2.0
#include "ring/lane.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <variant>

#include "protocol/change_messages.h"
#include "protocol/check.h"
#include "ring/steward.h"

namespace dyno {

Lane::Lane(const Topology& topology, const Identity& identity, uint16_t number,
           const LaneOptions& options, Store store, SharedLogs& logs, Steward* steward)
    : topology_(topology),
      view_(std::make_shared<const View>(
          View{.nodes = std::vector<View::NodeView>(topology.nodes().size())})),
      identity_(identity),
      options_(options),
      number_(number),
      merges_(store.merges),
      epochs_(store.epochs),
      logs_(logs),
      steward_(steward),
      streams_(topology_, identity.self, options.stream, options.hint_disk),
      coordinator_(topology_, identity.self, number, options.coordinator, store.keys, store.clock,
                   logs, streams_, options.log_disk, outbox_),
      gateways_(topology_, identity.self, number, identity.lanes, options.stream, streams_),
      handshake_(context_, store.clock),
      own_(context_, handshake_, *this),
      outbound_(context_, streams_, logs, store.clock, store.entries, store.traits),
      inbound_(context_, store.merges, coordinator_),
      accepted_(context_, handshake_, inbound_, coordinator_),
      wan_(context_, streams_, gateways_),
      news_(context_, own_, store.keys),
      read_ahead_(identity.self, store.merges,
                  steward == nullptr ? nullptr : &steward->pull_responder()) {
  DYNO_CHECK((steward != nullptr) == (number == 0) && identity.incarnation > 0);
}

void Lane::dial_failed(Now now, NodeIndex node) {
  if (steward_ != nullptr && own_.is_at_last_address(node)) steward_->dial_failed(node);
  own_.closed(now, node);
}

void Lane::link_lost(Now now, NodeIndex node) {
  gateways_.link_down(node);
  outbound_.link_down(node);
  if (steward_ != nullptr) steward_->link_down(now, node);
  coordinator_.link_down(now, node);
}

void Lane::peer_mute(Now now, NodeIndex node) {
  if (steward_ != nullptr) steward_->note_mute(now, node);
}

bool Lane::is_hurried() const {
  return steward_ != nullptr && steward_->awaits_readers();
}

size_t Lane::received(Now now, NodeIndex node, std::string_view bytes) {
  using State = OwnLinks::State;
  const OwnLinks::Reading link = own_.reading(node);
  const bool has_grown = link.reader.has_grown(bytes);
  if (steward_ != nullptr && has_grown) steward_->note_traffic(now, node);
  const auto handle = [&](const PeerMessage& message, LinkReader::Attempt) {
    const Handled handled = link.state == State::kUp ? handle_answer(now, node, message)
                                                     : handle_welcome(now, node, message);
    if (handled == Handled::kBroken)
      own_.hang_up(now, node, "an unexpected " + std::string(kind_name(message.kind)));
    if (link.state == State::kIdle) return Delivery::kEndsLink;
    return handled == Handled::kNotYet ? Delivery::kAwaitsDisk : Delivery::kDone;
  };
  LinkReader::Result read{.stop = LinkReader::Stop::kEnded, .taken = bytes.size()};
  if (link.state == State::kGreeting || link.state == State::kUp) {
    read = link.reader.read(
        now, bytes, [](const PeerMessage&) {}, handle);
  }
  held_messages_ += read.newly_held;
  if (read.stop == LinkReader::Stop::kBroken) own_.hang_up(now, node, link.reader.error());
  if (read.stop == LinkReader::Stop::kNeedsBytes && read.awaits_disk)
    read_ahead_.look_at(link.reader.held());
  link.reader.note_left(bytes.size() - read.taken);
  if (steward_ != nullptr && has_grown && link.state == State::kUp && link.reader.is_amid_large()) {
    steward_->note_busy(now, node);
  }
  return read.taken;
}

Handled Lane::handle_welcome(Now now, NodeIndex node, const PeerMessage& message) {
  if (message.kind == MessageKind::kRefusal) {
    handle_refusal(now, node, message.body);
    return Handled::kDone;
  }
  Hello hello;
  if (message.kind != MessageKind::kWelcome || !read_body(message.body, &hello))
    return Handled::kBroken;
  Handshake::Sender sender = handshake_.check(hello, address_of(node).host);
  std::string& why = sender.refusal;
  if (sender.node != kNoNode && sender.node != node) why = "another node than the one dialed";
  // It has the data, so this node must not begin to serve without it.
  if (why == Handshake::kIsTooOld && steward_ != nullptr)
    steward_->turned_away(now, /*has_data=*/true);
  if (why.empty() && !outbound_.link_up(now, node, hello.next, sender.traits.takes_hints)) {
    why = "a stream position that was never reached";
  }
  if (!why.empty()) {
    own_.hang_up(now, node, std::move(why));
    return Handled::kDone;
  }
  own_.welcomed(node, sender.process, hello.lanes);
  outbox_.notes.push_back(PeerSeen{node, hello.incarnation, hello.lanes, std::move(sender.claim),
                                   address_of(node), sender.traits});
  coordinator_.link_up(now, node, hello.incarnation);
  gateways_.link_up(node, hello.lanes);
  if (steward_ != nullptr) steward_->link_up(now, node, sender.traits);
  return Handled::kDone;
}

void Lane::handle_refusal(Now now, NodeIndex node, std::string_view body) {
  Refusal refusal;
  HasData there;
  bool good = read_body(body, &refusal) && read_extension(refusal.extensions, kHasDataTag, &there);
  const bool is_ahead = good && refusal.reason == Handshake::kHasLaterEpoch;
  if (is_ahead || (good && refusal.reason == Handshake::kHasEarlierEpoch &&
                   handshake_.offer_document(refusal.extensions))) {
    return own_.await_epoch(now, node, /*is_behind=*/is_ahead);
  }
  if (steward_ != nullptr && refusal.reason != Handshake::kIsSuperseded) {
    steward_->turned_away(now, there.has_data);
    steward_->set_contradicts(
        node, there.has_data && refusal.reason.starts_with(Handshake::kOtherTopology));
  }
  if (good && refusal.reason == Handshake::kHasSuccessor)
    outbox_.notes.push_back(Superseded{node, true});
  if (good && refusal.reason.starts_with(Handshake::kIsTaken)) {
    outbox_.notes.push_back(Superseded{node, false});
    own_.keep_address(node);
  }
  own_.hang_up(now, node, good ? "refused: " + std::string(refusal.reason) : "refused");
}

Handled Lane::handle_answer(Now now, NodeIndex node, const PeerMessage& message) {
  if (steward_ != nullptr && Steward::is_answer(message.kind)) {
    return steward_->handle_answer(now, node, message);
  }
  switch (message.kind) {
    case MessageKind::kAck:
    case MessageKind::kRefused: {
      const StreamSender::Acknowledged acks = message.kind == MessageKind::kAck
                                                  ? outbound_.handle_ack(now, node, message.body)
                                                  : outbound_.handle_refused(node, message.body);
      if (!acks.valid) return Handled::kBroken;
      coordinator_.handle_acknowledged(now, node, acks);
      return Handled::kDone;
    }
    case MessageKind::kClean:
      return outbound_.handle_clean(node, message);
    case MessageKind::kReply: {
      ForwardReply reply;
      if (!read_body(message.body, &reply)) return Handled::kBroken;
      if (reply.outcome > static_cast<uint8_t>(Outcome::kElsewhere)) return Handled::kBroken;
      coordinator_.handle_reply(now, node, message.id, reply);
      return Handled::kDone;
    }
    case MessageKind::kRunning:
      coordinator_.handle_running(now, node, message.id);
      return Handled::kDone;
    case MessageKind::kBusy:
      if (steward_ != nullptr) steward_->note_busy(now, node);
      return Handled::kDone;
    case MessageKind::kCompareAnswer: {
      CompareAnswer answer;
      if (!read_body(message.body, &answer)) return Handled::kBroken;
      return coordinator_.handle_compare_answer(now, node, message.id, answer);
    }
    case MessageKind::kUnrelayed:
      return with_body<Unrelayed>(message, [&](const Unrelayed& unrelayed) {
        gateways_.refused(now, node, unrelayed.node);
      });
    case MessageKind::kHeld:
      return with_body<Held>(message, [&](const Held& held) {
        coordinator_.handle_held(now, node, message.id, held);
      });
    default:
      return (message.flags & kSkip) != 0 ? Handled::kDone : Handled::kBroken;
  }
}

size_t Lane::accepted(Now now, LinkId id, std::string_view bytes) {
  AcceptedLinks::Link* link = accepted_.find(id);
  if (link == nullptr) return bytes.size();
  const StreamSource& from = link->peer;
  const auto count = [&](const PeerMessage& message) {
    if (message.kind != MessageKind::kForward || from.node == kNoNode) return;
    if (topology_.node(from.node).rack_number != topology_.node(identity_.self).rack_number)
      ++forwards_;
  };
  std::string reason;
  const auto handle = [&](const PeerMessage& message, LinkReader::Attempt attempt) {
    link->is_welcomed = from.node != kNoNode;
    Handling handling = link->is_welcomed ? handle_request(now, id, from, message, attempt)
                                          : handle_first(id, *link, message, attempt.is_repeated);
    if (handling.delivery == Delivery::kEndsLink) reason = std::move(handling.reason);
    return handling.delivery;
  };
  const LinkReader::Result read = link->reader.read(now, bytes, count, handle);
  held_messages_ += read.newly_held;
  if (read.stop == LinkReader::Stop::kBroken || read.stop == LinkReader::Stop::kEnded) {
    accepted_.close(id, read.stop == LinkReader::Stop::kBroken ? link->reader.error() : reason);
    return read.taken;
  }
  if (read.awaits_disk) read_ahead_.look_at(link->reader.held());
  const bool has_grown = link->reader.has_grown(bytes);
  link->reader.note_left(bytes.size() - read.taken);
  if (steward_ != nullptr && has_grown && from.node != kNoNode && link->reader.is_amid_large()) {
    steward_->note_busy(now, from.node);
    // Its heartbeats are behind that message, so it would take this node for unreachable.
    if (now.mono_us >= link->tells_busy_us) {
      link->tells_busy_us = now.mono_us + FailureDetector::kHeartbeatUs;
      write_message_bytes(MessageKind::kBusy, kSkip, 0, {}, &outbox_.to_links[id]);
    }
  }
  return read.taken;
}

Handling Lane::handle_first(LinkId id, const AcceptedLinks::Link& link, const PeerMessage& message,
                            bool is_repeated) {
  if (message.kind == MessageKind::kJoin) return handle_join(id, link.host, message);
  Handling handling = accepted_.greet(id, message, is_repeated);
  if (handling.delivery != Delivery::kDone) return handling;
  own_.note_alive(link.peer.node);
  if (steward_ != nullptr) steward_->greeted(link.peer.node);
  return handling;
}

Handling Lane::handle_join(LinkId id, const std::string& host, const PeerMessage& message) {
  Join join;
  if (steward_ == nullptr || !read_body(message.body, &join) || join.magic != kPeerMagic) {
    return Handling::end("a broken join");
  }
  if (join.applicant.host.empty()) join.applicant.host = host;
  if (join.applicant.name.empty()) {
    join.applicant.name = PeerAddress{join.applicant.host, join.applicant.port}.text();
  }
  const bool is_other = !join.cluster.empty() && join.cluster != identity_.cluster;
  JoinAnswer answer = is_other ? JoinAnswer{JoinAnswer::Result::kRefused,
                                            "cluster '" + std::string(join.cluster) +
                                                "': expected '" + identity_.cluster + "'"}
                               : steward_->answer_join(join);
  write_message(MessageKind::kJoinAnswer, message.id, answer, &outbox_.to_links[id]);
  return Handling::end("a node that joins has its answer");
}

Handling Lane::handle_request(Now now, LinkId id, const StreamSource& from,
                              const PeerMessage& message, LinkReader::Attempt attempt) {
  const auto handling = [&](Handled handled) -> Handling {
    if (handled == Handled::kBroken)
      return Handling::end("a broken " + std::string(kind_name(message.kind)));
    return {handled == Handled::kNotYet ? Delivery::kAwaitsDisk : Delivery::kDone};
  };
  if (steward_ != nullptr && Steward::is_question(message.kind)) {
    // Clients get their turn, and the other node merges the first answers meanwhile.
    const bool takes_long =
        message.kind == MessageKind::kList || message.kind == MessageKind::kPull;
    if (takes_long && !merges_.has_time()) return {Delivery::kAwaitsTurn};
    return handling(steward_->handle_question(now, id, from.node, message));
  }
  switch (message.kind) {
    case MessageKind::kBatch:
      return inbound_.handle_batch(now, from, message.body);
    case MessageKind::kRelay:
      return inbound_.handle_relay(now, id, from, message.body, attempt.is_repeated,
                                   [this](NodeIndex node) { return is_linked(node); });
    case MessageKind::kRelayed:
      return inbound_.handle_relayed(now, from, message.body);
    case MessageKind::kReset:
      return inbound_.handle_reset(from, message.body);
    case MessageKind::kEpoch:
      return handle_epoch(from.node, message.body, attempt.is_repeated);
    case MessageKind::kForward: {
      Forward forward;
      if (!read_body(message.body, &forward) || !is_level(forward.level))
        return handling(Handled::kBroken);
      coordinator_.handle_forward(now, id, message.id, forward);
      return {};
    }
    case MessageKind::kBusy:
      if (steward_ != nullptr) steward_->note_busy(now, from.node);
      return {};
    case MessageKind::kWithdraw:
      coordinator_.handle_withdraw(id, message.id);
      return {};
    case MessageKind::kCompare: {
      Compare compare;
      if (!read_body(message.body, &compare)) return handling(Handled::kBroken);
      return handling(
          coordinator_.handle_compare(id, from.node, message.id, compare, attempt.waited_us));
    }
    case MessageKind::kHold:
      return handling(with_body<Hold>(message, [&](const Hold& hold) {
        coordinator_.handle_hold(now, id, from.node, message.id, hold);
      }));
    default:
      if (const std::optional<Handled> handled = news_.handle(from.node, message))
        return handling(*handled);
      if ((message.flags & kSkip) != 0) return {};
      return Handling::end("an unexpected " + std::string(kind_name(message.kind)));
  }
}

Handling Lane::handle_epoch(NodeIndex from, std::string_view body, bool is_repeated) {
  EpochNumber announced;
  if (!read_body(body, &announced)) return Handling::end("a broken epoch");
  if (announced.epoch <= topology_.epoch()) return {};
  if (!is_repeated) outbox_.notes.emplace_back(EpochSeen{from});
  return {Delivery::kAwaitsTurn};
}

bool Lane::is_held(NodeIndex node) const {
  auto found = own_.all().find(node);
  return found != own_.all().end() && !found->second.reader.held().empty();
}

bool Lane::is_held_accepted(LinkId link) const {
  auto found = accepted_.all().find(link);
  return found != accepted_.all().end() && !found->second.reader.held().empty();
}

size_t Lane::held_bytes() const {
  size_t bytes = 0;
  for (const auto& [node, link] : own_.all()) bytes += link.reader.held().bytes();
  for (const auto& [id, link] : accepted_.all()) bytes += link.reader.held().bytes();
  return bytes;
}

void Lane::publish(std::vector<Frame> frames) {
  for (Frame& frame : frames) {
    if (frame.is_in_log) continue;
    streams_.publish(std::make_shared<const Frame>(std::move(frame)), nullptr);
  }
}

void Lane::handle_note(Now now, const Note& note) {
  if (const auto* changed = std::get_if<ViewChanged>(&note)) set_view(now, changed->view);
  if (const auto* clean = std::get_if<SlotsClean>(&note)) inbound_.handle_clean(*clean);
}

void Lane::set_view(Now now, SharedView view) {
  const SharedView before = std::exchange(view_, std::move(view));
  if (view_->epoch && view_->epoch->epoch() != topology_.epoch()) install(now, view_->epoch);
  own_.follow_addresses(now, *before);
  coordinator_.set_view(now, view_);
  gateways_.set_view(view_);
  outbound_.follow_states(now, *before);
  accepted_.follow_states();
  own_.follow_states(now);
}

// `view_` is that of the new epoch.
void Lane::install(Now now, const SharedTopology& topology) {
  topology_ = *topology;
  epochs_.follow(topology);
  wan_.follow();
  const std::vector<NodeIndex> added = streams_.follow();
  gateways_.follow(topology_);
  coordinator_.follow();
  coordinator_.set_view(now, view_);
  own_.follow_epoch(now);
  for (const auto& [node, link] : own_.all()) {
    if (link.state == OwnLinks::State::kUp) gateways_.link_up(node, link.lanes);
  }
  for (const NodeIndex node : added) {
    if (own_.is_up(node)) outbound_.begin(now, node);
  }
  accepted_.follow_epoch();
  inbound_.follow();
}

void Lane::handle_timeout(Now now) {
  if (own_.is_demand_due(now)) own_.look_at_demand(now, coordinator_.awaited_nodes());
  own_.handle_timeout(now);
  outbound_.handle_timeout(now);
  wan_.handle_timeout(now);
  coordinator_.handle_timeout(now);
  gateways_.handle_timeout(now);
  if (steward_ != nullptr) steward_->handle_timeout(now);
}

int64_t Lane::next_timeout() const {
  return std::min({coordinator_.next_timeout(), own_.next_timeout(), outbound_.next_timeout(),
                   wan_.next_timeout(), steward_ != nullptr ? steward_->next_timeout() : kNever});
}

Outbox& Lane::drain(Now now) {
  if (steward_ == nullptr) {
    if (logs_.take_wake()) outbox_.notes.emplace_back(EntriesWritten{});
  } else {
    for (const Consensus::Committed& each : steward_->advance(now)) outbound_.ship(each);
  }
  coordinator_.end_turn(now);
  fill_streams();
  inbound_.acknowledge();
  if (steward_ != nullptr) take_from(steward_->outbox());
  own_.end_turn();
  accepted_.end_turn();
  if (topology_.dcs().size() > 1) send_far();
  return outbox_;
}

// Appends what the streams have to send.
void Lane::fill_streams() {
  for (auto& [node, sender] : streams_.all()) sender.load();
  if (topology_.dcs().size() > 1) wan_.fill();
  for (auto& [node, sender] : streams_.all()) {
    if (topology_.same_dc(node, identity_.self) && sender.has_work())
      sender.fill(&outbox_.to_nodes[node]);
  }
}

void Lane::send_far() {
  for (auto& [node, bytes] : outbox_.to_nodes) wan_.pack(node, own_.is_up(node), &bytes);
  for (auto& [id, bytes] : outbox_.to_links) {
    const AcceptedLinks::Link* link = accepted_.find(id);
    if (link != nullptr && link->peer.node != kNoNode)
      wan_.pack(link->peer.node, link->is_welcomed, &bytes);
  }
  wan_.settle([this](NodeIndex node) { return is_linked(node); });
}

void Lane::take_from(Outbox& other) {
  auto take = [this](auto& from, auto* to) {
    for (auto& [where, bytes] : from) {
      if (bytes.empty()) continue;
      std::string& out = (*to)[where];
      out.empty() && bytes.size() > out.capacity() ? out.swap(bytes) : void(out += bytes);
      outbox_.is_urgent = true;
    }
    // The steward says little: most turns would only look through its empty buffers.
    from.clear();
  };
  take(other.to_nodes, &outbox_.to_nodes);
  take(other.to_links, &outbox_.to_links);
  std::move(other.notes.begin(), other.notes.end(), std::back_inserter(outbox_.notes));
  other.clear();
}

size_t Lane::hint_bytes() {
  size_t bytes = 0;
  for (auto& [node, sender] : streams_.all()) bytes += sender.log_bytes() + sender.disk_bytes();
  return bytes;
}

std::string Lane::describe() {
  std::string text;
  for (auto& [node, sender] : streams_.all()) {
    text += "to " + std::to_string(node) + " " + sender.describe() + "\n";
  }
  return text + inbound_.describe() + coordinator_.describe();
}

}  // namespace dyno
