// SPDX-License-Identifier: Apache-2.0
#include "ring/lane.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "protocol/check.h"
#include "ring/steward.h"

namespace dyno {
namespace {

// Less is not worth compressing.
constexpr size_t kCompressedFrom = 200;
// How much may be queued for a node when a publication is added; streams and heartbeats come after.
constexpr size_t kBroadcastBytesMax = size_t{8} << 20;

}  // namespace

Lane::Lane(const Topology& topology, const Identity& identity, uint16_t number,
           const LaneOptions& options, Store store, SharedLogs& logs, Steward* steward)
    : topology_(topology),
      identity_(identity),
      number_(number),
      options_(options),
      store_(store),
      logs_(logs),
      steward_(steward),
      streams_(topology_, identity.self, options.stream, options.hint_disk),
      coordinator_(topology_, identity.self, number, options.coordinator, store.keys, store.clock,
                   logs, streams_, options.log_disk, outbox_),
      gateways_(topology_, identity.self, number, identity.lanes, options.stream, streams_),
      on_demand_(topology_, identity.self, number, options.mesh) {
  DYNO_CHECK((steward != nullptr) == (number == 0) && identity.incarnation > 0);
  add_links();
  auto view = std::make_shared<View>();
  view->nodes.resize(topology.nodes().size());
  view_ = std::move(view);
  make_extensions();
}

Lane::~Lane() = default;

void Lane::dialed(Now now, NodeIndex node) {
  OwnLink& link = own_links_.at(node);
  if (topology_.is_gone(node)) return hang_up(now, node, "it is no member any more");
  link.state = LinkState::kGreeting;
  wake_at(link, now.mono_us + options_.handshake_us);
  link.decoder = std::make_unique<PeerDecoder>();
  make_extensions();
  Hello hello = own_hello(number_, 0);
  std::string extensions = extensions_;
  if (std::exchange(link.is_behind, false)) {
    const std::string bytes = topology_.document().bytes();
    DocumentBytes document{bytes};
    append_extension(kDocumentTag, document, &extensions);
  }
  hello.extensions = extensions;
  hold_back(node, link);
  std::string& out = outbox_.to_nodes[node];
  out.clear();
  write_message(MessageKind::kHello, 0, hello, &out);
  if (on_demand_.is_promised(node)) link.hello_bytes = out.size();
}

void Lane::dial_failed(Now now, NodeIndex node) {
  bool was_last = is_last_address(node, own_links_.at(node));
  if (steward_ != nullptr && was_last) steward_->dial_failed(node);
  link_closed(now, node);
}

void Lane::link_closed(Now now, NodeIndex node) {
  OwnLink& link = own_links_.at(node);
  bool was_up = link.state == LinkState::kUp;
  link.state = LinkState::kIdle;
  link.silent_us = -1;
  link.has_failed = !was_up && !link.has_to_wait;
  if (steward_ != nullptr && steward_->awaits_readers()) {
    // A peer that starts just after this node must be found before the node serves alone.
    link.pause_us = std::min(link.pause_us, 4 * options_.dial_again_first_us);
  }
  if (!link.has_failed || is_last_address(node, link)) {
    wake_at(link, now.mono_us + link.pause_us);
    link.pause_us = std::min(link.pause_us * 2, options_.dial_again_last_us);
  } else {
    wake_at(link, now.mono_us + options_.dial_again_first_us);
  }
  if (topology_.is_gone(node)) wake_at(link, kNever);
  link.compresses = false;
  link.held.clear();
  if (on_demand_.is_promised(node)) {
    hold_back(node, link);
    outbox_.to_nodes[node].clear();
    link.hello_bytes = 0;
    if (!link.has_to_wait) give_up_waiting(now, node, link);
  }
  if (!was_up) return;
  gateways_.link_down(node);
  if (StreamSender* sender = streams_.to(node)) sender->link_down();
  if (steward_ != nullptr) steward_->link_down(now, node);
  coordinator_.link_down(now, node);
}

void Lane::hang_up(Now now, NodeIndex node, std::string reason) {
  outbox_.hangups.push_back({node, std::move(reason)});
  link_closed(now, node);
}

size_t Lane::received(Now now, NodeIndex node, std::string_view bytes) {
  OwnLink& link = own_links_.at(node);
  const bool has_grown = bytes.size() > link.unread_bytes;
  if (steward_ != nullptr && has_grown) steward_->note_traffic(now, node);
  const size_t taken = take_answers(now, node, link, bytes);
  link.unread_bytes = bytes.size() - taken;
  if (has_grown && link.state == LinkState::kUp) {
    note_arriving(now, node, *link.decoder, link.unread_bytes);
  }
  return taken;
}

// Heartbeats and their answers wait behind a large message.
void Lane::note_arriving(Now now, NodeIndex node, const PeerDecoder& decoder, size_t unread_bytes) {
  constexpr size_t kLargeBytes = size_t{512} << 10;
  if (steward_ != nullptr && decoder.partial_bytes() + unread_bytes > kLargeBytes) {
    steward_->note_busy(now, node);
  }
}

size_t Lane::take_answers(Now now, NodeIndex node, OwnLink& link, std::string_view bytes) {
  std::string_view rest = bytes;
  PeerMessage message;
  bool waits = false;  // The first held message still has to wait.
  while (link.state == LinkState::kGreeting || link.state == LinkState::kUp) {
    bool is_held = !link.held.empty() && !waits;
    again_ = false;
    if (is_held) {
      message = link.held.try_first(&again_);
    } else {
      if (link.held.is_full()) return bytes.size() - rest.size();
      PeerDecoder::Result result = link.decoder->next(&rest, &message);
      if (result == PeerDecoder::Result::kNeedMore) {
        ask_ahead(link.held);
        return bytes.size() - rest.size();
      }
      if (result == PeerDecoder::Result::kBroken) {
        hang_up(now, node, link.decoder->error());
        continue;
      }
      if (waits && !HeldMessages::passes(message.kind)) {
        link.held.push(now, message, /*tried=*/false);
        continue;
      }
    }
    Handled handled = handle_own(now, node, link, message);
    if (link.state == LinkState::kIdle) break;
    if (handled == Handled::kBroken) {
      hang_up(now, node, "an unexpected " + std::string(kind_name(message.kind)));
    } else if (handled == Handled::kNotYet) {
      if (!is_held) link.held.push(now, message, /*tried=*/true);
      if (!again_) ++held_messages_;
      waits = true;
    } else if (is_held) {
      link.held.pop();
    }
  }
  return bytes.size();
}

bool Lane::is_held(NodeIndex node) const {
  auto found = own_links_.find(node);
  return found != own_links_.end() && !found->second.held.empty();
}

bool Lane::is_held_accepted(LinkId link) const {
  auto found = accepted_.find(link);
  return found != accepted_.end() && !found->second.held.empty();
}

size_t Lane::held_bytes() const {
  size_t bytes = 0;
  for (const auto& [node, link] : own_links_) bytes += link.held.bytes();
  for (const auto& [id, link] : accepted_) bytes += link.held.bytes();
  return bytes;
}

Handled Lane::handle_own(Now now, NodeIndex node, OwnLink& link, const PeerMessage& message) {
  if (link.state == LinkState::kGreeting) {
    return handle_welcome(now, node, link, message) ? Handled::kDone : Handled::kBroken;
  }
  if (steward_ != nullptr && Steward::is_answer(message.kind)) {
    return steward_->handle_answer(now, node, message);
  }
  switch (message.kind) {
    case MessageKind::kAck: {
      Ack ack;
      StreamSender* sender = streams_.to(node);
      if (sender == nullptr || !read_body(message.body, &ack)) return Handled::kBroken;
      const bool was_full = sender->is_backed_up();
      StreamSender::Acknowledged acks = sender->acknowledge(ack);
      if (!acks.valid) return Handled::kBroken;
      if (link.window) pace(now, node, link, acks.window_bytes, was_full);
      coordinator_.handle_acknowledged(now, node, acks);
      return Handled::kDone;
    }
    case MessageKind::kRefused:
      return handle_refused(now, node, message);
    case MessageKind::kClean:
      if (streams_.to(node) == nullptr) return Handled::kBroken;
      return with_body<Clean>(message,
                              [&](const Clean& clean) { streams_.to(node)->clean(clean.epoch); });
    case MessageKind::kReply: {
      ForwardReply reply;
      if (!read_body(message.body, &reply)) return Handled::kBroken;
      if (reply.outcome > static_cast<uint8_t>(Outcome::kElsewhere)) return Handled::kBroken;
      coordinator_.handle_reply(now, node, message.id, reply);
      return Handled::kDone;
    }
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

void Lane::pace(Now now, NodeIndex node, OwnLink& link, size_t acked_bytes, bool was_full) {
  const int64_t round_trip_us = view_->nodes[node].round_trip_us;
  streams_.to(node)->set_window(link.window->update(now, round_trip_us, acked_bytes, was_full));
}

// Requests that wait for the frame learn that it was skipped.
Handled Lane::handle_refused(Now now, NodeIndex node, const PeerMessage& message) {
  RefusedFrame refused;
  StreamSender* sender = streams_.to(node);
  if (sender == nullptr || !read_body(message.body, &refused)) return Handled::kBroken;
  StreamSender::Acknowledged skipped = sender->refused(refused.number);
  if (!skipped.valid) return Handled::kBroken;
  ++own_refused_frames_;
  outbox_.refusals.push_back({identity_.self, node, std::string(refused.reason)});
  coordinator_.handle_acknowledged(now, node, skipped);
  return Handled::kDone;
}

void Lane::publish(std::vector<Frame> frames) {
  for (Frame& frame : frames) {
    if (frame.is_in_log) continue;
    streams_.publish(std::make_shared<const Frame>(std::move(frame)), nullptr);
  }
}

// To the holders that do not keep the group's log: other data centers, nodes that gain its ranges,
// and members of an older version.
void Lane::ship(const Consensus::Committed& committed) {
  const Group& group = *committed.group;
  const auto keeps_log = [&](NodeIndex node) {
    return group.has(node) && !steward_->view()->nodes[node].lacks_logs;
  };
  const auto lacks_it = [&](NodeIndex node) {
    return !keeps_log(node) && intersect(topology_.node(node).held, group.ranges);
  };
  if (std::ranges::none_of(topology_.node(identity_.self).sharers, lacks_it)) return;
  std::vector<NodeIndex> except;
  std::ranges::remove_copy_if(topology_.node(identity_.self).sharers, std::back_inserter(except),
                              lacks_it);
  // An inherited draft has the stamps of another rack, in whose name this node cannot write.
  if (stamp_rack(committed.entry->stamp) != topology_.node(identity_.self).rack_number) {
    const std::vector<Token> tokens = store_.entries.tokens_in(committed.entry->frames);
    for (const NodeIndex node : streams_.receivers(tokens)) {
      if (lacks_it(node)) streams_.to(node)->skip(tokens);
    }
    return;
  }
  for (Frame& frame : store_.entries.split(committed.entry->frames, committed.entry->stamp)) {
    streams_.publish(std::make_shared<const Frame>(std::move(frame)), nullptr, except);
  }
}

size_t Lane::broadcast(Published published, const std::function<size_t(NodeIndex)>& unsent) {
  std::string bytes;
  write_message(MessageKind::kPublished, 0, published, &bytes, kSkip);
  size_t left_out = 0;
  for (const auto& [node, link] : own_links_) {
    if (link.state != LinkState::kUp) continue;
    std::string& out = outbox_.to_nodes[node];
    if (out.size() + unsent(node) > kBroadcastBytesMax) {
      ++left_out;
    } else {
      out += bytes;
    }
  }
  return left_out;
}

bool Lane::offer(NodeIndex node, std::string_view messages, size_t unsent) {
  if (!is_linked(node)) return true;
  std::string& out = outbox_.to_nodes[node];
  if (out.size() + unsent > kBroadcastBytesMax) return false;
  out += messages;
  return true;
}

void Lane::tell_reads(std::span<const KeyRead> keys,
                      const std::function<size_t(NodeIndex)>& unsent) {
  constexpr uint64_t kFarEvery = 8;
  constexpr size_t kUnsentBytesMax = size_t{1} << 20;
  const Topology::Node& own = topology_.node(identity_.self);
  const bool tells_far = reads_told_++ % kFarEvery == 0;
  std::vector<Token> tokens;
  for (const KeyRead& each : keys) tokens.push_back(token_of(each.name.key, identity_.hash));
  for (NodeIndex node : own.sharers) {
    const bool is_told = tells_far || topology_.node(node).dc_index == own.dc_index;
    if (!is_told || !is_linked(node) || unsent(node) > kUnsentBytesMax) continue;
    Reads reads;
    for (size_t i = 0; i < keys.size(); ++i) {
      if (topology_.holds(node, tokens[i])) reads.keys.push_back(keys[i]);
    }
    if (reads.keys.empty()) continue;
    write_message(MessageKind::kReads, 0, reads, &outbox_.to_nodes[node], kSkip);
  }
}

void Lane::handle_note(Now now, const Note& note) {
  if (const auto* changed = std::get_if<ViewChanged>(&note)) {
    SharedView before = std::exchange(view_, changed->view);
    if (view_->epoch && view_->epoch->epoch() != topology_.epoch()) {
      install(now, view_->epoch);
    }
    follow_addresses(now, *before);
    coordinator_.set_view(now, view_);
    gateways_.set_view(view_);
    if (view_->wants_marks) next_mark_us_ = now.mono_us;
    for (auto& [node, sender] : streams_.all()) {
      const bool was_awaited = node >= before->nodes.size() || before->nodes[node].is_awaited;
      if (view_->nodes[node].is_awaited && !was_awaited) sender.begin_anew();
      // These writes would be dropped when the node returns.
      if (view_->nodes[node].is_given_up && sender.last() != sender.acked()) sender.begin_anew();
    }
    // Nothing more is accepted from a process that has a successor.
    std::vector<LinkId> outdated;
    for (const auto& [id, link] : accepted_) {
      if (link.node != kNoNode && link.process < view_->nodes[link.node].process()) {
        outdated.push_back(id);
      }
    }
    for (LinkId id : outdated) close(id, std::string(kHasSuccessor));
    for (auto& [node, link] : own_links_) {
      // Another lane has reached the node, so the long pause is pointless.
      if (link.state == LinkState::kIdle && view_->nodes[node].state != NodeState::kDown &&
          !on_demand_.is_dormant(node)) {
        wake_at(link, std::min(link.again_us, now.mono_us + options_.dial_again_first_us));
      }
      if (link.state == LinkState::kUp && link.process < view_->nodes[node].process()) {
        hang_up(now, node, std::string(kHasSuccessor));
      }
    }
  } else if (const auto* clean = std::get_if<SlotsClean>(&note)) {
    auto found = inbound_.find({clean->node, clean->lane});
    if (found == inbound_.end() || found->second.process.incarnation != clean->incarnation ||
        !found->second.stream.cleaned(clean->epoch) || found->second.link == 0) {
      return;
    }
    Clean body{clean->epoch};
    write_message(MessageKind::kClean, 0, body, &outbox_.to_links[found->second.link]);
  }
}

// The kernel keeps the connections of a process that is stopped or hangs. Where no other rack can
// answer instead, it is worth waiting for longer.
void Lane::look_at_silence(Now now, NodeIndex node, OwnLink& link) {
  constexpr int64_t kSilenceUs = 1000 * kMicrosPerMs;
  constexpr int64_t kSolePatienceUs = 10'000 * kMicrosPerMs;
  const bool is_sole = topology_.dcs()[topology_.node(node).dc_index].racks.size() == 1;
  const bool is_down = view_->nodes[node].state == NodeState::kDown;
  if (!is_down || link.silent_us < 0) link.silent_us = is_down ? now.mono_us : -1;
  if (!is_down || now.mono_us - link.silent_us < (is_sole ? kSolePatienceUs : kSilenceUs)) return;
  link.silent_us = now.mono_us;
  coordinator_.node_silent(now, node);
}

void Lane::handle_timeout(Now now) {
  if (on_demand_.is_active() && now.mono_us >= next_demand_us_) look_at_demand(now);
  next_link_us_ = kNever;
  for (auto& [node, link] : own_links_) {
    if (link.state == LinkState::kIdle && on_demand_.is_dormant(node)) continue;
    if (link.state == LinkState::kIdle && now.mono_us >= link.again_us) {
      if (view_->is_superseded) {
        wake_at(link, now.mono_us + options_.dial_again_last_us);
      } else {
        dial(node, link);
      }
    } else if (link.state == LinkState::kGreeting && now.mono_us >= link.again_us) {
      hang_up(now, node, "no welcome in time");
    } else if (link.state == LinkState::kGreeting && steward_ != nullptr) {
      const int64_t dialed_us = link.again_us - options_.handshake_us;
      if (now.mono_us - dialed_us > options_.handshake_us / 4) steward_->note_mute(now, node);
    } else if (link.state == LinkState::kUp) {
      look_at_silence(now, node, link);
      if (link.window) pace(now, node, link, 0, streams_.to(node)->is_backed_up());
    }
    if (link.state == LinkState::kIdle || link.state == LinkState::kGreeting) {
      wake_at(link, link.again_us);
    }
  }
  if (now.mono_us >= next_mark_us_) {
    next_mark_us_ = now.mono_us + options_.mark_us;
    Stamp watermark = store_.clock.watermark();
    outbox_.notes.push_back(MarkSeen{identity_.self, identity_.incarnation, number_, watermark, 0});
    for (const NodeIndex node : topology_.node(identity_.self).sharers) {
      streams_.to(node)->set_mark(logs_.limit_watermark(node, watermark), view_->published);
    }
  }
  for (WanBudget& budget : budgets_) budget.refill(now);
  coordinator_.handle_timeout(now);
  gateways_.handle_timeout(now);
  if (steward_ != nullptr) steward_->handle_timeout(now);
}

int64_t Lane::next_timeout() const {
  int64_t next = std::min({coordinator_.next_timeout(), next_mark_us_, next_link_us_});
  if (on_demand_.is_active()) next = std::min(next, next_demand_us_);
  for (const WanBudget& budget : budgets_) next = std::min(next, budget.next_us());
  return steward_ != nullptr ? std::min(next, steward_->next_timeout()) : next;
}

// Appends what the streams have to send.
void Lane::fill_streams() {
  for (auto& [node, sender] : streams_.all()) sender.load();
  if (topology_.dcs().size() > 1) fill_far();
  for (auto& [node, sender] : streams_.all()) {
    if (!is_far(node) && sender.has_work()) sender.fill(&outbox_.to_nodes[node]);
  }
}

// Streams to one data center share its room. Each turn starts with another stream, so that none
// waits forever.
void Lane::fill_far() {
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
    if (room <= 0) ++wan_counts_.waits;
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

// Compresses what goes to other data centers, and counts it.
void Lane::send_far() {
  for (auto& [node, bytes] : outbox_.to_nodes) pack(node, own_links_.at(node).compresses, &bytes);
  for (auto& [id, bytes] : outbox_.to_links) {
    auto link = accepted_.find(id);
    if (link == accepted_.end() || link->second.node == kNoNode) continue;
    pack(link->second.node, link->second.compresses, &bytes);
  }
  for (size_t dc = 0; dc < parcels_.size(); ++dc) {
    Parcel parcel = std::exchange(parcels_[dc], {});
    if (parcel.whole == 0) continue;
    wan_counts_.bytes_whole += parcel.whole;
    wan_counts_.bytes += parcel.packed;
    // Once compressed, streams cannot be told from the rest: both are charged their share.
    double share = static_cast<double>(std::min(parcel.streams, parcel.whole)) /
                   static_cast<double>(parcel.whole);
    auto streams = static_cast<size_t>(static_cast<double>(parcel.packed) * share);
    budgets_[dc].spend(streams);
    if (!is_pulling(dc)) budgets_[dc].take(parcel.packed - streams);
  }
}

// If streams paid for the pull of their dirty slots, they could overflow again before its end, and
// so cause the next one. Whoever pulls keeps to the rate by itself.
bool Lane::is_pulling(size_t dc) {
  return std::ranges::any_of(streams_.all(), [&](const auto& each) {
    const auto& [node, sender] = each;
    return topology_.node(node).dc_index == dc && !sender.dirty().empty() && is_linked(node);
  });
}

void Lane::pack(NodeIndex node, bool compresses, std::string* bytes) {
  if (bytes->empty() || !is_far(node)) return;
  Parcel& parcel = parcels_[topology_.node(node).dc_index];
  parcel.whole += bytes->size();
  if (compresses && bytes->size() >= kCompressedFrom) compress_messages(&compression_, bytes);
  parcel.packed += bytes->size();
}

Outbox& Lane::drain(Now now) {
  if (steward_ == nullptr) {
    if (logs_.take_wake()) outbox_.notes.emplace_back(EntriesWritten{});
  } else {
    for (const Consensus::Committed& each : steward_->advance(now)) ship(each);
  }
  coordinator_.end_turn(now);
  fill_streams();
  for (auto& [key, inbound] : inbound_) {
    if (inbound.link == 0) continue;
    inbound.stream.set_lacking({coordinator_.lacking().oldest(key.first)});
    while (auto ack = inbound.stream.take_ack(options_.log_disk)) {
      write_message(MessageKind::kAck, 0, *ack, &outbox_.to_links[inbound.link]);
    }
    if (auto refusal = inbound.stream.take_refusal()) {
      write_message(MessageKind::kRefused, 0, *refusal, &outbox_.to_links[inbound.link]);
    }
  }
  if (steward_ != nullptr) take_from(steward_->outbox());
  if (on_demand_.is_active()) hold_back_all();
  std::erase_if(outbox_.to_nodes, [this](const auto& entry) {
    LinkState state = own_links_.at(entry.first).state;
    return state == LinkState::kIdle || state == LinkState::kDialing;
  });
  std::erase_if(outbox_.to_links, [this](const auto& entry) {
    bool closing =
        std::any_of(outbox_.closes.begin(), outbox_.closes.end(),
                    [&](const Outbox::Close& close) { return close.link == entry.first; });
    return !closing && !accepted_.contains(entry.first);
  });
  if (topology_.dcs().size() > 1) send_far();
  return outbox_;
}

void Lane::take_from(Outbox& other) {
  auto take = [this](auto& from, auto* to) {
    for (auto& [where, bytes] : from) {
      if (bytes.empty()) continue;
      (*to)[where] += bytes;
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
  for (const auto& [key, inbound] : inbound_) {
    text += "from " + std::to_string(key.first) + " lane " + std::to_string(key.second) + " " +
            inbound.stream.describe() + "\n";
  }
  return text + coordinator_.describe();
}

}  // namespace dyno
