// SPDX-License-Identifier: Apache-2.0
#include "engine/commands/collection_limit.h"

#include <algorithm>
#include <random>
#include <vector>

#include "engine/execution/command.h"
#include "engine/keyspace/keyspace.h"
#include "engine/keyspace/value.h"
#include "engine/memory/memory.h"
#include "engine/paging/reach.h"
#include "engine/paging/stored_size.h"

namespace dyno {
namespace {

bool is_turn_to_measure(uint64_t added_bytes) {
  constexpr uint64_t kApartBytesMax = uint64_t{64} << 20;
  static thread_local uint64_t left_bytes = 0;
  if (added_bytes < left_bytes) [[likely]] {
    left_bytes -= added_bytes;
    return false;
  }
  // At fixed distances, a regular workload could always hit the same other key.
  static thread_local std::minstd_rand dice;
  left_bytes = dice() % kApartBytesMax;
  return true;
}

// Too little for one that cannot be near the limit. Pager::refusal() counts the pages on disk.
uint64_t stored_bytes_of(const Entry* collection, uint64_t added_bytes) {
  constexpr size_t kSampledElements = 65536;
  const uint64_t overhead = element_count(collection) * kStoredElementBytes;
  const auto all_bytes = static_cast<uint64_t>(std::max<int64_t>(memory::used_bytes(), 0));
  if (overhead + all_bytes + added_bytes <= kStoredBytesMax) return overhead;
  return overhead + value_ops(collection).memory_bytes(collection, kSampledElements);
}

}  // namespace

bool CollectionLimit::is_exceeded_by(Context& context, int db) {
  const CommandSpec& spec = *context.spec;
  if (context.limits.has_names_on_disk == 0 || (spec.flags & kDenyOom) == 0) return false;
  uint64_t added_bytes = 0;
  for (const std::string_view word : context.args) added_bytes += word.size() + kStoredElementBytes;
  const bool is_union = spec.name.ends_with("UNIONSTORE");
  const bool measures = is_turn_to_measure(added_bytes) || is_union;
  if (!measures && !has_full_.load(std::memory_order_relaxed)) [[likely]]
    return false;
  std::vector<int> indexes;
  // These replace a key, or make one that is no larger than their source.
  const bool cannot_grow = !is_union && (spec.keeps_cold(context.args) || spec.name == "COPY" ||
                                         spec.name.ends_with("STORE") || spec.name == "SORT");
  if (cannot_grow || !CommandTable::key_indexes(spec, context.args, &indexes)) return false;
  if (is_union) std::erase(indexes, 1);
  // LMOVE and its like take from their first key.
  if (!is_union && indexes.size() > 1) indexes.erase(indexes.begin());
  for (const int index : indexes) {
    const std::string_view name = context.args[static_cast<size_t>(index)];
    const uint64_t* word = context.keyspace.find_word(context.hash(name), db, name);
    const Entry* entry = word == nullptr ? nullptr : EntryTable::node(*word);
    if (entry == nullptr || entry->type() == Type::kString ||
        entry->encoding() == Encoding::kCold) {
      continue;
    }
    if (is_union) {
      added_bytes += stored_bytes_of(entry, added_bytes);
    } else if (is_full(entry, added_bytes, measures)) {
      return true;
    }
  }
  return added_bytes > kStoredBytesMax;
}

bool CollectionLimit::is_full(const Entry* collection, uint64_t added_bytes, bool measures) {
  const std::pair key(static_cast<int>(collection->db()), std::string(collection->key()));
  const uint64_t length = element_count(collection);
  const std::lock_guard lock(mutex_);
  const auto known = full_.find(key);
  if (known == full_.end() && !measures) return false;
  if (known != full_.end() && known->second == length) return true;
  const uint64_t bytes = stored_bytes_of(collection, added_bytes);
  if (bytes > kStoredBytesMax) {
    full_[key] = length;
  } else {
    full_.erase(key);
  }
  has_full_.store(!full_.empty());
  return bytes + added_bytes > kStoredBytesMax;
}

}  // namespace dyno
