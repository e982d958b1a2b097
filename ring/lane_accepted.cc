// SPDX-License-Identifier: Apache-2.0
//
// The part of a lane for links that other nodes have opened: their messages, the streams that they
// bring, and what is passed on for others. See lane.h.
#include <algorithm>
#include <array>
#include <span>
#include <utility>

#include "ring/core/planted_fault.h"
#include "ring/lane.h"
#include "ring/steward.h"

namespace dyno {
namespace {

// How many frames the store is told of before they are applied.
constexpr size_t kExpected = 16;
// How many frames behind one that waits for the disk have their values requested, too.
constexpr size_t kAskedAhead = 256;
constexpr size_t kAnswersAhead = 32;  // The same for answers to pulls, which have several.

// What a relay has for its target with that index.
Batch batch_of(const Relay& relay, size_t index) {
  const RelayTarget& target = relay.targets[index];
  Batch batch{target.first, {}, target.has_mark, target.watermark, target.published};
  for (const RelayFrame& frame : relay.frames) {
    if ((frame.targets >> index & 1) != 0) batch.frames.push_back({frame.stamp, frame.bytes});
  }
  return batch;
}

// The frames that a message brings for this node; none if it is broken.
std::vector<StreamFrame> frames_of(const PeerMessage& message, NodeIndex self) {
  if (Batch batch; message.kind == MessageKind::kBatch && read_body(message.body, &batch)) {
    return std::move(batch.frames);
  }
  if (Relayed passed; message.kind == MessageKind::kRelayed && read_body(message.body, &passed)) {
    return std::move(passed.batch.frames);
  }
  if (Relay relay; message.kind == MessageKind::kRelay && read_body(message.body, &relay)) {
    for (size_t i = 0; i < std::min(relay.targets.size(), Gateways::kTargetsMax); ++i) {
      if (relay.targets[i].node == self) return batch_of(relay, i).frames;
    }
  }
  return {};
}

// See MarkSeen. A key that cannot be pulled must not keep all others without a primary.
Stamp applied_until(Stamp watermark, Stamp oldest_lacking) {
  constexpr Stamp kPatience = Stamp{1000} << kStampMsShift;
  const bool waits = oldest_lacking <= watermark && watermark - oldest_lacking < kPatience;
  return waits ? oldest_lacking - 1 : watermark;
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

void Lane::accepted_from(LinkId id, std::string host) {
  accepted_[id].from = std::move(host);
}

size_t Lane::accepted(Now now, LinkId id, std::string_view bytes) {
  auto found = accepted_.find(id);
  if (found == accepted_.end()) return bytes.size();
  AcceptedLink& link = found->second;
  if (!link.decoder) link.decoder = std::make_unique<PeerDecoder>();
  std::string_view rest = bytes;
  PeerMessage message;
  bool waits = false;        // The first held message still has to wait,
  bool awaits_disk = false;  // and not just for its next turn.
  while (true) {
    bool is_held = !link.held.empty() && !waits;
    again_ = false;
    if (is_held) {
      message = link.held.try_first(&again_);
    } else {
      if (link.held.is_full()) break;
      PeerDecoder::Result result = link.decoder->next(&rest, &message);
      if (result == PeerDecoder::Result::kNeedMore) break;
      if (result == PeerDecoder::Result::kBroken) {
        close(id, link.decoder->error());
        return bytes.size();
      }
      if (message.kind == MessageKind::kForward && is_of_other_rack(link)) ++forwards_;
      if (waits && !link.held.is_passed_by(message.kind)) {
        link.held.push(now, message, /*tried=*/false);
        continue;
      }
    }
    not_yet_ = no_time_ = false;
    const int64_t waited_us = is_held ? now.mono_us - link.held.since_us() : 0;
    std::string why = handle_accepted(now, id, link, message, waited_us);
    if (!why.empty()) {
      close(id, std::move(why));
      return bytes.size();
    }
    if (not_yet_) {
      if (!is_held) link.held.push(now, message, /*tried=*/true);
      if (!again_ && !no_time_) ++held_messages_;
      waits = true;
      awaits_disk = !no_time_;
    } else if (is_held) {
      link.held.pop();
    }
  }
  if (awaits_disk) ask_ahead(link.held);
  const bool has_grown = bytes.size() > std::exchange(link.unread_bytes, rest.size());
  if (has_grown && link.node != kNoNode) note_arriving(now, link.node, *link.decoder, rest.size());
  return bytes.size() - rest.size();
}

bool Lane::is_of_other_rack(const AcceptedLink& link) const {
  return link.node != kNoNode &&
         topology_.node(link.node).rack_number != topology_.node(identity_.self).rack_number;
}

void Lane::accepted_closed(LinkId id) {
  auto found = accepted_.find(id);
  if (found == accepted_.end()) return;
  Inbound* inbound = inbound_of(found->second);
  if (inbound != nullptr && inbound->link == id) inbound->link = 0;
  accepted_.erase(found);
  coordinator_.withdraw_all_of(id);
}

void Lane::close(LinkId id, std::string reason) {
  accepted_closed(id);
  ++closed_links_;
  outbox_.closes.push_back({id, std::move(reason)});
}

Lane::Inbound* Lane::inbound_of(const AcceptedLink& link) {
  auto found = inbound_.find({link.node, link.lane});
  return found == inbound_.end() ? nullptr : &found->second;
}

// Returns why the link must be closed; empty: it need not be.
std::string Lane::handle_accepted(Now now, LinkId id, AcceptedLink& link,
                                  const PeerMessage& message, int64_t waited_us) {
  if (link.node == kNoNode && message.kind == MessageKind::kJoin) {
    return handle_join(id, link, message);
  }
  if (link.node == kNoNode) return handle_hello(id, link, message);
  link.compresses = options_.compresses_wan && is_far(link.node);
  auto bad = [&] { return "a broken " + std::string(kind_name(message.kind)); };
  auto result = [&](Handled handled) {
    not_yet_ = handled == Handled::kNotYet;
    return handled == Handled::kBroken ? bad() : std::string();
  };
  if (steward_ != nullptr && Steward::is_question(message.kind)) {
    // Clients get their turn, and the other node merges the first answers meanwhile.
    const bool takes_long =
        message.kind == MessageKind::kList || message.kind == MessageKind::kPull;
    if (takes_long && !store_.merges.has_time()) {
      not_yet_ = no_time_ = true;
      return "";
    }
    return result(steward_->handle_question(now, id, link.node, message));
  }
  bool good = false;
  switch (message.kind) {
    case MessageKind::kBatch:
      return handle_batch(now, link, message.body);
    case MessageKind::kRelay:
      return handle_relay(now, id, link, message.body);
    case MessageKind::kRelayed:
      return handle_relayed(now, link, message.body);
    case MessageKind::kEpoch:
      return handle_epoch(link, message.body);
    case MessageKind::kReset:
      return handle_reset(link, message.body);
    case MessageKind::kForward: {
      Forward forward;
      good = read_body(message.body, &forward) && is_level(forward.level);
      if (good) coordinator_.handle_forward(now, id, message.id, forward);
      return good ? "" : bad();
    }
    case MessageKind::kBusy:
      if (steward_ != nullptr) steward_->note_busy(now, link.node);
      return "";
    case MessageKind::kWithdraw:
      coordinator_.handle_withdraw(id, message.id);
      return "";
    case MessageKind::kCompare: {
      Compare compare;
      good = read_body(message.body, &compare);
      if (!good) return bad();
      return result(coordinator_.handle_compare(id, link.node, message.id, compare, waited_us));
    }
    case MessageKind::kHold: {
      Hold hold;
      good = read_body(message.body, &hold);
      if (good) coordinator_.handle_hold(now, id, link.node, message.id, hold);
      return good ? "" : bad();
    }
    case MessageKind::kReads: {
      Reads reads;
      good = message.body.size() <= Reads::kBytesMax && read_body(message.body, &reads);
      if (good) store_.keys.note_reads(reads.keys);
      return good ? "" : bad();
    }
    case MessageKind::kCatalog:
      if (identity_.keeps_catalog) outbox_.catalog_news.emplace_back(link.node, message.body);
      return "";
    case MessageKind::kBacklog:
    case MessageKind::kReportWanted:
    case MessageKind::kReport:
    case MessageKind::kDiagnosis:
      outbox_.figures.push_back({link.node, message.kind, std::string(message.body)});
      return "";
    case MessageKind::kListeners:
    case MessageKind::kListenersKnown:
    case MessageKind::kChangesWanted:
    case MessageKind::kChanges:
    case MessageKind::kInvalidations:
    case MessageKind::kInvalidationsTaken:
      outbox_.client_news.push_back({link.node, message.kind, std::string(message.body)});
      return "";
    case MessageKind::kPublished: {
      Published published;
      if (!read_body(message.body, &published)) return bad();
      outbox_.publications.push_back(
          {published.sharded, std::string(published.channel), std::string(published.message)});
      return "";
    }
    default:
      if ((message.flags & kSkip) != 0) return "";
      return "an unexpected " + std::string(kind_name(message.kind));
  }
}

std::string Lane::handle_batch(Now now, AcceptedLink& link, std::string_view body) {
  Batch batch;
  if (!read_body(body, &batch)) return "a broken batch";
  apply_batch(now, link.node, link.lane, batch);
  return "";
}

// Tells the store of the next few frames. Returns for how many it prepared, at least 1.
size_t Lane::expect(std::span<const StreamReceiver::NumberedFrame> frames) {
  std::array<std::string_view, kExpected> bytes;
  size_t count = std::min(frames.size(), bytes.size());
  for (size_t i = 0; i < count; ++i) bytes[i] = frames[i].frame.bytes;
  return std::max<size_t>(store_.merges.expect(std::span(bytes).first(count)), 1);
}

// Requests the values of each frame only once.
void Lane::ask_ahead(Inbound& inbound, std::span<const StreamReceiver::NumberedFrame> frames) {
  for (const auto& [number, frame] : frames.first(std::min(frames.size(), kAskedAhead))) {
    if (number > inbound.asked_ahead) store_.merges.ask_ahead(frame.bytes);
    inbound.asked_ahead = std::max(inbound.asked_ahead, number);
  }
}

// Writes that come one by one have a batch each, reads an answer each, and repair a message for
// each slot. They would wait for the disk one after the other.
void Lane::ask_ahead(HeldMessages& held) {
  held.look_ahead(kAskedAhead, [this](const PeerMessage& message) -> size_t {
    if (Pull pull; message.kind == MessageKind::kPull && read_body(message.body, &pull)) {
      return steward_ == nullptr ? 0 : steward_->ask_ahead(pull);
    }
    if (PullAnswer pulled;
        message.kind == MessageKind::kPullAnswer && read_body(message.body, &pulled)) {
      store_.merges.ask_ahead(pulled.states);
      return kAskedAhead / kAnswersAhead;
    }
    if (CompareAnswer compared;
        message.kind == MessageKind::kCompareAnswer && read_body(message.body, &compared)) {
      const size_t count = std::min(compared.keys.size(), kAskedAhead);
      for (size_t i = 0; i < count; ++i) store_.merges.ask_ahead(compared.keys[i].state);
      return count;
    }
    const std::vector<StreamFrame> frames = frames_of(message, identity_.self);
    const size_t count = std::min(frames.size(), kAskedAhead);
    for (size_t i = 0; i < count; ++i) store_.merges.ask_ahead(frames[i].bytes);
    return count;
  });
}

// The stream's link is up.
void Lane::apply_batch(Now now, NodeIndex origin, uint16_t lane, const Batch& batch) {
  Inbound& inbound = inbound_.at({origin, lane});
  StreamReceiver& stream = inbound.stream;
  std::vector<StreamReceiver::NumberedFrame> fresh = stream.receive(batch);
  if (!fresh.empty()) store_.merges.note_written_at(fresh.front().frame.stamp);
  size_t expected = 0;
  for (size_t i = 0; i < fresh.size(); ++i) {
    if (i == expected) expected += expect(std::span(fresh).subspan(i));
    const auto& [number, frame] = fresh[i];
    MergeStore::Applied applied =
        store_.merges.apply(frame.bytes, topology_.node(origin).rack_number);
    for (auto& [db, name] : applied.to_pull) {
      Token token = token_of(name, identity_.hash);
      coordinator_.pull_unmerged(now, origin, {db, std::move(name), token}, frame.stamp);
    }
    // The store tells this only once, even if the rest of the frame has to wait.
    if (!applied.to_pull.empty()) inbound.unmerged = number;
    if (applied.refusal == MergeStore::Refusal::kNotYet && !is_planted(PlantedFault::kSkipsAway)) {
      ask_ahead(inbound, std::span(fresh).subspan(i + 1));
      not_yet_ = true;
      return;
    }
    if (applied.refusal == MergeStore::Refusal::kNoTime) {
      not_yet_ = no_time_ = true;
      return;
    }
    const bool is_refused = applied.refusal == MergeStore::Refusal::kBroken ||
                            applied.refusal == MergeStore::Refusal::kTooEarly;
    if (is_refused && !is_planted(PlantedFault::kRefusedCounts)) {
      refuse(origin, stream, number, applied.refusal);
      break;
    }
    const bool is_hint = stream.awaits_hints();
    stream.applied(number);
    if (is_hint && !stream.awaits_hints() && !stream.dirty().empty()) tell_dirty(origin, lane);
    if (std::exchange(inbound.unmerged, 0) == number ||
        coordinator_.lacks_any(origin, applied.keys)) {
      stream.note_unmerged(number);
    }
  }
  if (auto mark = stream.take_mark()) {
    const Stamp applied = applied_until(mark->watermark, coordinator_.lacking().oldest(origin));
    outbox_.notes.push_back(MarkSeen{origin, inbound.process.incarnation, lane, mark->watermark,
                                     mark->published, applied});
  }
}

void Lane::refuse(NodeIndex origin, StreamReceiver& stream, uint64_t number,
                  MergeStore::Refusal refusal) {
  std::string_view reason = refusal == MergeStore::Refusal::kTooEarly
                                ? "a stamp of the far future"
                                : "a frame that nobody may have written";
  if (!stream.refuse(number, reason)) return;
  ++refused_frames_;
  outbox_.refusals.push_back({origin, identity_.self, std::string(reason)});
}

// Applies this node's part and passes the others on, each once.
std::string Lane::handle_relay(Now now, LinkId id, AcceptedLink& link, std::string_view body) {
  Relay relay;
  if (!read_body(body, &relay) || relay.targets.size() > Gateways::kTargetsMax) {
    return "a broken relay";
  }
  for (size_t i = 0; i < relay.targets.size(); ++i) {
    const RelayTarget& target = relay.targets[i];
    bool is_near = target.node < topology_.nodes().size() && target.node != link.node &&
                   topology_.same_dc(target.node, identity_.self);
    if (!is_near) return "a relay to a node that is not of this data center";
    Batch batch = batch_of(relay, i);
    if (batch.frames.empty() && !batch.has_mark) continue;
    if (target.node == identity_.self) {
      apply_batch(now, link.node, link.lane, batch);
    } else if (again_) {
      continue;
    } else if (is_linked(target.node)) {
      Relayed relayed{link.node, link.process.incarnation, link.lane, std::move(batch)};
      write_message(MessageKind::kRelayed, 0, relayed, &outbox_.to_nodes[target.node]);
    } else {
      Unrelayed unrelayed{target.node};
      write_message(MessageKind::kUnrelayed, 0, unrelayed, &outbox_.to_links[id]);
    }
  }
  return "";
}

// Drops the batch if its stream has no link: the sender notices that nothing is acknowledged.
std::string Lane::handle_relayed(Now now, const AcceptedLink& link, std::string_view body) {
  Relayed relayed;
  if (!read_body(body, &relayed) || relayed.origin == link.node) return "a broken relayed";
  auto found = inbound_.find({relayed.origin, relayed.lane});
  if (found == inbound_.end() || found->second.link == 0) return "";
  // The frames of a former process have numbers that its successor gives to others.
  const bool is_former = found->second.process.incarnation != relayed.incarnation;
  if (is_former && !is_planted(PlantedFault::kAnyIncarnation)) return "";
  apply_batch(now, relayed.origin, relayed.lane, relayed.batch);
  return "";
}

std::string Lane::handle_reset(AcceptedLink& link, std::string_view body) {
  Reset reset;
  StreamReceiver& stream = inbound_of(link)->stream;
  if (!read_body(body, &reset) || !stream.reset(reset)) return "a reset that makes no sense";
  tell_dirty(link.node, link.lane);
  return "";
}

void Lane::tell_dirty(NodeIndex origin, uint16_t lane) {
  const Inbound& inbound = inbound_.at({origin, lane});
  const StreamReceiver& stream = inbound.stream;
  outbox_.notes.push_back(SlotsDirty{origin, inbound.process.incarnation, lane, stream.epoch(),
                                     stream.dirty(), stream.awaits_hints()});
}

}  // namespace dyno
