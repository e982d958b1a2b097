// SPDX-License-Identifier: Apache-2.0
#include "ring/coordinator/write_board.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "engine/replica/delta/stamp.h"
#include "protocol/check.h"

namespace dyno {

WriteBoard::WriteBoard(uint16_t lanes)
    : lanes_(lanes),
      cells_(size_t{lanes} << kBucketBits),
      aside_(kNodesMax),
      last_lost_acks_(kNodesMax) {
  DYNO_CHECK(lanes <= std::numeric_limits<LaneSet>::digits);
  for (LaneState& lane : lanes_) {
    lane.progress = std::vector<std::atomic<uint64_t>>(kNodesMax);
    lane.running.resize(cells_.size() / lanes);
  }
}

// The tokens of one node are alike in their high bits, and those of `crc16` in their low ones.
size_t WriteBoard::bucket_of(Token token) {
  return (token ^ slot_of(token)) % (size_t{1} << kBucketBits);
}

void WriteBoard::begin(uint16_t lane, std::span<const Token> tokens, Earlier* earlier) {
  earlier->unmerged = std::min(earlier->unmerged, unmerged_.load());
  for (const Token token : tokens) {
    const size_t bucket = bucket_of(token);
    ++lanes_[lane].running[bucket];
    std::atomic<uint64_t>& cell = cells_[bucket * lanes_.size() + lane];
    cell.store(cell.load() | kFlag, std::memory_order_release);
  }
}

void WriteBoard::end(uint16_t lane, std::span<const Token> tokens, uint64_t order,
                     Earlier* earlier) {
  LaneState& own = lanes_[lane];
  const size_t count = lanes_.size();
  earlier->orders.assign(count, 0);
  earlier->running.clear();
  // Several of the tokens may share a bucket, and the write must not find itself there.
  for (const Token token : tokens) --own.running[bucket_of(token)];
  for (const Token token : tokens) {
    const size_t bucket = bucket_of(token);
    for (size_t other = 0; other < count; ++other) {
      const size_t cell = bucket * count + other;
      const uint64_t word = cells_[cell].load();
      earlier->orders[other] = std::max(earlier->orders[other], word >> 1);
      const bool runs = other == lane ? own.running[bucket] != 0 : (word & kFlag) != 0;
      if (runs) earlier->running.push_back({cell, word});
    }
  }
  wrote(lane, tokens, order);
}

void WriteBoard::wrote(uint16_t lane, std::span<const Token> tokens, uint64_t order) {
  LaneState& own = lanes_[lane];
  for (const Token token : tokens) {
    const size_t bucket = bucket_of(token);
    // The last one that runs will have a later order.
    if (own.running[bucket] != 0) continue;
    cells_[bucket * lanes_.size() + lane].store(order << 1, std::memory_order_release);
  }
  own.has_moved = true;
}

void WriteBoard::update(Earlier* earlier) const {
  std::erase_if(earlier->running, [&](const Earlier::Running& each) {
    const uint64_t word = cells_[each.cell].load();
    uint64_t& order = earlier->orders[each.cell % lanes_.size()];
    order = std::max(order, word >> 1);
    return word != each.word;
  });
}

Arrival WriteBoard::look(NodeIndex peer, Earlier* earlier, size_t* awaited) const {
  update(earlier);
  bool is_coming = !earlier->running.empty();
  if (is_coming) *awaited = earlier->running.front().cell % lanes_.size();
  for (size_t lane = 0; lane < earlier->orders.size(); ++lane) {
    const uint64_t progress = lanes_[lane].progress[peer].load();
    if (progress >> 1 >= earlier->orders[lane]) continue;
    if ((progress & kFlag) != 0) return Arrival::kStuck;
    is_coming = true;
    *awaited = lane;
  }
  return is_coming ? Arrival::kComing : Arrival::kArrived;
}

Arrival WriteBoard::arrival(uint16_t lane, NodeIndex peer, std::span<const Token> tokens,
                            Earlier* earlier) {
  size_t awaited = 0;
  Arrival found = look(peer, earlier, &awaited);
  for (size_t watched = lane; found == Arrival::kComing && awaited != watched;) {
    watched = awaited;
    lanes_[watched].watchers.fetch_or(LaneSet{1} << lane);
    // It may have moved just before it had the watcher.
    found = look(peer, earlier, &awaited);
  }
  const auto is_unmerged = [&](Token token) {
    return std::max(last_unmerged_[place_of(peer, token)].load(), last_lost_acks_[peer].load()) >
           earlier->unmerged;
  };
  const bool is_lost =
      unmerged_.load() > earlier->unmerged && std::ranges::any_of(tokens, is_unmerged);
  return is_lost ? Arrival::kStuck : found;
}

void WriteBoard::set_progress(uint16_t lane, NodeIndex peer, std::optional<uint64_t> order) {
  std::atomic<uint64_t>& progress = lanes_[lane].progress[peer];
  const uint64_t before = progress.load();
  const uint64_t word = order ? *order << 1 : before | kFlag;
  if (word == before) return;
  progress.store(word, std::memory_order_release);
  lanes_[lane].has_moved = true;
}

void WriteBoard::note_unmerged(NodeIndex peer, Token token) {
  raise_to(last_unmerged_[place_of(peer, token)], ++unmerged_);
}

void WriteBoard::note_lost_acks(NodeIndex peer) {
  raise_to(last_lost_acks_[peer], ++unmerged_);
}

WriteBoard::LaneSet WriteBoard::take_watchers(uint16_t lane) {
  if (!std::exchange(lanes_[lane].has_moved, false)) return 0;
  return lanes_[lane].watchers.exchange(0) | LaneSet{1} << lane;
}

void WriteBoard::set_lacking(Token token, bool is_lacking) {
  for (KeyCounts* keys : {&lacking_[bucket_of(token)], &any_}) {
    keys->all += is_lacking ? 1 : -1;
    keys->pressing += is_lacking ? 1 : -1;
  }
}

void WriteBoard::set_aside(Token token, NodeIndex writer, bool is_aside) {
  if (is_aside) ++aside_[writer];
  for (KeyCounts* keys : {&lacking_[bucket_of(token)], &any_}) keys->pressing += is_aside ? -1 : 1;
  if (!is_aside) --aside_[writer];
}

}  // namespace dyno
