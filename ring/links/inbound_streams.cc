// SPDX-License-Identifier: Apache-2.0
#include "ring/links/inbound_streams.h"

#include <algorithm>
#include <array>
#include <vector>

#include "protocol/check.h"
#include "ring/core/planted_fault.h"
#include "ring/links/read_ahead.h"
#include "ring/replication/gateways.h"

namespace dyno {
namespace {

// How many frames the store is told of before they are applied.
constexpr size_t kExpected = 16;

// See MarkSeen. A key that cannot be pulled must not keep all others without a primary.
Stamp applied_until(Stamp watermark, Stamp oldest_lacking) {
  constexpr Stamp kPatience = Stamp{1000} << kStampMsShift;
  const bool waits = oldest_lacking <= watermark && watermark - oldest_lacking < kPatience;
  return waits ? oldest_lacking - 1 : watermark;
}

}  // namespace

bool InboundStreams::has_successor(const StreamSource& source) const {
  const auto found = inbound_.find({source.node, source.lane});
  return found != inbound_.end() && source.process < found->second.process;
}

LinkId InboundStreams::link_of(const StreamSource& source) const {
  const auto found = inbound_.find({source.node, source.lane});
  return found == inbound_.end() ? 0 : found->second.link;
}

uint64_t InboundStreams::link_up(const StreamSource& source, LinkId link) {
  DYNO_CHECK(link_of(source) == 0 && !has_successor(source));
  Inbound& inbound = inbound_[{source.node, source.lane}];
  if (inbound.process != source.process) inbound = {source.process, {}, 0};
  inbound.link = link;
  inbound.stream.link_up();
  return inbound.stream.next();
}

void InboundStreams::link_down(const StreamSource& source, LinkId link) {
  const auto found = inbound_.find({source.node, source.lane});
  if (found != inbound_.end() && found->second.link == link) found->second.link = 0;
}

Handling InboundStreams::handle_batch(Now now, const StreamSource& from, std::string_view body) {
  Batch batch;
  if (!read_body(body, &batch)) return Handling::end("a broken batch");
  return {apply_batch(now, from.node, from.lane, batch)};
}

// Tells the store of the next few frames. Returns for how many it prepared, at least 1.
size_t InboundStreams::expect(std::span<const StreamReceiver::NumberedFrame> frames) {
  std::array<std::string_view, kExpected> bytes;
  size_t count = std::min(frames.size(), bytes.size());
  for (size_t i = 0; i < count; ++i) bytes[i] = frames[i].frame.bytes;
  return std::max<size_t>(store_.expect(std::span(bytes).first(count)), 1);
}

// Requests the values of each frame only once.
void InboundStreams::ask_ahead(Inbound& inbound,
                               std::span<const StreamReceiver::NumberedFrame> frames) {
  for (const auto& [number, frame] : frames.first(std::min(frames.size(), ReadAhead::kFrames))) {
    if (number > inbound.asked_ahead) store_.ask_ahead(frame.bytes);
    inbound.asked_ahead = std::max(inbound.asked_ahead, number);
  }
}

// The stream's link is up.
Delivery InboundStreams::apply_batch(Now now, NodeIndex origin, uint16_t lane, const Batch& batch) {
  Inbound& inbound = inbound_.at({origin, lane});
  StreamReceiver& stream = inbound.stream;
  std::vector<StreamReceiver::NumberedFrame> fresh = stream.receive(batch);
  if (!fresh.empty()) store_.note_written_at(fresh.front().frame.stamp);
  size_t expected = 0;
  for (size_t i = 0; i < fresh.size(); ++i) {
    if (i == expected) expected += expect(std::span(fresh).subspan(i));
    const auto& [number, frame] = fresh[i];
    MergeStore::Applied applied = store_.apply(frame.bytes, topology_.node(origin).rack_number);
    for (auto& [db, name] : applied.to_pull) {
      Token token = token_of(name, identity_.hash);
      coordinator_.pull_unmerged(now, origin, {db, std::move(name), token}, frame.stamp);
    }
    // The store tells this only once, even if the rest of the frame has to wait.
    if (!applied.to_pull.empty()) inbound.unmerged = number;
    if (applied.refusal == MergeStore::Refusal::kNotYet && !is_planted(PlantedFault::kSkipsAway)) {
      ask_ahead(inbound, std::span(fresh).subspan(i + 1));
      return Delivery::kAwaitsDisk;
    }
    if (applied.refusal == MergeStore::Refusal::kNoTime) return Delivery::kAwaitsTurn;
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
  return Delivery::kDone;
}

void InboundStreams::refuse(NodeIndex origin, StreamReceiver& stream, uint64_t number,
                            MergeStore::Refusal refusal) {
  std::string_view reason = refusal == MergeStore::Refusal::kTooEarly
                                ? "a stamp of the far future"
                                : "a frame that nobody may have written";
  if (!stream.refuse(number, reason)) return;
  ++refused_frames_;
  outbox_.refusals.push_back({origin, identity_.self, std::string(reason)});
}

Handling InboundStreams::handle_relay(Now now, LinkId link, const StreamSource& from,
                                      std::string_view body, bool is_repeated,
                                      const std::function<bool(NodeIndex)>& is_linked) {
  Relay relay;
  if (!read_body(body, &relay) || relay.targets.size() > Gateways::kTargetsMax) {
    return Handling::end("a broken relay");
  }
  Delivery delivery = Delivery::kDone;
  for (size_t i = 0; i < relay.targets.size(); ++i) {
    const RelayTarget& target = relay.targets[i];
    bool is_near = target.node < topology_.nodes().size() && target.node != from.node &&
                   topology_.same_dc(target.node, identity_.self);
    if (!is_near) return Handling::end("a relay to a node that is not of this data center");
    Batch batch = relayed_batch(relay, i);
    if (batch.frames.empty() && !batch.has_mark) continue;
    if (target.node == identity_.self) {
      delivery = std::max(delivery, apply_batch(now, from.node, from.lane, batch));
    } else if (is_repeated) {
      continue;
    } else if (is_linked(target.node)) {
      Relayed relayed{from.node, from.process.incarnation, from.lane, std::move(batch)};
      write_message(MessageKind::kRelayed, 0, relayed, &outbox_.to_nodes[target.node]);
    } else {
      Unrelayed unrelayed{target.node};
      write_message(MessageKind::kUnrelayed, 0, unrelayed, &outbox_.to_links[link]);
    }
  }
  return {delivery};
}

// Drops the batch if its stream has no link: the sender notices that nothing is acknowledged.
Handling InboundStreams::handle_relayed(Now now, const StreamSource& from, std::string_view body) {
  Relayed relayed;
  if (!read_body(body, &relayed) || relayed.origin == from.node)
    return Handling::end("a broken relayed");
  auto found = inbound_.find({relayed.origin, relayed.lane});
  if (found == inbound_.end() || found->second.link == 0) return {};
  // The frames of a former process have numbers that its successor gives to others.
  const bool is_former = found->second.process.incarnation != relayed.incarnation;
  if (is_former && !is_planted(PlantedFault::kAnyIncarnation)) return {};
  return {apply_batch(now, relayed.origin, relayed.lane, relayed.batch)};
}

Handling InboundStreams::handle_reset(const StreamSource& from, std::string_view body) {
  Reset reset;
  StreamReceiver& stream = inbound_.at({from.node, from.lane}).stream;
  if (!read_body(body, &reset) || !stream.reset(reset))
    return Handling::end("a reset that makes no sense");
  tell_dirty(from.node, from.lane);
  return {};
}

void InboundStreams::tell_dirty(NodeIndex origin, uint16_t lane) {
  const Inbound& inbound = inbound_.at({origin, lane});
  const StreamReceiver& stream = inbound.stream;
  outbox_.notes.push_back(SlotsDirty{origin, inbound.process.incarnation, lane, stream.epoch(),
                                     stream.dirty(), stream.awaits_hints()});
}

void InboundStreams::handle_clean(const SlotsClean& clean) {
  auto found = inbound_.find({clean.node, clean.lane});
  if (found == inbound_.end() || found->second.process.incarnation != clean.incarnation ||
      !found->second.stream.cleaned(clean.epoch) || found->second.link == 0) {
    return;
  }
  Clean body{clean.epoch};
  write_message(MessageKind::kClean, 0, body, &outbox_.to_links[found->second.link]);
}

void InboundStreams::follow() {
  std::erase_if(inbound_, [this](const auto& each) { return topology_.is_gone(each.first.first); });
  // The steward may have been told when it did not share those slots yet.
  for (const auto& [stream, inbound] : inbound_) {
    if (!inbound.stream.dirty().empty()) tell_dirty(stream.first, stream.second);
  }
}

void InboundStreams::acknowledge() {
  for (auto& [key, inbound] : inbound_) {
    if (inbound.link == 0) continue;
    inbound.stream.set_lacking({coordinator_.lacking().oldest(key.first)});
    while (auto ack = inbound.stream.take_ack(log_)) {
      write_message(MessageKind::kAck, 0, *ack, &outbox_.to_links[inbound.link]);
    }
    if (auto refusal = inbound.stream.take_refusal()) {
      write_message(MessageKind::kRefused, 0, *refusal, &outbox_.to_links[inbound.link]);
    }
  }
}

std::string InboundStreams::describe() const {
  std::string text;
  for (const auto& [key, inbound] : inbound_) {
    text += "from " + std::to_string(key.first) + " lane " + std::to_string(key.second) + " " +
            inbound.stream.describe() + "\n";
  }
  return text;
}

}  // namespace dyno
