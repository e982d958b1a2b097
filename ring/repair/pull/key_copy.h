// SPDX-License-Identifier: Apache-2.0
//
// A peer's states of some keys, which a pull (pull_round.h) sets aside instead of merging them. A
// key that the peer does not have has no state here.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <unordered_set>
#include <vector>

#include "protocol/repair_messages.h"
#include "ring/core/merge_store.h"
#include "ring/core/slot_set.h"

namespace dyno {

struct KeyCopy final : MergeStore {
  // Those of the listed keys that are wanted.
  [[nodiscard]] std::vector<uint64_t> among(std::span<const ListedKey> listed) const {
    std::vector<uint64_t> found;
    for (const ListedKey& key : listed) {
      if (hashes.contains(key.hash)) found.push_back(key.hash);
    }
    return found;
  }
  Applied apply(std::string_view /*frames*/, RackNumber /*writer*/) override {
    return {.refusal = Refusal::kBroken};
  }
  Applied apply_state(std::string_view frames) override {
    states += frames;
    return {};
  }

  SlotSet slots;
  std::unordered_set<uint64_t> hashes;  // As KeyDigest has them.
  std::string states;
  bool is_complete = false;
  bool is_damaged = false;  // The peer cannot read some keys of those slots.
};

}  // namespace dyno
