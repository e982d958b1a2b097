// SPDX-License-Identifier: Apache-2.0
#include "src/peers/key_indexes.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

namespace dyno {
namespace {

constexpr size_t kBucketKeys = 1024;

// Peers list and pull some slots at a time, more if they are small, and then none for long.
constexpr size_t kIndexesMax = 64;
constexpr size_t kSmallIndexesMax = 512;
constexpr size_t kSmallIndexKeys = 512;
constexpr int64_t kAllUnusedMs = 10'000;
// The next page of a slot waits while the keys of others are pulled.
constexpr int64_t kUnusedMs = 120'000;

}  // namespace

KeyIndex::KeyIndex(Replica& replica, SlotIndex slot)
    : walk_(slot), buckets_(replica.slot(slot).keys().size() / kBucketKeys + 1) {}

void KeyIndex::build_some(Replica& replica) {
  if (!walk_.has_ended()) {
    return walk_.step(replica, [&](int db, std::string_view name) {
      const uint64_t hash = replica.hash().key(db, name);
      buckets_[bucket_of(hash)].push_back(
          {hash, replica.key_hash(db, name),
           position_in_slot(replica.keyspace().hash(name).inner, db)});
    });
  }
  for (size_t keys = 0; !is_built() && keys < SlotWalk::kStepKeys; ++sorted_) {
    std::vector<IndexedKey>& bucket = buckets_[sorted_];
    keys += bucket.size();
    std::ranges::sort(bucket);
    bucket.erase(std::unique(bucket.begin(), bucket.end()), bucket.end());
    if (buckets_.size() > 1) bucket.shrink_to_fit();
    size_ += bucket.size();
  }
}

std::span<const IndexedKey> KeyIndex::find(uint64_t listed_hash) const {
  const std::vector<IndexedKey>& bucket = buckets_[bucket_of(listed_hash)];
  const auto first = std::ranges::lower_bound(bucket, listed_hash, {}, &IndexedKey::listed_hash);
  auto end = first;
  while (end != bucket.end() && end->listed_hash == listed_hash) ++end;
  return {first, end};
}

std::optional<uint64_t> KeyIndex::first_from(uint64_t listed_hash) const {
  for (size_t i = bucket_of(listed_hash); i < buckets_.size(); ++i) {
    const auto at =
        std::ranges::lower_bound(buckets_[i], listed_hash, {}, &IndexedKey::listed_hash);
    if (at != buckets_[i].end()) return at->listed_hash;
  }
  return std::nullopt;
}

void KeyIndexes::renew(SlotIndex slot, int64_t now_ms) {
  if (SlotWalk::is_long(replica_, slot)) {
    use(slot, now_ms).next.emplace(replica_, slot);
  } else {
    slots_.erase(slot);
  }
}

bool KeyIndexes::prepare(SlotIndex slot, int64_t now_ms) {
  if (!slots_.contains(slot) && !SlotWalk::is_long(replica_, slot)) return true;
  Kept& kept = use(slot, now_ms);
  if (kept.next || !kept.built) build_some(slot, kept);
  return !kept.next;
}

const KeyIndex& KeyIndexes::of(SlotIndex slot, int64_t now_ms) {
  Kept& kept = use(slot, now_ms);
  while (!kept.built) build_some(slot, kept);
  return *kept.built;
}

void KeyIndexes::drop_unused(int64_t now_ms) {
  if (std::exchange(looked_ms_, now_ms) == now_ms) return;
  if (std::abs(now_ms - used_ms_) > kAllUnusedMs) return slots_.clear();
  std::erase_if(
      slots_, [&](const auto& each) { return std::abs(now_ms - each.second.used_ms) > kUnusedMs; });
}

KeyIndexes::Kept& KeyIndexes::use(SlotIndex slot, int64_t now_ms) {
  if (slots_.size() >= kIndexesMax && !slots_.contains(slot)) make_room();
  Kept& kept = slots_[slot];
  kept.used_ms = used_ms_ = now_ms;
  return kept;
}

void KeyIndexes::build_some(SlotIndex slot, Kept& kept) {
  if (!kept.next) kept.next.emplace(replica_, slot);
  kept.next->build_some(replica_);
  if (kept.next->is_built()) kept.built = std::exchange(kept.next, std::nullopt);
}

// Those of long slots stay: a peer that is in the middle of one would have it built at once.
void KeyIndexes::make_room() {
  size_t count = 0;
  size_t large = 0;
  for (const auto& [slot, kept] : slots_) {
    if (kept.is_long()) continue;
    ++count;
    large += kept.built && kept.built->size() > kSmallIndexKeys ? 1 : 0;
  }
  if (large < kIndexesMax && count < kSmallIndexesMax) return;
  std::erase_if(slots_, [](const auto& each) { return !each.second.is_long(); });
}

}  // namespace dyno
