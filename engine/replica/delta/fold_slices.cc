// SPDX-License-Identifier: Apache-2.0
#include "engine/replica/delta/fold_slices.h"

#include <algorithm>

#include "engine/base/bit_mix.h"
#include "engine/keyspace/name_hash.h"
#include "engine/replica/delta/delta_kinds.h"
#include "engine/types/data_type.h"

namespace dyno {
namespace {

// Every slice reads all frames, so there are no more than it takes for the facts of one to need so
// many times the frames' size.
constexpr size_t kTimesTheFrames = 2;
constexpr size_t kSlicesMax = 16;

}  // namespace

bool has_own_fold(const Fact& fact) {
  return is_part(fact) && data_type(type_of_part(fact)).format->fold != nullptr;
}

void FoldSlices::note(const Fact& fact) {
  constexpr size_t kFactsPerName = 61;
  if (is_of_stream(fact) && facts_ % kFactsPerName == 0) names_.push_back(fact.element);
  ++facts_;
  if (is_of_item(fact)) last_index_ = std::max<uint64_t>(last_index_, fact.item.index);
}

void FoldSlices::divide(size_t bytes, size_t facts_at_once) {
  const size_t by_memory = facts_ * sizeof(Fact) / (kTimesTheFrames * bytes + 1) + 1;
  slices_ = std::min({facts_ / facts_at_once + 1, by_memory, kSlicesMax});
  band_ = std::max<uint64_t>(facts_at_once, last_index_ / slices_ + 1);
  if (names_.empty()) return;
  std::ranges::sort(names_);
  std::vector<std::string_view> firsts;
  for (size_t i = 1; i < slices_; ++i) firsts.push_back(names_[i * names_.size() / slices_]);
  names_ = std::move(firsts);
}

size_t FoldSlices::facts_each() const {
  return slices_ == 1 ? facts_ : facts_ / slices_ * 9 / 8;
}

std::optional<Fact> FoldSlices::part_of(const Fact& fact, size_t slice) const {
  if (slices_ == 1) return fact;
  if (has_own_fold(fact)) return slice == 0 ? std::optional(fact) : std::nullopt;
  if (is_of_stream(fact)) {
    const auto own = std::ranges::upper_bound(names_, fact.element) - names_.begin();
    return static_cast<size_t>(own) == slice ? std::optional(fact) : std::nullopt;
  }
  if (!is_of_item(fact)) {
    const size_t own = fact.element.empty() ? 0 : NameHash()(fact.element) % slices_;
    return own == slice ? std::optional(fact) : std::nullopt;
  }
  const uint64_t band = (slice + (fact.item.stamp * kGoldenRatio >> 32)) % slices_;
  const bool is_range = fact.kind == FactKind::kItemGone && fact.item.is_pushed();
  const uint64_t first = std::max<uint64_t>(fact.item.index, band * band_);
  uint64_t end = uint64_t{fact.item.index} + (is_range ? fact.count : 1);
  if (band + 1 < slices_) end = std::min(end, (band + 1) * band_);
  if (first >= end) return std::nullopt;
  Fact part = fact;
  part.item.index = static_cast<uint32_t>(first);
  if (is_range) part.count = static_cast<uint32_t>(end - first);
  return part;
}

}  // namespace dyno
