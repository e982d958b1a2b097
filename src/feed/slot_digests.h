// SPDX-License-Identifier: Apache-2.0
//
// For each slot, the digest (engine/replica/record/slot_digest.h) that its source had when the slot
// held what a feed has told of it. All replicas have that digest for that data, so a later feed
// can *keep* the slots that still have it, whichever node is their source. No I/O; for one thread.
//
//   note := slot:u16 digest:u64             little-endian; the slot's top bit: it is kept
#pragma once

#include <bitset>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/token.h"

namespace dyno {

class SlotDigests {
 public:
  using Slots = std::bitset<kSlotCount>;
  struct Note {
    void append_to(std::string* notes) const;
    // Removes the first one. Nothing at the end, or if it is malformed.
    [[nodiscard]] static std::optional<Note> take(std::string_view* notes);

    SlotIndex slot = 0;
    uint64_t digest = kUnknown;
    bool is_kept = false;
  };

  // No slot has this digest.
  static constexpr uint64_t kUnknown = 0;
  static constexpr size_t kBytes = kSlotCount * sizeof(uint64_t);

  // Nothing unless they are kBytes.
  [[nodiscard]] static std::optional<SlotDigests> of(std::string_view bytes);
  [[nodiscard]] std::string_view bytes() const;

  [[nodiscard]] uint64_t at(SlotIndex slot) const { return digests_[slot]; }
  [[nodiscard]] const Slots& kept() const { return kept_; }
  // False if they are malformed.
  [[nodiscard]] bool add(std::string_view notes);
  void forget() { digests_.assign(kSlotCount, kUnknown); }

 private:
  std::vector<uint64_t> digests_ = std::vector<uint64_t>(kSlotCount, kUnknown);
  Slots kept_;
};

}  // namespace dyno
