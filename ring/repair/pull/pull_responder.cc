// SPDX-License-Identifier: Apache-2.0
#include "ring/repair/pull/pull_responder.h"

#include <algorithm>
#include <utility>

#include "protocol/compression.h"
#include "ring/core/planted_fault.h"
#include "ring/repair/pull/slot_chunks.h"

namespace dyno {
namespace {

// `sums`: SlotSums or RangeSums. `digest` takes whether live data suffices: tombstones are included
// only if the live data is equal, since they take long.
bool same(const auto& sums, bool live_only, auto digest) {
  if (digest(true).live != Version{sums.live_low, sums.live_high}) return false;
  return live_only || is_planted(PlantedFault::kLiveDigestsOnly) ||
         digest(false).dead == Version{sums.dead_low, sums.dead_high};
}

// What the extensions of a pull say. A broken one counts as absent.
struct PullTerms {
  explicit PullTerms(const Pull& pull) : takes_parts(!pull.extensions.empty()) {
    constexpr uint64_t kNotSaid = UINT64_MAX;
    had.size = kNotSaid;
    takes_pieces = read_extension(pull.extensions, kPieceTag, &had) && had.size != kNotSaid;
    if (!read_extension(pull.extensions, kPartTag, &begins)) begins = {};
    if (!read_extension(pull.extensions, kRoomTag, &room)) room = {};
    if (!read_extension(pull.extensions, kRecentTag, &recent)) recent = {};
    if (!read_extension(pull.extensions, kDifferenceTag, &accepted)) accepted = {};
  }

  bool takes_parts;
  bool takes_pieces;
  StatePiece had;
  StatePart begins;
  Room room;
  Recent recent;
  Difference accepted;
};

void append_damage(SlotStore& store, SlotIndex slot, bool has_omitted, std::string* extensions) {
  Damaged damaged{has_omitted || store.is_damaged(slot), has_omitted};
  if (damaged.is_damaged) append_extension(kDamagedTag, damaged, extensions);
}

}  // namespace

bool PullResponder::may_be_asked(const Ranges& ranges) {
  size_t slots = 0;
  for (const RangeSums& sums : ranges.ranges) {
    if (sums.first_token > sums.last_token) return false;
    slots += size_t{slot_of(sums.last_token)} - slot_of(sums.first_token) + 1;
  }
  return ranges.ranges.size() <= PullLimits::kRanges &&
         slots <= PullLimits::kRanges * PullLimits::kChunkSlots;
}

DigestsAnswer PullResponder::answer(const Ranges& ranges, std::vector<KnownNode> known) {
  DigestsAnswer answer;
  answer.known = std::move(known);
  for (size_t i = 0; i < ranges.ranges.size(); ++i) {
    const RangeSums& sums = ranges.ranges[i];
    auto digest = [&](bool live_only) {
      return range_digest(store_, {sums.first_token, sums.last_token}, live_only);
    };
    if (!same(sums, ranges.live_only, digest)) answer.differ.push_back(static_cast<uint16_t>(i));
  }
  return answer;
}

DigestsAnswer PullResponder::answer(const Digests& digests, std::vector<KnownNode> known) {
  DigestsAnswer answer;
  answer.known = std::move(known);
  TokenRange range{digests.first_token, digests.last_token};
  for (const SlotSums& sums : digests.slots) {
    auto digest = [&](bool live_only) { return store_.digest(sums.slot, range, live_only); };
    if (!same(sums, digests.live_only, digest)) answer.differ.push_back(sums.slot);
  }
  return answer;
}

ListAnswer PullResponder::answer(const ListKeys& list, std::string* bytes) {
  std::vector<KeyDigest> keys;
  ListAnswer answer;
  ListPage page;
  if (!read_extension(list.extensions, kListPageTag, &page)) page = {};
  NextPage next{store_.list(list.slot, {list.first_token, list.last_token}, page, &keys)};
  if (next.first_hash != 0) append_extension(kNextPageTag, next, bytes);
  append_damage(store_, list.slot, /*has_omitted=*/false, bytes);
  answer.extensions = *bytes;
  for (const KeyDigest& key : keys) {
    answer.keys.push_back({key.hash, key.version.low, key.version.high});
  }
  return answer;
}

size_t PullResponder::ask_ahead(const Pull& pull) {
  // The values may be large, and the answer have room for one.
  constexpr size_t kKeysMax = 8;
  const PullTerms terms(pull);
  const bool goes_on = !terms.begins.place.empty() || (terms.takes_pieces && terms.had.size != 0);
  if (goes_on || pull.skip != 0 || pull.slot >= kSlotCount) return 0;
  const std::span first(pull.hashes.data(), std::min(pull.hashes.size(), kKeysMax));
  store_.ask_ahead_for_export(pull.slot, {pull.first_token, pull.last_token}, first);
  return first.size();
}

bool PullResponder::answer(Now now, NodeIndex from, const Pull& pull, PullAnswer* answer,
                           std::string* bytes) {
  std::span<const uint64_t> hashes(pull.hashes);
  hashes = hashes.subspan(std::min<size_t>(pull.skip, hashes.size()));
  const TokenRange range{pull.first_token, pull.last_token};
  const PullTerms terms(pull);
  const StatePiece& had = terms.had;
  std::string part(terms.begins.place);
  StatePiece piece;
  Difference difference;
  size_t count = 0;
  const uint64_t omissions = store_.omissions();
  const size_t room_bytes =
      std::clamp<size_t>(terms.room.bytes, PullLimits::kFlightBytesMin, PullLimits::kFlightBytes);
  const size_t pull_bytes = room_bytes / PullLimits::kPullsInFlight;
  const size_t piece_bytes = std::min(room_bytes, options_.piece_bytes);
  auto give_piece = [&](const Kept& of, uint64_t offset) {
    piece = {of.state, offset, of.bytes.size()};
    bytes->assign(of.bytes, offset, piece_bytes);
  };
  Kept* kept = terms.takes_pieces && had.size != 0 && kept_.contains(from) ? &kept_[from] : nullptr;
  if (kept != nullptr && kept->state != had.state) kept = nullptr;
  // The offset may be any number.
  const size_t kept_size = kept == nullptr ? 0 : kept->bytes.size();
  if (had.offset < kept_size && kept_size - had.offset > piece_bytes) {
    kept->asked_us = now.mono_us;
    give_piece(*kept, had.offset);
  } else if (had.offset < kept_size && terms.recent.is_recent) {
    give_piece(*kept, had.offset);
    count = kept->count;
    part = std::move(kept->part);
    kept_.erase(from);
  } else {
    auto read = [&](std::span<const uint64_t> of) {
      part = terms.begins.place;
      bytes->clear();
      return store_.export_hashes(pull.slot, range, of, pull_bytes,
                                  terms.takes_parts ? &part : nullptr, bytes);
    };
    count = read(hashes);
    if (count == 0 && bytes->empty() && !hashes.empty()) return false;
    const bool is_large = terms.takes_pieces && bytes->size() > piece_bytes;
    if (is_large && count > 1) {
      // The last state is the large one. It is left out, until it is the first.
      count = read(hashes.first(count - 1));
    } else if (kept != nullptr && *bytes == kept->bytes && had.offset < bytes->size()) {
      give_piece(*kept, had.offset);
      kept_.erase(from);
    } else if (is_large && kept == nullptr) {
      Kept& anew = kept_[from] = {next_id_++, std::move(*bytes), count, part, now.mono_us};
      give_piece(anew, 0);
      count = 0;
    } else if (is_large && bytes->size() <= terms.accepted.size) {
      difference.size = bytes->size();
      *bytes = difference_from(std::string_view(kept->bytes).substr(0, had.offset), *bytes);
      kept_.erase(from);
    }
  }
  ++answers_[from];
  answer->next_skip = static_cast<uint32_t>(pull.skip + count);
  const size_t size = bytes->size();
  const bool is_whole = piece.size == 0 || piece.offset + size == piece.size;
  if (is_whole && !part.empty()) {
    StatePart rest{part};
    append_extension(kPartTag, rest, bytes);
  }
  if (piece.size != 0) append_extension(kPieceTag, piece, bytes);
  if (difference.size != 0) append_extension(kDifferenceTag, difference, bytes);
  append_damage(store_, pull.slot, store_.omissions() != omissions, bytes);
  answer->states = std::string_view(*bytes).substr(0, size);
  answer->extensions = std::string_view(*bytes).substr(size);
  return true;
}

void PullResponder::handle_timeout(Now now) {
  std::erase_if(kept_, [&](const auto& entry) {
    return now.mono_us - entry.second.asked_us > 2 * options_.age.answer_max_us;
  });
}

}  // namespace dyno
