// SPDX-License-Identifier: Apache-2.0
//
// The first stage of a pull: finds the slots that differ from the peer's, by sums over ranges and
// then by the digests of slots. Equal data costs a few KiB and one or two exchanges.
//
// A demanded pull compares once, tombstones included. In the background a slot counts as different
// only if it differs at each of several looks within a second, since writes on their way make most
// slots differ for a moment. A key that is written often may differ at all of these, and may be
// large. So a slot that keeps changing gets many more looks, for kHotUs: one at which nothing is on
// its way is enough. If it still differs, and was pulled before, it is busy, and left to the
// streams.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "protocol/peer_message.h"
#include "ring/core/machine.h"
#include "ring/core/slot_store.h"
#include "ring/repair/pull/anti_entropy_options.h"
#include "ring/repair/pull/pull_questions.h"
#include "ring/repair/pull/slot_chunks.h"

namespace dyno {

class SlotComparer {
 public:
  static constexpr size_t kDigestsAtOnce = 8;
  // How many keys with tombstones one question covers, unless its first slots have more: comparing
  // them blocks both nodes.
  static constexpr size_t kTombstoneKeys = 50'000;
  static constexpr int kLooks = 5;
  static constexpr int64_t kNextLookUs = 250 * kMicrosPerMs;
  static constexpr int64_t kHotUs = 2000 * kMicrosPerMs;
  static constexpr int64_t kNextHotLookUs = 20 * kMicrosPerMs;

  // `busy`: the slots that differed in the last background pull.
  SlotComparer(SlotStore& store, bool is_background, std::span<const SlotIndex> busy,
               AntiEntropyCounts& counts);

  void add(SlotChunk chunk);
  // False: this look has nothing left to compare.
  [[nodiscard]] bool ask(Now now, PullQuestions& questions);
  // Returns how long to wait before it, or nothing if no slot needs one. REQUIRES: ask() is false.
  [[nodiscard]] std::optional<int64_t> begin_next_look();

  // Both take the answer to the oldest question.
  void take_ranges(const DigestsAnswer& answer);
  // Returns the slots whose keys are to be listed.
  [[nodiscard]] SlotChunk take_digests(Now now, const DigestsAnswer& answer);

  // Those that differed at every look, busy or not.
  [[nodiscard]] const std::vector<SlotIndex>& differed() const { return differed_; }
  [[nodiscard]] size_t chunks_left() const { return ranges_.size() + chunks_.size(); }
  [[nodiscard]] uint64_t slots_left() const;

 private:
  using Versions = std::map<SlotIndex, Version>;

  // How many of the chunks to ask about at once.
  [[nodiscard]] size_t count_of(const std::deque<SlotChunk>& chunks, size_t most) const;
  void ask_digests(Now now, PullQuestions& questions);
  void ask_ranges(Now now, PullQuestions& questions);
  // Takes the slots that are to be looked at again out of those that differ.
  void keep_for_next_look(Now now, SlotChunk* differ);
  [[nodiscard]] Version live_version(SlotIndex slot) const;
  // Whether the slot is among these, and its data here has another version by now.
  [[nodiscard]] bool has_changed(const Versions& versions, SlotIndex slot) const;

  SlotStore& store_;
  // Tombstones are not compared then, since nodes drop them at different times.
  const bool is_background_;
  AntiEntropyCounts& counts_;
  std::deque<SlotChunk> ranges_;  // Their sums are to be compared.
  std::deque<SlotChunk> chunks_;  // Their digests are to be compared.
  size_t ranges_asked_ = 0;       // By the last question about ranges.
  int look_ = 1;                  // Up to kLooks, and more for hot slots.
  int64_t hot_until_us_ = 0;
  std::vector<SlotChunk> look_again_;
  Versions busy_;     // As they were here at the start.
  Versions watched_;  // As they were here at the look before kLooks.
  std::vector<SlotIndex> differed_;
};

}  // namespace dyno
