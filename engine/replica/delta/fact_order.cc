// SPDX-License-Identifier: Apache-2.0
#include "engine/replica/delta/fact_order.h"

#include <algorithm>
#include <array>
#include <bit>
#include <utility>
#include <vector>

#include "engine/replica/delta/delta_kinds.h"

namespace dyno {
namespace {

constexpr FactGroup kGroups[] = {
    FactGroup::kClear,    FactGroup::kClear,     FactGroup::kDeadline,      FactGroup::kString,
    FactGroup::kString,   FactGroup::kRegisters, FactGroup::kTotal,         FactGroup::kObserved,
    FactGroup::kField,    FactGroup::kField,     FactGroup::kFieldDeadline, FactGroup::kMember,
    FactGroup::kMember,   FactGroup::kScore,     FactGroup::kScore,         FactGroup::kItem,
    FactGroup::kItemGone, FactGroup::kType,      FactGroup::kOtherType,     FactGroup::kClear,
    FactGroup::kPart,     FactGroup::kPart,      FactGroup::kPart,          FactGroup::kPart,
};

// The beginning of a fact's identity, as numbers of the same order: a normalized key (Graefe 2006).
// A fact is seven times as large, and its element lies elsewhere.
struct SortKey {
  uint32_t index;
  uint32_t group_and_type;
  std::array<uint64_t, 2> words;  // Of the element, or the side and the stamp of the item.
};

SortKey key_of(const Fact& fact, uint32_t index) {
  SortKey key{
      index, static_cast<uint32_t>(group_of(fact)) << 8 | static_cast<uint32_t>(fact.type), {}};
  if (is_of_item(fact)) {
    key.words = {fact.item.head ? 1U : 0U, fact.item.stamp};
  } else {
    fact.element.copy(reinterpret_cast<char*>(key.words.data()), sizeof(key.words));
    for (uint64_t& word : key.words) word = __builtin_bswap64(word);
  }
  return key;
}

// Moves each fact to the place of its key, along the cycles of that permutation.
void permute(std::span<Fact> facts, std::span<SortKey> keys) {
  for (uint32_t first = 0; first < keys.size(); ++first) {
    if (keys[first].index == first) continue;
    const Fact displaced = facts[first];
    for (uint32_t to = first; keys[to].index != to;) {
      const uint32_t from = std::exchange(keys[to].index, to);
      facts[to] = from == first ? displaced : facts[from];
      to = from;
    }
  }
}

}  // namespace

FactGroup group_of(const Fact& fact) {
  return kGroups[static_cast<size_t>(fact.kind)];
}

bool beats(const Fact& a, const Fact& b) {
  if (group_of(a) == FactGroup::kTotal || group_of(a) == FactGroup::kObserved) {
    return is_later(a.total, b.total);
  }
  if (a.stamp != b.stamp) return a.stamp > b.stamp;
  if (is_removal(a.kind) != is_removal(b.kind)) return is_removal(b.kind);
  if (a.kind != b.kind) return a.kind < b.kind;  // A value before the patches of its stamp.
  if (a.value != b.value) return a.value > b.value;
  if (a.number != b.number) return a.number > b.number;
  if (a.is_blessed != b.is_blessed) return a.is_blessed;
  if (a.count != b.count) return a.count > b.count;
  return std::bit_cast<uint64_t>(a.score) > std::bit_cast<uint64_t>(b.score);
}

void sort_facts(std::span<Fact> facts) {
  if (facts.size() < 2) return;
  std::vector<SortKey> keys;
  keys.reserve(facts.size());
  for (const Fact& fact : facts) keys.push_back(key_of(fact, static_cast<uint32_t>(keys.size())));
  std::sort(keys.begin(), keys.end(), [facts](const SortKey& a, const SortKey& b) {
    if (a.group_and_type != b.group_and_type) return a.group_and_type < b.group_and_type;
    if (a.words[0] != b.words[0]) return a.words[0] < b.words[0];
    if (a.words[1] != b.words[1]) return a.words[1] < b.words[1];
    const auto order = identity_of(facts[a.index]) <=> identity_of(facts[b.index]);
    return order != 0 ? order < 0 : beats(facts[a.index], facts[b.index]);
  });
  permute(facts, keys);
}

}  // namespace dyno
