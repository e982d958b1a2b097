// SPDX-License-Identifier: Apache-2.0
#include "engine/types/shared/member_index.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "protocol/check.h"

namespace dyno {
namespace {

constexpr size_t kChunkWordsMax = 512;
constexpr size_t kChunkStep = 32;

// Calls visit(word) once for each position, even if several members of the page have it.
template <class Visit>
void for_each_word(uint32_t handle, std::vector<uint32_t> positions, Visit&& visit) {
  std::sort(positions.begin(), positions.end());
  positions.erase(std::unique(positions.begin(), positions.end()), positions.end());
  for (uint32_t position : positions) visit(uint64_t{position} << 32 | handle);
}

}  // namespace

uint32_t MemberIndex::add(const Boundary& begin, std::vector<uint32_t> positions) {
  if (free_handles_.empty()) {
    free_handles_.push_back(static_cast<uint32_t>(begins_.size()));
    begins_.emplace_back();
  }
  const uint32_t handle = free_handles_.back();
  free_handles_.pop_back();
  begins_[handle] = begin;
  for_each_word(handle, std::move(positions), [this](uint64_t word) { insert(word); });
  return handle;
}

void MemberIndex::erase(uint32_t handle, std::vector<uint32_t> positions) {
  for_each_word(handle, std::move(positions), [this](uint64_t word) { erase(word); });
  begins_[handle] = {};
  free_handles_.push_back(handle);
}

void MemberIndex::for_each(uint32_t first, uint64_t end,
                           const std::function<void(const Boundary&)>& visit) const {
  const uint64_t least = uint64_t{first} << 32;
  for (auto at = std::prev(chunks_.upper_bound(least)); at != chunks_.end(); ++at) {
    const Chunk& chunk = at->second;
    auto word = std::lower_bound(chunk.begin(), chunk.end(), least);
    for (; word != chunk.end(); ++word) {
      if (*word >> 32 >= end) return;
      visit(begins_[static_cast<uint32_t>(*word)]);
    }
  }
}

void MemberIndex::insert(uint64_t word) {
  Chunk& chunk = std::prev(chunks_.upper_bound(word))->second;
  if (chunk.size() == chunk.capacity()) chunk.reserve(chunk.size() + kChunkStep);
  chunk.insert(std::lower_bound(chunk.begin(), chunk.end(), word), word);
  if (chunk.size() < kChunkWordsMax) return;
  const auto middle = chunk.begin() + kChunkWordsMax / 2;
  chunks_.emplace(*middle, Chunk(middle, chunk.end()));
  chunk.erase(middle, chunk.end());
  chunk.shrink_to_fit();
}

void MemberIndex::erase(uint64_t word) {
  const auto at = std::prev(chunks_.upper_bound(word));
  Chunk& chunk = at->second;
  const auto found = std::lower_bound(chunk.begin(), chunk.end(), word);
  DYNO_CHECK(found != chunk.end() && *found == word);
  chunk.erase(found);
  if (chunk.empty() && at != chunks_.begin()) {
    chunks_.erase(at);
  } else if (chunk.size() + 2 * kChunkStep < chunk.capacity()) {
    chunk.shrink_to_fit();
  }
}

}  // namespace dyno
