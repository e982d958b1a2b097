// SPDX-License-Identifier: Apache-2.0
//
// The second stage of a pull: gets the peer's lists of (key, version) for the slots that differ,
// page by page, and finds the keys that this node has in another version, or not at all.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "protocol/peer_message.h"
#include "ring/core/machine.h"
#include "ring/core/slot_store.h"
#include "ring/repair/pull/pull_questions.h"
#include "ring/repair/pull/pull_throttle.h"
#include "ring/repair/pull/slot_chunks.h"

namespace dyno {

struct WantedKeys {
  TokenRange range;
  SlotIndex slot = 0;
  std::vector<uint64_t> hashes;
};

class KeyLister {
 public:
  explicit KeyLister(SlotStore& store) : store_(store) {}

  void add(const SlotChunk& chunk);
  // False: nothing was asked, since the store cannot compare the lists yet. REQUIRES: !empty().
  [[nodiscard]] bool ask(Now now, PullThrottle::Step step, PullQuestions& questions);

  // These three are about the oldest question.
  [[nodiscard]] SlotIndex next_slot() const { return pages_.front().slot; }
  // True if a long command has taken the slot since. The answer is dropped then, and the slot will
  // be listed again.
  [[nodiscard]] bool defer_if_taken();
  // `is_sound`: the peer can read all keys of the slot. Nothing if the answer is broken.
  [[nodiscard]] std::optional<WantedKeys> take(const ListAnswer& answer, bool is_sound);

  [[nodiscard]] bool empty() const { return pages_.empty(); }
  [[nodiscard]] size_t slots_left() const { return pages_.size(); }

 private:
  struct Page {
    TokenRange range;
    SlotIndex slot = 0;
    uint64_t first_hash = 0;
    bool is_begun = false;  // The store's prepare_list() was called.
  };

  [[nodiscard]] Page pop();

  SlotStore& store_;
  std::deque<Page> pages_;  // The next one of each slot.
};

}  // namespace dyno
