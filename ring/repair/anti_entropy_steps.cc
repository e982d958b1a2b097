// SPDX-License-Identifier: Apache-2.0
//
// The steps of one pull: from ranges to slots to keys to their states, each a question to the peer
// and what follows from its answer. anti_entropy.cc decides when to pull, and from whom.
#include <algorithm>
#include <unordered_map>
#include <utility>

#include "protocol/compression.h"
#include "protocol/contains.h"
#include "ring/core/planted_fault.h"
#include "ring/repair/anti_entropy.h"

namespace dyno {
namespace {

SlotSums sums_of(SlotIndex slot, const SlotDigest& digest) {
  return {slot, digest.live.low, digest.live.high, digest.dead.low, digest.dead.high};
}

}  // namespace

void AntiEntropy::ask_next(Now now, NodeIndex node, Peer& peer) {
  Round& round = *peer.round;
  if (!round.listed.empty()) return ask_pulls(now, node, round);
  if (!round.differ.empty()) return ask_lists(now, node, round);
  if (!round.pieces.empty()) return ask_digests(now, node, round);
  if (!round.ranges.empty()) return ask_ranges(now, node, round);
  if (round.look_again.empty()) return end(now, node, peer);
  ++round.look;
  for (Piece& piece : round.look_again) round.pieces.push_back(std::move(piece));
  round.look_again.clear();
  pause(round, now.mono_us + (round.look > kLooks ? kNextHotLookUs : kNextLookUs));
}

int64_t AntiEntropy::rate_from(NodeIndex node) const {
  constexpr int64_t kUnlimited = int64_t{1} << 40;
  const Topology::Node& own = topology_.node(self_);
  int64_t rate = options_.bytes_per_second;
  if (own.held != own.complete) {
    rate = options_.move_bytes_per_second == 0 ? kUnlimited : options_.move_bytes_per_second;
  }
  if (topology_.same_dc(node, self_) || options_.wan_bytes_per_second == 0) return rate;
  // Every rack of this data center may be pulling from that node.
  const auto racks = std::ranges::count_if(topology_.holding_racks(), [&](RackNumber rack) {
    return topology_.rack(rack).dc_index == own.dc_index;
  });
  return std::clamp<int64_t>(options_.wan_bytes_per_second / std::max<int64_t>(racks, 1), 1, rate);
}

bool AntiEntropy::is_paced() const {
  const Topology::Node& own = topology_.node(self_);
  return options_.move_bytes_per_second != 0 && own.held != own.complete;
}

size_t AntiEntropy::step_bytes(NodeIndex node, const Round& round) const {
  const size_t most = flight_bytes(node);
  return is_paced() ? std::min(round.pace.step_bytes(rate_from(node)), most) : most;
}

size_t AntiEntropy::flight_bytes(NodeIndex node) const {
  return std::clamp(static_cast<size_t>(rate_from(node)), kFlightBytesMin,
                    peers_.at(node).window.bytes());
}

// Of all lists that are asked for at once.
size_t AntiEntropy::listed_bytes(NodeIndex node) const {
  const size_t most = std::min(kListedKeys * sizeof(ListedKey), 2 * peers_.at(node).window.bytes());
  return std::clamp(static_cast<size_t>(rate_from(node)), kFlightBytesMin, most);
}

// No answer can be held to less than kFlightBytesMin.
size_t AntiEntropy::questions_max(NodeIndex node) const {
  return std::min(kPullsAtOnce * (flight_bytes(node) / kFlightBytesMin), kSmallAtOnce);
}

// Over a slow line, a question should not be larger than its answer may be.
size_t AntiEntropy::keys_at_once(NodeIndex node, const Place& place) const {
  const size_t most = flight_bytes(node) / kPullsInFlight / sizeof(uint64_t);
  return std::min({kPullKeys, most, place.hashes.size() - place.pulled});
}

void AntiEntropy::ask_pulls(Now now, NodeIndex node, Round& round) {
  round.answered_bytes = round.answered_keys = 0;
  // States in pieces come first, one at a time, and the latest first: the other node keeps only the
  // one that it was last asked for.
  size_t count = std::min(round.pulls_at_once, round.listed.size());
  const auto begun = std::find_if(round.listed.rbegin(), round.listed.rend(),
                                  [](const Place& place) { return place.piece.size != 0; });
  if (begun != round.listed.rend()) {
    std::swap(round.listed.front(), *begun);
    count = 1;
    // It may be the smaller room that has made pieces of them.
    round.pulls_at_once = std::min(round.pulls_at_once, kPullsAtOnce);
  }
  const size_t bytes = step_bytes(node, round);
  size_t keys_left = is_paced() ? round.pace.keys_in(bytes) : SIZE_MAX;
  for (size_t i = 0; i < count; ++i) {
    Place& place = round.listed[i];
    place.asked = std::min(keys_at_once(node, place), keys_left);
    keys_left -= place.asked;
    if (keys_left == 0) count = i + 1;
  }
  const size_t share = flight_bytes(node) * kPullsAtOnce / std::max(count, kPullsAtOnce);
  // A small step is no reason to send a state of some KiB in pieces.
  constexpr size_t kWholeBytes = size_t{128} << 10;
  Room room{static_cast<uint32_t>(std::min(share, std::max(kPullsInFlight * bytes, kWholeBytes)))};
  for (size_t i = 0; i < count; ++i) {
    Place& place = round.listed[i];
    auto from = place.hashes.begin() + static_cast<std::ptrdiff_t>(place.pulled);
    std::vector<uint64_t> hashes(from, from + static_cast<std::ptrdiff_t>(place.asked));
    Pull pull{place.slot, place.range.first, place.range.last, std::move(hashes), 0};
    std::string extensions;
    StatePart part{place.part};
    append_extension(kPartTag, part, &extensions);
    StatePiece piece{place.piece.state, place.pieces.size(), place.piece.size};
    append_extension(kPieceTag, piece, &extensions);
    place.is_recent =
        place.piece.size != 0 && now.mono_us - place.begun_us < options_.age.answer_max_us / 2;
    Recent recent{place.is_recent};
    if (place.is_recent) append_extension(kRecentTag, recent, &extensions);
    Difference accepted{place.changed_bytes_max()};
    if (accepted.size != 0) append_extension(kDifferenceTag, accepted, &extensions);
    if (room.bytes < kFlightBytes) append_extension(kRoomTag, room, &extensions);
    pull.extensions = extensions;
    ask(now, node, round, Step::kPull, MessageKind::kPull, pull);
  }
}

void AntiEntropy::ask_lists(Now now, NodeIndex node, Round& round) {
  round.answered_bytes = 0;
  const size_t count = std::min(round.lists_at_once, round.differ.size());
  for (size_t i = 0; i < count; ++i) {
    Place& place = round.differ[i];
    if (store_.must_await(place.slot) ||
        !store_.prepare_list(place.slot, !std::exchange(place.is_begun, true))) {
      return pause(round, now.mono_us + kMicrosPerMs);
    }
  }
  const size_t keys = listed_bytes(node) / sizeof(ListedKey);
  for (size_t i = 0; i < count; ++i) {
    const Place& place = round.differ[i];
    std::string extensions;
    ListPage page{place.first_hash, static_cast<uint32_t>(keys / count)};
    append_extension(kListPageTag, page, &extensions);
    ListKeys list{place.slot, place.range.first, place.range.last, extensions};
    ask(now, node, round, Step::kList, MessageKind::kList, list);
  }
}

size_t AntiEntropy::count_of(const std::deque<Piece>& pieces, size_t most, bool live_only) const {
  size_t keys = 0;
  for (size_t i = 0; i < std::min(most, pieces.size()); ++i) {
    for (SlotIndex slot : pieces[i].slots) keys += live_only ? 0 : store_.tombstone_keys(slot);
    if (keys > kTombstoneKeys) return std::max<size_t>(i, 1);
  }
  return std::min(most, pieces.size());
}

// Background pulls do not compare tombstones, since nodes drop these at different times.
void AntiEntropy::ask_digests(Now now, NodeIndex node, Round& round) {
  const size_t count = count_of(round.pieces, kDigestsAtOnce, round.background);
  for (size_t i = 0; i < count; ++i) {
    const Piece& piece = round.pieces[i];
    Digests digests{round.background, piece.range.first, piece.range.last, {}};
    for (SlotIndex slot : piece.slots) {
      SlotDigest digest = store_.digest(slot, piece.range, round.background);
      digests.slots.push_back(sums_of(slot, digest));
    }
    ask(now, node, round, Step::kDigests, MessageKind::kDigests, digests);
  }
}

void AntiEntropy::ask_ranges(Now now, NodeIndex node, Round& round) {
  Ranges ranges{round.background, {}};
  round.ranges_asked = count_of(round.ranges, kRanges, round.background);
  for (size_t i = 0; i < round.ranges_asked; ++i) {
    TokenRange range = round.ranges[i].range;
    SlotDigest sum = digest_of(store_, range, round.background);
    ranges.ranges.push_back(
        {range.first, range.last, sum.live.low, sum.live.high, sum.dead.low, sum.dead.high});
  }
  ask(now, node, round, Step::kRanges, MessageKind::kRanges, ranges);
}

template <class Body>
void AntiEntropy::ask(Now now, NodeIndex node, Round& round, Step step, MessageKind kind,
                      Body& body) {
  round.step = step;
  round.questions.push_back(next_question_++);
  round.asked_us = now.mono_us;
  write_message(kind, round.questions.back(), body, &outbox_.to_nodes[node]);
}

void AntiEntropy::pause(Round& round, int64_t until_us) {
  round.step = Step::kPause;
  round.resume_us = until_us;
}

bool AntiEntropy::abort_if_late(Now now, Peer& peer, int64_t asked_us) {
  if (now.mono_us - asked_us <= options_.age.answer_max_us) return false;
  if (is_planted(PlantedFault::kLateAnswers)) return false;
  ++counts_.late_answers;
  peer.window.note_late();
  abort(now, peer);
  return true;
}

AntiEntropy::Round* AntiEntropy::find_awaited(Now now, NodeIndex from, uint64_t id, Step step) {
  auto found = peers_.find(from);
  if (found == peers_.end() || !found->second.round) return nullptr;
  Round& round = *found->second.round;
  if (round.step != step || round.questions.empty() || round.questions.front() != id)
    return nullptr;
  return abort_if_late(now, found->second, round.asked_us) ? nullptr : &round;
}

AntiEntropy::Round* AntiEntropy::awaited(Now now, NodeIndex from, uint64_t id, Step step) {
  Round* round = find_awaited(now, from, id, step);
  if (round != nullptr) round->questions.pop_front();
  return round;
}

void AntiEntropy::handle_ranges(Now now, NodeIndex from, uint64_t id, const DigestsAnswer& answer) {
  Round* round = awaited(now, from, id, Step::kRanges);
  if (round == nullptr) return;
  if (!round->has_known) round->known = answer.known;
  round->has_known = true;
  for (size_t i = 0; i < round->ranges_asked; ++i) {
    bool differs = contains(answer.differ, i);
    if (differs) round->pieces.push_back(std::move(round->ranges.front()));
    round->ranges.pop_front();
  }
  ask_next(now, from, peers_[from]);
}

void AntiEntropy::handle_digests(Now now, NodeIndex from, uint64_t id,
                                 const DigestsAnswer& answer) {
  Round* round = awaited(now, from, id, Step::kDigests);
  if (round == nullptr) return;
  if (!round->has_known) round->known = answer.known;
  round->has_known = true;
  Piece piece = std::move(round->pieces.front());
  round->pieces.pop_front();
  std::vector<SlotIndex> differ;
  for (uint16_t slot : answer.differ) {
    if (std::binary_search(piece.slots.begin(), piece.slots.end(), slot)) differ.push_back(slot);
  }
  std::sort(differ.begin(), differ.end());
  differ.erase(std::unique(differ.begin(), differ.end()), differ.end());
  if (round->background) keep_for_next_look(now, *round, piece.range, &differ);
  round->differed.insert(round->differed.end(), differ.begin(), differ.end());
  counts_.slots_busy +=
      std::erase_if(differ, [&](SlotIndex slot) { return has_changed(round->busy, slot); });
  counts_.slots_differed += differ.size();
  for (SlotIndex slot : differ) round->differ.push_back({piece.range, slot, {}, 0});
  if (round->questions.empty()) ask_next(now, from, peers_[from]);
}

bool AntiEntropy::note_damage(NodeIndex from, const Round& round, SlotIndex slot,
                              std::string_view extensions) {
  Damaged damaged;
  if (!read_extension(extensions, kDamagedTag, &damaged) || !damaged.is_damaged) return false;
  if (is_planted(PlantedFault::kTrustsDamaged)) return false;
  damage_.reported.insert(slot);
  if (damaged.has_omitted) damage_.omitted.insert(slot);
  // Nothing relies on a background pull, and a fetch goes to all replicas anyway.
  const bool is_relied_on = round.full || !round.dirty.empty() || round.demanded.contains(slot);
  if (round.background || !is_relied_on) return true;
  damage_.doubted.insert(slot);
  peers_.at(from).damaged_ticket = round.ticket;
  return true;
}

void AntiEntropy::handle_list(Now now, NodeIndex from, uint64_t id, const ListAnswer& answer) {
  Round* round = awaited(now, from, id, Step::kList);
  if (round == nullptr) return;
  Place place = std::move(round->differ.front());
  round->differ.pop_front();
  // A long command has taken the slot since the question: it is listed again.
  if (store_.must_await(place.slot)) {
    round->differ.push_back(std::move(place));
    if (round->questions.empty()) pace(now, from, *round, kNever);
    return;
  }
  const bool is_sound = !note_damage(from, *round, place.slot, answer.extensions);
  NextPage next;
  const bool is_good = read_extension(answer.extensions, kNextPageTag, &next) &&
                       (next.first_hash == 0 || next.first_hash > place.first_hash);
  if (!is_good) return abort(now, peers_[from]);
  if (next.first_hash != 0) round->differ.emplace_back(place).first_hash = next.first_hash;
  std::vector<KeyDigest> own;
  store_.list_same(place.slot, place.range, place.first_hash == 0, answer.keys, &own);
  std::unordered_map<uint64_t, Version> versions;
  for (const KeyDigest& key : own) {
    // Two nodes that can each read a part of a key would both give up theirs.
    if (!key.is_to_replace || !is_sound) versions[key.hash] = key.version;
  }
  for (const ListedKey& key : answer.keys) {
    auto found = versions.find(key.hash);
    if (found == versions.end() || found->second != Version{key.low, key.high}) {
      place.hashes.push_back(key.hash);
    }
  }
  if (!place.hashes.empty()) round->listed.push_back(std::move(place));
  round->answered_bytes += answer.keys.size() * sizeof(ListedKey);
  if (!round->questions.empty()) return;
  adapt_lists(from, *round);
  pace(now, from, *round, kNever);
}

void AntiEntropy::adapt_lists(NodeIndex node, Round& round) const {
  // An entry of a list is short, but takes about as long as a small state.
  const size_t bytes = is_paced() ? step_bytes(node, round) / 2 : listed_bytes(node);
  size_t at_once = round.lists_at_once;
  if (round.answered_bytes < bytes / 4) at_once *= 2;
  if (round.answered_bytes > bytes / 2) at_once /= 2;
  round.lists_at_once =
      std::max(std::min(at_once, questions_max(node)), is_paced() ? 1 : kListsAtOnce);
}

bool AntiEntropy::Place::take_piece(const StatePiece& next, std::string_view bytes) {
  if (next.size > kBodyBytesMax || bytes.empty() || next.offset + bytes.size() > next.size) {
    return false;
  }
  if (next.offset == 0) pieces.clear();
  // The last piece is passed in again if it could not be merged yet.
  const bool is_there = next.state == piece.state && next.offset + bytes.size() == pieces.size();
  if (!is_there) {
    if (next.offset != pieces.size() || (next.offset != 0 && next.state != piece.state))
      return false;
    pieces += bytes;
  }
  piece = next;
  return true;
}

bool AntiEntropy::Place::take(const PullAnswer& answer, int64_t asked_us) {
  StatePiece next;
  Difference difference;
  if (!read_extension(answer.extensions, kPieceTag, &next) ||
      !read_extension(answer.extensions, kDifferenceTag, &difference)) {
    return false;
  }
  if (difference.size != 0) {
    if (difference.size > changed_bytes_max()) return false;
    if (has_all()) return true;
    piece.size = difference.size;
    return apply_difference(answer.states, difference.size, &pieces);
  }
  if (next.size == 0) {
    drop_pieces();
    return true;
  }
  if (next.offset == 0) begun_us = asked_us;
  return take_piece(next, answer.states);
}

void AntiEntropy::Place::drop_pieces() {
  piece = {};
  std::string().swap(pieces);
}

Handled AntiEntropy::handle_pull(Now now, NodeIndex from, uint64_t id, const PullAnswer& answer) {
  Round* round = find_awaited(now, from, id, Step::kPull);
  if (round == nullptr) return Handled::kDone;
  std::string_view states = answer.states;
  Place& place = round->listed.front();
  if (!place.take(answer, round->asked_us)) {
    abort(now, peers_[from]);
    return Handled::kDone;
  }
  if (place.piece.size != 0) {
    if (place.has_all() && place.is_recent && abort_if_late(now, peers_[from], place.begun_us)) {
      return Handled::kDone;
    }
    states = place.has_all() ? std::string_view(place.pieces) : "";
  }
  Store::Applied applied = store_.apply_state(states.substr(round->merged_bytes));
  const bool is_refused =
      applied.refusal == Store::Refusal::kBroken || applied.refusal == Store::Refusal::kTooEarly;
  if (is_refused || applied.passed_over) {
    round->lacks_states = true;
    ++counts_.refused_answers;
  }
  if (applied.refusal == Store::Refusal::kNotYet) {
    round->merged_bytes += applied.taken;
    return Handled::kNotYet;
  }
  round->merged_bytes = 0;
  round->questions.pop_front();
  pulled(now, from, *round, answer);
  return Handled::kDone;
}

// The states of an answer were merged, except those that were refused.
void AntiEntropy::pulled(Now now, NodeIndex from, Round& round, const PullAnswer& answer) {
  Place place = std::move(round.listed.front());
  round.listed.pop_front();
  note_damage(from, round, place.slot, answer.extensions);
  StatePart part;
  const bool is_piece = place.piece.size != 0;
  const bool awaits_piece = is_piece && !place.has_all();
  const bool is_good = read_extension(answer.extensions, kPartTag, &part) &&
                       answer.next_skip <= place.asked &&
                       (answer.next_skip != 0 || !part.place.empty() || awaits_piece);
  if (!is_good) return abort(now, peers_[from]);
  place.pulled += answer.next_skip;
  if (!awaits_piece) {
    place.part = part.place;
    place.drop_pieces();
  }
  counts_.keys_pulled += answer.next_skip;
  counts_.bytes_pulled += answer.states.size();
  round.answered_bytes += answer.states.size();
  round.answered_keys += answer.next_skip;
  if (place.pulled < place.hashes.size()) round.listed.push_back(std::move(place));
  if (!round.questions.empty()) return;
  round.pace.note_states(round.answered_keys, round.answered_bytes);
  // After a short last piece, two large states would be begun at once, and one of them in vain.
  if (round.answered_bytes < flight_bytes(from) / 2 && !is_piece) {
    round.pulls_at_once = std::min(2 * round.pulls_at_once, questions_max(from));
  } else if (round.answered_bytes > flight_bytes(from)) {
    round.pulls_at_once = std::max<size_t>(round.pulls_at_once / 2, 1);
  }
  // The peer does not keep a state for much longer, and would begin with its first piece again.
  pace(now, from, round, awaits_piece ? options_.age.answer_max_us : kNever);
}

void AntiEntropy::pace(Now now, NodeIndex from, Round& round, int64_t most_us) {
  Peer& peer = peers_[from];
  peer.window.note_step(peer.round_trip_us, round.answered_bytes, now.mono_us - round.asked_us);
  const int64_t cost_us =
      std::min(static_cast<int64_t>(round.answered_bytes) * 1'000'000 / rate_from(from), most_us);
  if (is_paced()) {
    const int64_t due_us = round.pace.note_step(round.asked_us, now.mono_us, cost_us);
    if (due_us > now.mono_us) return pause(round, due_us);
  } else if (cost_us > kMicrosPerMs) {
    return pause(round, now.mono_us + cost_us);
  }
  ask_next(now, from, peer);
}

}  // namespace dyno
