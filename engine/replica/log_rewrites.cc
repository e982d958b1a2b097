// SPDX-License-Identifier: Apache-2.0
#include "engine/replica/log_rewrites.h"

#include <algorithm>
#include <utility>

#include "engine/base/bit_mix.h"
#include "engine/keyspace/value.h"

namespace dyno {
namespace {

// What a fact takes in the log besides its value, about.
constexpr size_t kFactBytes = 64;
// What a rewrite costs however small the value is.
constexpr size_t kFixedBytes = size_t{64} << 10;
// Patches may add to a string instead of replacing its bytes, so only this share of theirs counts.
constexpr size_t kPatchedShare = 4;
// Fewer elements are read back within some milliseconds.
constexpr size_t kClearedMin = 4096;
constexpr size_t kBytesPerCleared = 4;

}  // namespace

// By lot, so that no string needs a count of its patches: the odds that the budget is enough are
// the cost of the patch to that of the rewrite.
void LogRewrites::note_patch(int db, std::string_view name, const Fact& patch) {
  uint64_t seed = patch.stamp;
  const uint64_t lot = (split_mix(&seed) >> 32) + 1;
  const uint64_t bytes = ((kFactBytes + patch.value.size() / kPatchedShare) << 32) / lot;
  if (bytes > kFixedBytes) note(db, name, bytes - kFixedBytes);
}

void LogRewrites::note_clear(const KeyState& state) {
  const KeyRecord& record = state.record();
  // Small collections keep no digest.
  if (!record.is_live || !record.keeps_digest) return;
  const size_t length = state.length().value_or(kClearedMin);
  if (length >= kClearedMin) note(record.db, state.name(), length * kBytesPerCleared);
}

// One transaction may give many reasons for one key.
void LogRewrites::note(int db, std::string_view name, size_t budget_bytes) {
  size_t& budget = budgets_[{db, std::string(name)}];
  budget = std::max(budget, budget_bytes);
}

void LogRewrites::rewrite(Replica& replica, int64_t unix_ms) {
  for (const auto& [key, budget_bytes] : std::exchange(budgets_, {})) {
    const auto& [db, name] = key;
    if (replica.undo_logs().covers(replica.key_hash(db, name))) continue;
    const SlotIndex slot = replica.keyspace().hash(name).slot();
    const size_t litter_bytes = KeyState(replica, slot, db, name)->litter_count() * kFactBytes;
    if (litter_bytes < budget_bytes &&
        is_quick_to_log(replica.keyspace(), db, name, budget_bytes - litter_bytes)) {
      replica.log_anew(slot, db, name, unix_ms);
    }
  }
}

bool is_quick_to_log(const Keyspace& keyspace, int db, std::string_view name, size_t bytes_max) {
  constexpr size_t kBytesMax = size_t{32} << 20;
  constexpr size_t kSamples = 64;
  const uint64_t* word = keyspace.find_word(keyspace.hash(name), db, name);
  if (word == nullptr) return true;
  if ((EntryTable::flags(*word) & kWordCold) != 0) return false;
  const Entry* entry = EntryTable::node(*word);
  return value_ops(entry).memory_bytes(entry, kSamples) <= std::min(bytes_max, kBytesMax);
}

}  // namespace dyno
