// SPDX-License-Identifier: Apache-2.0
#include "src/storage/slot_heat.h"

#include <algorithm>
#include <bit>
#include <functional>
#include <numeric>

namespace dyno {

void SlotHeat::add(SlotIndex slot) {
  counts_[slot].fetch_add(1, std::memory_order_relaxed);
  has_changed_.store(true, std::memory_order_relaxed);
}

std::optional<std::string> SlotHeat::take() {
  if (!has_changed_.exchange(false)) return std::nullopt;
  std::string bytes = classes();
  // An addition in between may be lost.
  for (std::atomic<uint32_t>& count : counts_) count.store(count.load() / 2);
  return bytes;
}

void SlotHeat::restore(std::string_view bytes) {
  constexpr unsigned kClassMax = 31;
  if (bytes.size() != kSlotCount) return;
  for (size_t slot = 0; slot < kSlotCount; ++slot) {
    const unsigned bits = std::min<unsigned>(static_cast<uint8_t>(bytes[slot]), kClassMax);
    counts_[slot].store((uint32_t{1} << bits) / 2);
  }
}

std::vector<SlotIndex> SlotHeat::order() const {
  std::vector<SlotIndex> slots(kSlotCount);
  std::iota(slots.begin(), slots.end(), SlotIndex{0});
  const std::string heat = classes();
  std::ranges::stable_sort(slots, std::greater(), [&](SlotIndex slot) { return heat[slot]; });
  return slots;
}

std::string SlotHeat::classes() const {
  std::string bytes;
  for (const std::atomic<uint32_t>& count : counts_) {
    bytes += static_cast<char>(std::bit_width(count.load()));
  }
  return bytes;
}

}  // namespace dyno
