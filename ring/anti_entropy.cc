// SPDX-License-Identifier: Apache-2.0
#include "ring/anti_entropy.h"

#include <algorithm>
#include <unordered_map>
#include <utility>

#include "protocol/check.h"
#include "ring/planted_fault.h"

namespace dyno {
namespace {

constexpr int64_t kAgainUs = 500 * kMicrosPerMs;  // After an aborted pull.
// After a pull with refused states, which may only become valid with time.
constexpr int64_t kRefusedAgainUs = 2000 * kMicrosPerMs;

// Whether these are all slots of the range.
bool is_whole(TokenRange range, size_t slots) {
  return slots == size_t{slot_of(range.last)} - slot_of(range.first) + 1;
}

SlotSums sums_of(SlotIndex slot, const SlotDigest& digest) {
  return {slot, digest.live.low, digest.live.high, digest.dead.low, digest.dead.high};
}

}  // namespace

AntiEntropy::AntiEntropy(const Topology& topology, NodeIndex self,
                         const AntiEntropyOptions& options, Store& store, Outbox& outbox)
    : topology_(topology), self_(self), options_(options), store_(store), outbox_(outbox) {
  for (NodeIndex node : topology.node(self).sharers) peers_[node];
}

void AntiEntropy::link_up(Now now, NodeIndex node, bool sums_ranges) {
  auto found = peers_.find(node);
  if (found == peers_.end()) return;
  found->second.linked = true;
  found->second.sums_ranges = sums_ranges;
  found->second.window = PullWindow(/*is_far=*/!topology_.same_dc(node, self_));
  abort(now, found->second);
  found->second.not_before_us = now.mono_us;
}

void AntiEntropy::link_down(NodeIndex node) {
  auto found = peers_.find(node);
  if (found == peers_.end()) return;
  found->second.linked = false;
  // Its last writes may have reached only some of the others.
  for (auto& [_, peer] : peers_) peer.busy_until_us = 0;
  abort({}, found->second);
}

void AntiEntropy::allow(NodeIndex node, bool allowed) {
  auto found = peers_.find(node);
  if (found == peers_.end() || found->second.allowed == allowed) return;
  found->second.allowed = allowed;
  if (!allowed) abort({}, found->second);
}

void AntiEntropy::demand(NodeIndex node) {
  auto found = peers_.find(node);
  if (found != peers_.end()) found->second.wants_all = true;
}

void AntiEntropy::demand_since(NodeIndex node, Stamp since) {
  auto found = peers_.find(node);
  if (found == peers_.end()) return;
  const std::optional<Round>& round = found->second.round;
  bool under_way = round && round->full && !round->background && round->watermark >= since;
  if (!under_way) found->second.wants_all = true;
}

void AntiEntropy::demand_dirty(const SlotsDirty& dirty) {
  auto found = peers_.find(dirty.node);
  if (found == peers_.end() || dirty.incarnation < found->second.incarnation) return;
  found->second.wants_dirty[dirty.lane] = dirty;
}

void AntiEntropy::peer_seen(NodeIndex node, uint32_t incarnation) {
  auto found = peers_.find(node);
  if (found == peers_.end() || incarnation <= found->second.incarnation) return;
  Peer& peer = found->second;
  peer.incarnation = incarnation;
  std::erase_if(peer.wants_dirty,
                [&](const auto& entry) { return entry.second.incarnation < incarnation; });
  if (!peer.round) return;
  peer.round->dirty.clear();
  abort({}, peer);
}

// What the round had to do remains wanted.
void AntiEntropy::abort(Now now, Peer& peer) {
  if (!peer.round) return;
  if (peer.round->full && !peer.round->background) peer.wants_all = true;
  for (const SlotsDirty& dirty : peer.round->dirty) {
    peer.wants_dirty.try_emplace(dirty.lane, dirty);
  }
  peer.round.reset();
  peer.not_before_us = now.mono_us + kAgainUs;
  ++counts_.aborted;
}

void AntiEntropy::start(Now now, NodeIndex node, Peer& peer, bool background) {
  Round round;
  round.background = background;
  round.full = background || peer.wants_all;
  round.watermark = watermark_;
  round.supply = peer.supply;
  if (background) note_busy(now, peer, round);
  SlotSet slots;
  for (const auto& [lane, dirty] : peer.wants_dirty) {
    slots.merge(dirty.slots);
    round.dirty.push_back(dirty);
  }
  peer.wants_dirty.clear();
  peer.wants_all = false;
  std::deque<Piece> pieces = pieces_of(node, round.full ? nullptr : &slots);
  stagger(node, &pieces);
  for (Piece& piece : pieces) {
    bool may_sum =
        peer.sums_ranges && piece.slots.size() > 1 && is_whole(piece.range, piece.slots.size());
    (may_sum ? round.ranges : round.pieces).push_back(std::move(piece));
  }
  peer.round = std::move(round);
  ask_next(now, node, peer);
}

void AntiEntropy::note_busy(Now now, Peer& peer, Round& round) {
  if (now.mono_us >= peer.busy_until_us) {
    peer.busy.clear();
    peer.busy_until_us = now.mono_us + kBusyUs;
  }
  for (SlotIndex slot : std::exchange(peer.busy, {})) {
    round.busy[slot] = store_.digest(slot, kAllTokens, true).live;
  }
}

bool AntiEntropy::is_busy(const Round& round, SlotIndex slot) const {
  const auto found = round.busy.find(slot);
  return found != round.busy.end() && found->second != store_.digest(slot, kAllTokens, true).live;
}

// An empty node pulls from all racks of a data center at once. Each pull begins at another place,
// and finds that the node has the rest when it gets there. Two go towards each other, which works
// however their speeds differ.
void AntiEntropy::stagger(NodeIndex node, std::deque<Piece>* pieces) const {
  const Topology::Node& peer = topology_.node(node);
  std::vector<RackNumber> racks = topology_.dcs()[peer.dc_index].racks;
  std::erase(racks, topology_.node(self_).rack_number);
  const auto place = std::ranges::find(racks, peer.rack_number) - racks.begin();
  if (racks.size() > 2) {
    const auto first = pieces->begin() + std::ssize(*pieces) * place / std::ssize(racks);
    std::rotate(pieces->begin(), first, pieces->end());
  } else if (place == 1) {
    std::reverse(pieces->begin(), pieces->end());
  }
}

std::deque<AntiEntropy::Piece> AntiEntropy::pieces_of(NodeIndex node, const SlotSet* slots) const {
  std::deque<Piece> pieces;
  for (const TokenRange& range : topology_.shared_ranges(self_, node)) {
    std::vector<SlotIndex> chosen;
    for (uint32_t slot = slot_of(range.first); slot <= slot_of(range.last); ++slot) {
      auto index = static_cast<SlotIndex>(slot);
      if (slots == nullptr || slots->contains(index)) chosen.push_back(index);
      if (chosen.size() < kChunkSlots && slot < slot_of(range.last)) continue;
      if (chosen.empty()) continue;
      Token first = std::max(range.first, first_token_of(chosen.front()));
      Token last = std::min(range.last, last_token_of(chosen.back()));
      pieces.push_back({{first, last}, std::exchange(chosen, {})});
    }
  }
  return pieces;
}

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
  pause(round, now.mono_us + kNextLookUs);
}

int64_t AntiEntropy::rate_from(NodeIndex node) const {
  if (topology_.same_dc(node, self_) || options_.wan_bytes_per_second == 0) {
    return options_.bytes_per_second;
  }
  // Every rack of this data center may be pulling from that node.
  const uint16_t dc = topology_.node(self_).dc_index;
  const int64_t share = options_.wan_bytes_per_second / std::ssize(topology_.dcs()[dc].racks);
  return std::clamp<int64_t>(share, 1, options_.bytes_per_second);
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
  round.answered_bytes = 0;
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
  for (size_t i = 0; i < count; ++i) {
    const Place& place = round.listed[i];
    size_t keys = keys_at_once(node, place);
    auto from = place.hashes.begin() + static_cast<std::ptrdiff_t>(place.pulled);
    std::vector<uint64_t> hashes(from, from + static_cast<std::ptrdiff_t>(keys));
    Pull pull{place.slot, place.range.first, place.range.last, std::move(hashes), 0};
    std::string extensions;
    StatePart part{place.part};
    append_extension(kPartTag, part, &extensions);
    StatePiece piece{place.piece.state, place.pieces.size(), place.piece.size};
    append_extension(kPieceTag, piece, &extensions);
    Room room{
        static_cast<uint32_t>(flight_bytes(node) * kPullsAtOnce / std::max(count, kPullsAtOnce))};
    if (room.bytes < kFlightBytes) append_extension(kRoomTag, room, &extensions);
    pull.extensions = extensions;
    ask(now, node, round, Step::kPull, MessageKind::kPull, pull);
  }
}

void AntiEntropy::ask_lists(Now now, NodeIndex node, Round& round) {
  round.answered_bytes = 0;
  const size_t count = std::min(round.lists_at_once, round.differ.size());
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

AntiEntropy::Round* AntiEntropy::find_awaited(Now now, NodeIndex from, uint64_t id, Step step) {
  auto found = peers_.find(from);
  if (found == peers_.end() || !found->second.round) return nullptr;
  Round& round = *found->second.round;
  if (round.step != step || round.questions.empty() || round.questions.front() != id)
    return nullptr;
  if (now.mono_us - round.asked_us > options_.age.answer_max_us &&
      !is_planted(PlantedFault::kLateAnswers)) {
    ++counts_.late_answers;
    found->second.window.note_late();
    abort(now, found->second);
    return nullptr;
  }
  return &round;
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
    bool differs = std::find(answer.differ.begin(), answer.differ.end(), i) != answer.differ.end();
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
  if (round->background && round->look < kLooks) {
    if (!differ.empty()) round->look_again.push_back({piece.range, std::move(differ)});
  } else {
    round->differed.insert(round->differed.end(), differ.begin(), differ.end());
    counts_.slots_busy +=
        std::erase_if(differ, [&](SlotIndex slot) { return is_busy(*round, slot); });
    counts_.slots_differed += differ.size();
    for (SlotIndex slot : differ) round->differ.push_back({piece.range, slot, {}, 0});
  }
  if (round->questions.empty()) ask_next(now, from, peers_[from]);
}

void AntiEntropy::handle_list(Now now, NodeIndex from, uint64_t id, const ListAnswer& answer) {
  Round* round = awaited(now, from, id, Step::kList);
  if (round == nullptr) return;
  Place place = std::move(round->differ.front());
  round->differ.pop_front();
  NextPage next;
  const bool is_good = read_extension(answer.extensions, kNextPageTag, &next) &&
                       (next.first_hash == 0 || next.first_hash > place.first_hash);
  if (!is_good) return abort(now, peers_[from]);
  if (next.first_hash != 0) round->differ.emplace_back(place).first_hash = next.first_hash;
  std::vector<KeyDigest> own;
  store_.list_same(place.slot, place.range, place.first_hash == 0, answer.keys, &own);
  std::unordered_map<uint64_t, Version> versions;
  for (const KeyDigest& key : own) versions[key.hash] = key.version;
  for (const ListedKey& key : answer.keys) {
    auto found = versions.find(key.hash);
    if (found == versions.end() || found->second != Version{key.low, key.high}) {
      place.hashes.push_back(key.hash);
    }
  }
  if (!place.hashes.empty()) round->listed.push_back(std::move(place));
  round->answered_bytes += answer.keys.size() * sizeof(ListedKey);
  if (!round->questions.empty()) return;
  size_t at_once = round->lists_at_once;
  if (round->answered_bytes < listed_bytes(from) / 4) at_once *= 2;
  if (round->answered_bytes > listed_bytes(from) / 2) at_once /= 2;
  round->lists_at_once = std::max(std::min(at_once, questions_max(from)), kListsAtOnce);
  pace(now, from, *round, kNever);
}

bool AntiEntropy::Place::take(const StatePiece& next, std::string_view bytes) {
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

Handled AntiEntropy::handle_pull(Now now, NodeIndex from, uint64_t id, const PullAnswer& answer) {
  Round* round = find_awaited(now, from, id, Step::kPull);
  if (round == nullptr) return Handled::kDone;
  std::string_view states = answer.states;
  StatePiece piece;
  Place& place = round->listed.front();
  bool is_good = read_extension(answer.extensions, kPieceTag, &piece);
  if (is_good && piece.size != 0) is_good = place.take(piece, answer.states);
  if (!is_good) {
    abort(now, peers_[from]);
    return Handled::kDone;
  }
  if (piece.size != 0) {
    states = place.has_all() ? std::string_view(place.pieces) : "";
  } else {
    place.piece = {};
    place.pieces = {};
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
  size_t asked = keys_at_once(from, place);
  StatePart part;
  const bool is_piece = place.piece.size != 0;
  const bool awaits_piece = is_piece && !place.has_all();
  const bool is_good = read_extension(answer.extensions, kPartTag, &part) &&
                       answer.next_skip <= asked &&
                       (answer.next_skip != 0 || !part.place.empty() || awaits_piece);
  if (!is_good) return abort(now, peers_[from]);
  place.pulled += answer.next_skip;
  if (!awaits_piece) {
    place.part = part.place;
    place.piece = {};
    place.pieces = {};
  }
  counts_.keys_pulled += answer.next_skip;
  counts_.bytes_pulled += answer.states.size();
  round.answered_bytes += answer.states.size();
  if (place.pulled < place.hashes.size()) round.listed.push_back(std::move(place));
  if (!round.questions.empty()) return;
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
  if (cost_us > kMicrosPerMs) return pause(round, now.mono_us + cost_us);
  ask_next(now, from, peer);
}

void AntiEntropy::end(Now now, NodeIndex node, Peer& peer) {
  if (peer.round->lacks_states && !peer.round->background) {
    abort(now, peer);
    peer.not_before_us = now.mono_us + kRefusedAgainUs;
    return;
  }
  Round round = std::move(*peer.round);
  peer.round.reset();
  ++counts_.pulls;
  for (const SlotsDirty& dirty : round.dirty) {
    outbox_.notes.push_back(SlotsClean{dirty.node, dirty.incarnation, dirty.lane, dirty.epoch});
  }
  if (round.full && !round.background && round.has_known) {
    pulled_.push_back({node, round.watermark, std::move(round.known), round.supply});
  }
  if (!round.background) return;
  background_us_ = now.mono_us + options_.background_us;
  put_off_us_ = kNever;
  if (!round.lacks_states) peer.busy = std::move(round.differed);
}

void AntiEntropy::heard(NodeIndex node, std::optional<Supply> supply, int64_t round_trip_us) {
  auto found = peers_.find(node);
  if (found == peers_.end()) return;
  Peer& peer = found->second;
  peer.round_trip_us = round_trip_us;
  peer.is_silent = !supply;
  if (supply) peer.supply = *supply;
  if (peer.round) peer.round->supply.lower_to(peer.supply);
}

void AntiEntropy::put_off(Now now) {
  put_off_us_ = std::min(put_off_us_, now.mono_us);
  if (now.mono_us - put_off_us_ > kBusyUs) return;
  background_us_ = std::max(background_us_, now.mono_us + kLooks * kNextLookUs);
  for (auto& [node, peer] : peers_) {
    if (peer.round && peer.round->background) abort(now, peer);
  }
}

bool AntiEntropy::awaits_hints() const {
  if (!takes_hints_) return false;
  return std::ranges::any_of(peers_, [](const auto& entry) {
    const Peer& peer = entry.second;
    auto has_hints = [](const auto& lane) { return lane.second.awaits_hints; };
    return peer.linked && !peer.is_silent && std::ranges::any_of(peer.wants_dirty, has_hints);
  });
}

bool AntiEntropy::background_is_due(Now now) const {
  return now.mono_us >= background_us_ &&
         std::none_of(peers_.begin(), peers_.end(),
                      [](const auto& entry) { return entry.second.round.has_value(); });
}

void AntiEntropy::handle_timeout(Now now) {
  std::erase_if(kept_, [&](const auto& entry) {
    return now.mono_us - entry.second.asked_us > 2 * options_.age.answer_max_us;
  });
  if (awaits_hints()) {
    hints_until_us_ = std::min(hints_until_us_, now.mono_us + kHintsUs);
    takes_hints_ = now.mono_us < hints_until_us_;
    for (auto& [node, peer] : peers_) abort({}, peer);
    return;
  }
  for (auto& [node, peer] : peers_) {
    if (!peer.can_be_asked()) continue;
    if (peer.round) {
      Round& round = *peer.round;
      if (round.step == Step::kPause && now.mono_us >= round.resume_us) {
        ask_next(now, node, peer);
      } else if (round.step != Step::kPause &&
                 now.mono_us - round.asked_us > options_.age.answer_max_us &&
                 !is_planted(PlantedFault::kLateAnswers)) {
        peer.window.note_late();
        abort(now, peer);
      }
    } else if (peer.wants() && now.mono_us >= peer.not_before_us) {
      start(now, node, peer, false);
    }
  }
  if (peers_.empty() || !background_is_due(now)) return;
  // The next peer in turn that can be asked, and of which nothing is demanded: a background pull
  // compares only live data, which is not enough for a demand.
  auto next = peers_.upper_bound(background_next_);
  for (size_t i = 0; i < peers_.size(); ++i) {
    if (next == peers_.end()) next = peers_.begin();
    if (next->second.can_be_asked() && !next->second.wants()) {
      background_next_ = next->first;
      start(now, next->first, next->second, true);
      return;
    }
    ++next;
  }
  background_us_ = now.mono_us + options_.background_us;
}

int64_t AntiEntropy::next_timeout() const {
  if (awaits_hints()) return hints_until_us_ == kNever ? 0 : hints_until_us_;
  int64_t next = kNever;
  bool busy = false;
  for (const auto& [node, peer] : peers_) {
    if (!peer.can_be_asked()) continue;
    if (peer.round) {
      busy = true;
      const Round& round = *peer.round;
      next = std::min(next, round.step == Step::kPause
                                ? round.resume_us
                                : round.asked_us + options_.age.answer_max_us + 1);
    } else if (peer.wants()) {
      next = std::min(next, peer.not_before_us);
    }
  }
  if (!busy && !peers_.empty()) next = std::min(next, background_us_);
  return next;
}

std::vector<AntiEntropy::Pulled> AntiEntropy::take_pulled() {
  return std::exchange(pulled_, {});
}

bool AntiEntropy::is_quiet() const {
  return std::none_of(peers_.begin(), peers_.end(), [](const auto& entry) {
    const Peer& peer = entry.second;
    return peer.wants() || (peer.round && !peer.round->background);
  });
}

std::string AntiEntropy::describe() const {
  std::string text;
  for (const auto& [node, peer] : peers_) {
    text += std::to_string(node) + (peer.linked ? " linked" : " away");
    if (!peer.allowed) text += ", not trusted";
    if (peer.wants_all) text += " to pull all";
    if (!peer.wants_dirty.empty()) text += " to pull dirty slots";
    if (peer.round) {
      text += peer.round->background ? " background pull, " : " pull, ";
      text +=
          std::to_string(peer.round->ranges.size() + peer.round->pieces.size()) + " pieces to go";
    }
    text += "\n";
  }
  return text;
}

}  // namespace dyno
