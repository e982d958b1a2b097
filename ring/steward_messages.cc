// SPDX-License-Identifier: Apache-2.0
//
// What other nodes ask the steward, and what they answer to its questions. See steward.h.
#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "ring/repair/prehistory.h"
#include "ring/steward.h"

namespace dyno {
namespace {

// A heartbeat or its answer, with its extensions.
struct FullHeartbeat : Heartbeat {
  Missing missing;
  Horizons horizons;
  Birth birth;
  GapList gaps;
  KnownNear known;
  SoundUntil until;
  LevelChanges levels;

  [[nodiscard]] bool read(std::string_view body) {
    return read_body<Heartbeat>(body, this) && read_extension(extensions, kLevelsTag, &levels) &&
           read_extension(extensions, kMissingTag, &missing) &&
           read_extension(extensions, kHorizonsTag, &horizons) &&
           read_extension(extensions, kKnownNearTag, &known) &&
           read_extension(extensions, kSoundUntilTag, &until) &&
           read_extension(extensions, kBirthTag, &birth) &&
           read_extension(extensions, kGapsTag, &gaps) && gaps.gaps.size() <= kNodesMax &&
           horizons.nodes.size() <= kNodesMax + 1 && missing.nodes.size() <= kNodesMax &&
           missing.ordered.size() <= kNodesMax;
  }
};

}  // namespace

bool Steward::is_answer(MessageKind kind) {
  return kind == MessageKind::kHeartbeatAnswer || kind == MessageKind::kRangesAnswer ||
         kind == MessageKind::kDigestsAnswer || kind == MessageKind::kListAnswer ||
         kind == MessageKind::kPullAnswer || kind == MessageKind::kLease ||
         kind == MessageKind::kAddresses;
}

// Such a horizon would make this node drop all its data, now and whenever it is filled again.
bool Steward::is_in_future(Now now, Stamp horizon) const {
  return horizon > store_.clock() && HybridClock::is_too_far_ahead(horizon, now.unix_ms);
}

Handled Steward::take_heartbeat(Now now, NodeIndex from, const PeerMessage& message) {
  FullHeartbeat answer;
  if (!answer.read(message.body)) return Handled::kBroken;
  if (levels_ != nullptr &&
      !(levels_->read.merge(answer.levels.read) && levels_->write.merge(answer.levels.write))) {
    return Handled::kBroken;
  }
  would_flush_others_ |= in_ring_since_ms(answer.birth.stamp) < stamp_ms(early_flush_);
  if (would_flush_others_ || absence_.is_outdated(now, from, answer.sent_us)) return Handled::kDone;
  absence_.said(from, answer.missing);
  detector_.handle_answer(now, from, answer);
  completes_[from] = answer.complete;
  knowns_[from] = answer.known.stamp;
  clocks_[from] = answer.stamp;
  // A clock that is too far ahead is not followed; the detector measures by how much.
  (void)store_.observe(answer.stamp);
  auto is_early = [&](const NodeHorizon& each) { return is_in_future(now, each.horizon); };
  if (is_in_future(now, answer.horizon) || std::ranges::any_of(answer.horizons.nodes, is_early)) {
    return Handled::kDone;
  }
  bool serves = detector_.state_of(from) > NodeState::kLoading;
  Stamp complete = lacks_dcs_[from] ? 0 : answer.complete;
  completeness_.heard(from, {serves, complete, answer.sound, answer.horizon,
                             std::move(answer.horizons), answer.birth.stamp, answer.until.stamp});
  gaps_.heard_complete(from, complete);
  gaps_.heard(from, answer.gaps, [this](NodeIndex node) {
    return absence_.is_given_up(node) || (!bootstrap_.is_filled() && !bootstrap_.has_pulled(node));
  });
  if (topology_.overlap(self_, from)) completeness_.joins(store_.clock());
  anti_entropy_.allow(from, may_pull_from(from));
  pass_on_state(from);
  return Handled::kDone;
}

Handled Steward::take_addresses(const PeerMessage& message) {
  Addresses addresses;
  if (!read_body(message.body, &addresses) || addresses.nodes.size() > kNodesMax) {
    return Handled::kBroken;
  }
  for (const NodeAddress& each : addresses.nodes) {
    bool is_good = may_be_host(each.host) && each.port != 0 && each.incarnation != 0 &&
                   (each.listens_port == 0 || may_be_host(each.listens_host));
    if (!is_good) return Handled::kBroken;
    // The peer's list may be longer.
    if (each.node >= topology_.nodes().size()) continue;
    book_.told({each.node,
                {each.incarnation, each.draw},
                {std::string(each.host), each.port},
                {std::string(each.listens_host), each.listens_port}});
  }
  make_view();
  return Handled::kDone;
}

// No view may say that the peer is awaited, and publish a stamp that passes over its writes.
void Steward::note_presence(Now now, NodeIndex node) {
  const bool was_given_up = absence_.is_given_up(node);
  absence_.heard(now, node);
  if (!was_given_up) return;
  count_awaited();
  publish();
}

Handled Steward::handle_answer(Now now, NodeIndex from, const PeerMessage& message) {
  detector_.heard(now, from);
  note_presence(now, from);
  switch (message.kind) {
    case MessageKind::kHeartbeatAnswer:
      return take_heartbeat(now, from, message);
    case MessageKind::kLease: {
      if (!message.body.empty()) return Handled::kBroken;
      auto sent_us = static_cast<int64_t>(message.id);
      if (View::may_write(own_state())) leases_.hold(now, from, sent_us, store_.clock());
      return Handled::kDone;
    }
    case MessageKind::kAddresses:
      return take_addresses(message);
    case MessageKind::kRangesAnswer:
    case MessageKind::kDigestsAnswer: {
      DigestsAnswer answer;
      if (!read_body(message.body, &answer)) return Handled::kBroken;
      if (message.kind == MessageKind::kRangesAnswer) {
        anti_entropy_.handle_ranges(now, from, message.id, answer);
      } else {
        anti_entropy_.handle_digests(now, from, message.id, answer);
      }
      return Handled::kDone;
    }
    case MessageKind::kListAnswer: {
      ListAnswer answer;
      if (!read_body(message.body, &answer)) return Handled::kBroken;
      anti_entropy_.handle_list(now, from, message.id, answer);
      return Handled::kDone;
    }
    case MessageKind::kPullAnswer: {
      PullAnswer answer;
      if (!read_body(message.body, &answer)) return Handled::kBroken;
      return anti_entropy_.handle_pull(now, from, message.id, answer);
    }
    default:
      return Handled::kBroken;
  }
}

bool Steward::is_question(MessageKind kind) {
  return kind == MessageKind::kHeartbeat || kind == MessageKind::kRanges ||
         kind == MessageKind::kDigests || kind == MessageKind::kList || kind == MessageKind::kPull;
}

void Steward::answer_heartbeat(Now now, NodeIndex from, uint64_t id, Heartbeat heartbeat,
                               std::string* out) {
  (void)store_.observe(heartbeat.stamp);
  bool runs_writes = View::may_write(static_cast<NodeState>(heartbeat.state));
  heartbeat.unix_ms = now.unix_ms;
  write_heartbeat(MessageKind::kHeartbeatAnswer, id, from, heartbeat, out);
  tell_addresses(from, out);
  if (!leases_.is_near(from)) return;
  if (!runs_writes) return leases_.release(from);
  // Others will soon stand in for a node that is not seen to run writes, so it gets no lease.
  if (View::may_write(state_of(from)) && leases_.grant(now, from)) {
    write_message_bytes(MessageKind::kLease, kSkip, static_cast<uint64_t>(heartbeat.sent_us), {},
                        out);
  }
}

// Sends what has changed since the last time.
void Steward::tell_addresses(NodeIndex to, std::string* out) {
  std::vector<AddressBook::Reached> reached =
      book_.reached_since(std::exchange(told_[to], book_.version()));
  if (reached.empty()) return;
  Addresses addresses;
  for (const auto& [node, process, address, listens] : reached) {
    addresses.nodes.push_back({node, process.incarnation, process.draw, address.host, address.port,
                               listens.host, listens.port});
  }
  write_message(MessageKind::kAddresses, 0, addresses, out, kSkip);
}

Handled Steward::take_call(Now now, NodeIndex from, const PeerMessage& message, std::string* out) {
  FullHeartbeat heartbeat;
  if (!heartbeat.read(message.body)) return Handled::kBroken;
  note_presence(now, from);
  detector_.asked(now, from);
  const bool serves = static_cast<NodeState>(heartbeat.state) > NodeState::kLoading;
  if (serves && heartbeat.complete != 0) bootstrap_.called(now, from);
  if (!is_in_future(now, heartbeat.horizon)) {
    gaps_.called(from, heartbeat.gaps);
    completeness_.heard_horizon(from, heartbeat.horizon);
  }
  answer_heartbeat(now, from, message.id, heartbeat, out);
  return Handled::kDone;
}

Handled Steward::handle_question(Now now, LinkId link, NodeIndex from, const PeerMessage& message) {
  constexpr size_t kDigestsSlotsMax = 1024;
  std::string* out = &outbox_.to_links[link];
  switch (message.kind) {
    case MessageKind::kHeartbeat:
      return take_call(now, from, message, out);
    case MessageKind::kRanges: {
      Ranges ranges;
      if (!read_body(message.body, &ranges) || !AntiEntropy::may_be_asked(ranges))
        return Handled::kBroken;
      DigestsAnswer answer = AntiEntropy::answer(store_, ranges, known());
      write_message(MessageKind::kRangesAnswer, message.id, answer, out);
      return Handled::kDone;
    }
    case MessageKind::kDigests: {
      Digests digests;
      if (!read_body(message.body, &digests) || digests.slots.size() > kDigestsSlotsMax) {
        return Handled::kBroken;
      }
      for (const SlotSums& sums : digests.slots) {
        if (sums.slot >= kSlotCount) return Handled::kBroken;
      }
      DigestsAnswer answer = AntiEntropy::answer(store_, digests, known());
      write_message(MessageKind::kDigestsAnswer, message.id, answer, out);
      return Handled::kDone;
    }
    case MessageKind::kList: {
      ListKeys list;
      if (!read_body(message.body, &list) || list.slot >= kSlotCount) return Handled::kBroken;
      std::string bytes;
      ListAnswer answer = AntiEntropy::answer(store_, list, &bytes);
      write_message(MessageKind::kListAnswer, message.id, answer, out);
      return Handled::kDone;
    }
    case MessageKind::kPull: {
      Pull pull;
      if (!read_body(message.body, &pull) || pull.slot >= kSlotCount) return Handled::kBroken;
      PullAnswer answer;
      std::string bytes;
      if (!anti_entropy_.answer(now, from, pull, &answer, &bytes)) return Handled::kNotYet;
      write_message(MessageKind::kPullAnswer, message.id, answer, out);
      return Handled::kDone;
    }
    default:
      return Handled::kBroken;
  }
}

}  // namespace dyno
