// SPDX-License-Identifier: Apache-2.0
#include "engine/replica/record/element_stamps.h"

#include <algorithm>

namespace dyno {
namespace {

constexpr uint8_t kMany = 55;
// With more keys of 16 bits, too many later elements would meet one and need their whole hash.
constexpr size_t kShortestMax = 128;

// Each key has the bits that the map uses as a tag, and the lowest ones, which select a block.
constexpr uint64_t kTagBits = uint64_t{0xff} << (StampMap::kHashBits - 8);

// Keys of different lengths must never be equal, so the further bits of a key are never all 0.
uint64_t further_bits(uint64_t hash, unsigned from, unsigned to) {
  return std::max(hash & ((uint64_t{1} << to) - (uint64_t{1} << from)), uint64_t{1} << from);
}
uint64_t shortest_key(uint64_t hash) {
  return hash & (kTagBits | 0xff);
}
uint64_t short_key(uint64_t hash) {
  return shortest_key(hash) | further_bits(hash, 8, 24);
}
uint64_t whole_key(uint64_t hash) {
  return short_key(hash) | further_bits(hash, 24, StampMap::kHashBits - 8);
}

uint8_t only_unlisted(uint64_t hash) {
  return static_cast<uint8_t>(kMany + 1 + shortest_key(hash) % (UINT8_MAX - kMany));
}

}  // namespace

ElementStamps::Row ElementStamps::find(uint64_t hash) const {
  if (listed_.empty()) return {};
  const auto [key, stamp] =
      listed_.find_first({whole_key(hash), short_key(hash), shortest_key(hash)});
  return {key, stamp};
}

Stamp ElementStamps::get(uint64_t hash) const {
  const Stamp own = find(hash).stamp;
  return own != 0 ? own : base_;
}

void ElementStamps::add(uint64_t hash, Stamp stamp) {
  if (find(hash).stamp != 0) return listed_.set(whole_key(hash), stamp);
  if (unlisted_ == 0) return rebase(hash, stamp);
  // Where many are listed, a second unlisted element would cost later ones more than it saves.
  const bool may_share = needs_whole_hashes() || listed_.size() < kShortestMax;
  if (stamp == base_ && may_share) return count_unlisted(1);
  list(hash, stamp);
}

// REQUIRES: none of the element's keys is in the map.
void ElementStamps::list(uint64_t hash, Stamp stamp) {
  const bool differs = unlisted_ > kMany && unlisted_ != only_unlisted(hash);
  if (!differs) return listed_.set(whole_key(hash), stamp);
  listed_.set(listed_.size() < kShortestMax ? shortest_key(hash) : short_key(hash), stamp);
}

void ElementStamps::change(uint64_t hash, Stamp stamp) {
  const Row row = find(hash);
  if (row.stamp != 0 && stamp != base_) return listed_.set(row.key, stamp);
  row.stamp != 0 ? listed_.erase(row.key) : count_unlisted(-1);
  add(hash, stamp);
}

void ElementStamps::erase(uint64_t hash) {
  const Row row = find(hash);
  row.stamp != 0 ? listed_.erase(row.key) : count_unlisted(-1);
}

void ElementStamps::clear() {
  listed_.clear();
  base_ = 0;
  unlisted_ = 0;
}

size_t ElementStamps::count() const {
  return listed_.size() + (unlisted_ > kMany ? 1 : unlisted_);
}

bool ElementStamps::needs_whole_hashes() const {
  return unlisted_ != 0 && unlisted_ <= kMany;
}

void ElementStamps::relist(std::span<const std::pair<uint64_t, Stamp>> elements) {
  clear();
  for (const auto& [hash, stamp] : elements) {
    unlisted_ == 0 || find(hash).stamp != 0 ? add(hash, stamp) : list(hash, stamp);
  }
}

void ElementStamps::count_unlisted(int change) {
  if (unlisted_ == kMany) return;
  unlisted_ = static_cast<uint8_t>(std::max((unlisted_ > kMany ? 1 : unlisted_) + change, 0));
}

// No element has the base, so this one takes it. If one command has written all others, too, as
// happens to objects that are stored as hashes, none needs to be listed.
void ElementStamps::rebase(uint64_t hash, Stamp stamp) {
  base_ = stamp;
  unlisted_ = only_unlisted(hash);
  if (listed_.empty() || listed_.size() >= kMany) return;
  bool are_alike = true;
  listed_.for_each([&](uint64_t, Stamp each) { are_alike &= each == stamp; });
  if (!are_alike) return;
  count_unlisted(static_cast<int>(listed_.size()));
  listed_.clear();
}

}  // namespace dyno
