// SPDX-License-Identifier: Apache-2.0
#include "ring/repair/pull/slot_comparer.h"

#include <algorithm>
#include <utility>

#include "protocol/check.h"
#include "protocol/contains.h"

namespace dyno {

SlotComparer::SlotComparer(SlotStore& store, bool is_background, std::span<const SlotIndex> busy,
                           AntiEntropyCounts& counts)
    : store_(store), is_background_(is_background), counts_(counts) {
  DYNO_CHECK(is_background || busy.empty());
  for (const SlotIndex slot : busy) busy_[slot] = live_version(slot);
}

void SlotComparer::add(SlotChunk chunk) {
  DYNO_CHECK(!chunk.slots.empty() && chunk.slots.size() <= PullLimits::kChunkSlots);
  const bool may_sum = chunk.slots.size() > 1 && chunk.slots.size() == slots_in({chunk.range});
  (may_sum ? ranges_ : chunks_).push_back(std::move(chunk));
}

bool SlotComparer::ask(Now now, PullQuestions& questions) {
  if (chunks_left() == 0) return false;
  chunks_.empty() ? ask_ranges(now, questions) : ask_digests(now, questions);
  return true;
}

std::optional<int64_t> SlotComparer::begin_next_look() {
  DYNO_CHECK(chunks_left() == 0);
  if (look_again_.empty()) return std::nullopt;
  ++look_;
  for (SlotChunk& chunk : std::exchange(look_again_, {})) chunks_.push_back(std::move(chunk));
  return look_ > kLooks ? kNextHotLookUs : kNextLookUs;
}

size_t SlotComparer::count_of(const std::deque<SlotChunk>& chunks, size_t most) const {
  const size_t count = std::min(most, chunks.size());
  if (is_background_) return count;
  size_t keys = 0;
  for (size_t i = 0; i < count; ++i) {
    for (const SlotIndex slot : chunks[i].slots) keys += store_.tombstone_keys(slot);
    if (keys > kTombstoneKeys) return std::max<size_t>(i, 1);
  }
  return count;
}

void SlotComparer::ask_digests(Now now, PullQuestions& questions) {
  const size_t count = count_of(chunks_, kDigestsAtOnce);
  for (size_t i = 0; i < count; ++i) {
    const SlotChunk& chunk = chunks_[i];
    Digests digests{is_background_, chunk.range.first, chunk.range.last, {}};
    for (const SlotIndex slot : chunk.slots) {
      const auto [live, dead] = store_.digest(slot, chunk.range, is_background_);
      digests.slots.push_back({slot, live.low, live.high, dead.low, dead.high});
    }
    questions.ask(now, MessageKind::kDigests, digests);
  }
}

void SlotComparer::ask_ranges(Now now, PullQuestions& questions) {
  Ranges ranges{is_background_, {}};
  ranges_asked_ = count_of(ranges_, PullLimits::kRanges);
  for (size_t i = 0; i < ranges_asked_; ++i) {
    const TokenRange range = ranges_[i].range;
    const auto [live, dead] = range_digest(store_, range, is_background_);
    ranges.ranges.push_back({range.first, range.last, live.low, live.high, dead.low, dead.high});
  }
  questions.ask(now, MessageKind::kRanges, ranges);
}

void SlotComparer::take_ranges(const DigestsAnswer& answer) {
  const size_t count = std::exchange(ranges_asked_, 0);
  DYNO_CHECK(count > 0 && count <= ranges_.size());
  for (size_t i = 0; i < count; ++i) {
    if (contains(answer.differ, i)) chunks_.push_back(std::move(ranges_.front()));
    ranges_.pop_front();
  }
}

SlotChunk SlotComparer::take_digests(Now now, const DigestsAnswer& answer) {
  DYNO_CHECK(!chunks_.empty());
  SlotChunk differ = std::move(chunks_.front());
  chunks_.pop_front();
  std::vector<uint16_t> said = answer.differ;
  std::ranges::sort(said);
  std::erase_if(differ.slots,
                [&](SlotIndex slot) { return !std::ranges::binary_search(said, slot); });
  if (is_background_) keep_for_next_look(now, &differ);
  differed_.insert(differed_.end(), differ.slots.begin(), differ.slots.end());
  counts_.slots_busy +=
      std::erase_if(differ.slots, [this](SlotIndex slot) { return has_changed(busy_, slot); });
  counts_.slots_differed += differ.slots.size();
  return differ;
}

void SlotComparer::keep_for_next_look(Now now, SlotChunk* differ) {
  if (look_ == kLooks) hot_until_us_ = now.mono_us + kHotUs;
  SlotChunk again{differ->range, {}};
  std::erase_if(differ->slots, [&](SlotIndex slot) {
    if (look_ == kLooks - 1) watched_[slot] = live_version(slot);
    const bool is_hot = look_ >= kLooks && now.mono_us < hot_until_us_ &&
                        has_changed(watched_, slot) && !has_changed(busy_, slot);
    if (look_ >= kLooks && !is_hot) return false;
    again.slots.push_back(slot);
    return true;
  });
  if (!again.slots.empty()) look_again_.push_back(std::move(again));
}

Version SlotComparer::live_version(SlotIndex slot) const {
  return store_.digest(slot, kAllTokens, /*live_only=*/true).live;
}

bool SlotComparer::has_changed(const Versions& versions, SlotIndex slot) const {
  const auto found = versions.find(slot);
  return found != versions.end() && found->second != live_version(slot);
}

uint64_t SlotComparer::slots_left() const {
  uint64_t slots = 0;
  for (const SlotChunk& chunk : ranges_) slots += chunk.slots.size();
  for (const SlotChunk& chunk : chunks_) slots += chunk.slots.size();
  return slots;
}

}  // namespace dyno
