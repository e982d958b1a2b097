// SPDX-License-Identifier: Apache-2.0
#include "src/peers/store/key_indexes.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

namespace dyno {
namespace {

constexpr size_t kBucketKeys = 1024;
constexpr size_t kKeptNameBytes = 64;

// Peers list and pull some slots at a time, more if they are small, and then none for long.
constexpr size_t kIndexesMax = 64;
constexpr size_t kSmallIndexesMax = 512;
constexpr size_t kSmallIndexKeys = 512;
constexpr int64_t kAllUnusedMs = 10'000;
// The next page of a slot waits while the keys of others are pulled.
constexpr int64_t kUnusedMs = 120'000;

}  // namespace

KeyIndex::KeyIndex(Replica& replica, SlotIndex slot)
    : walk_(slot), buckets_(replica.slot(slot).keys().size() / kBucketKeys + 1) {
  if (buckets_.size() == 1) buckets_[0].reserve(replica.slot(slot).keys().size());
}

void KeyIndex::build_some(Replica& replica) {
  if (!walk_.has_ended()) {
    return walk_.step(replica, [&](int db, std::string_view name) {
      const uint64_t hash = replica.hash().key(db, name);
      buckets_[bucket_of(hash)].push_back(
          {hash, replica.key_hash(db, name),
           position_in_slot(replica.keyspace().hash(name).inner, db), keep_name(db, name)});
    });
  }
  for (size_t keys = 0; !is_built() && keys < SlotWalk::kStepKeys; ++sorted_) {
    std::vector<IndexedKey>& bucket = buckets_[sorted_];
    keys += bucket.size();
    const auto hashes = [](const IndexedKey& key) {
      return std::pair(key.listed_hash, key.key_hash);
    };
    std::ranges::sort(bucket, {}, hashes);
    const auto is_same = [&](const auto& a, const auto& b) { return hashes(a) == hashes(b); };
    bucket.erase(std::unique(bucket.begin(), bucket.end(), is_same), bucket.end());
    if (buckets_.size() > 1) bucket.shrink_to_fit();
    size_ += bucket.size();
  }
}

uint32_t KeyIndex::keep_name(int db, std::string_view name) {
  const bool is_small = buckets_.size() == 1 && buckets_[0].size() < kBucketKeys;
  if (!is_small || name.size() > kKeptNameBytes) return 0;
  names_ += name;
  names_ += static_cast<char>(name.size());
  names_ += static_cast<char>(db >> 8);
  names_ += static_cast<char>(db);
  return static_cast<uint32_t>(names_.size());
}

std::optional<ReplicaSlot::KeyName> KeyIndex::name_of(const IndexedKey& key) const {
  if (key.name_end == 0) return std::nullopt;
  const size_t end = key.name_end - 3;
  const auto size = static_cast<size_t>(names_[end]);
  const int db = names_[end + 1] << 8 | static_cast<uint8_t>(names_[end + 2]);
  return ReplicaSlot::KeyName{db, std::string_view(names_).substr(end - size, size)};
}

size_t KeyIndex::seek(const std::vector<IndexedKey>& bucket, uint64_t hash) const {
  for (const size_t at : {sought_ + 1, sought_}) {
    const bool is_first = at == 0 || (at <= bucket.size() && bucket[at - 1].listed_hash < hash);
    if (is_first && (at == bucket.size() || bucket[at].listed_hash >= hash)) return sought_ = at;
  }
  const auto at = std::ranges::lower_bound(bucket, hash, {}, &IndexedKey::listed_hash);
  return sought_ = static_cast<size_t>(at - bucket.begin());
}

std::span<const IndexedKey> KeyIndex::find(uint64_t listed_hash) const {
  const std::vector<IndexedKey>& bucket = buckets_[bucket_of(listed_hash)];
  const auto first = bucket.begin() + static_cast<std::ptrdiff_t>(seek(bucket, listed_hash));
  auto end = first;
  while (end != bucket.end() && end->listed_hash == listed_hash) ++end;
  return {first, end};
}

std::optional<uint64_t> KeyIndex::first_from(uint64_t listed_hash) const {
  for (size_t i = bucket_of(listed_hash); i < buckets_.size(); ++i) {
    const size_t at = seek(buckets_[i], listed_hash);
    if (at != buckets_[i].size()) return buckets_[i][at].listed_hash;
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
  // Counting takes a walk over all of them.
  constexpr size_t kCountedEvery = 16;
  const bool is_due = slots_.size() >= kIndexesMax && slots_.size() % kCountedEvery == 0;
  if (is_due && !slots_.contains(slot)) make_room();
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
