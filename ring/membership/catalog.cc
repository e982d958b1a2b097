// SPDX-License-Identifier: Apache-2.0
#include "ring/membership/catalog.h"

#include <algorithm>
#include <functional>
#include <tuple>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "protocol/check.h"

namespace dyno {
namespace {

// A node may draw many stamps in a millisecond, and must not get ahead of other nodes' clocks.
constexpr int kCountBits = 16;

uint64_t hash_of_entry(const CatalogEntry& entry) {
  const uint64_t head[] = {entry.kind, entry.stamp, entry.exists ? 1U : 0U,
                           XXH3_64bits(entry.name.data(), entry.name.size()),
                           XXH3_64bits(entry.value.data(), entry.value.size())};
  return XXH3_64bits(head, sizeof head);
}

// Two nodes may draw one stamp. A removal wins then.
auto rank_of_entry(const CatalogEntry& entry) {
  return std::tuple(entry.stamp, !entry.exists, entry.value);
}

}  // namespace

CatalogEntry Catalog::entry_of(const Items::value_type& item) {
  const auto& [key, state] = item;
  return {static_cast<uint8_t>(key.first), key.second, state.stamp, state.exists, state.value};
}

uint64_t Catalog::draw(int64_t unix_ms) {
  const auto time = static_cast<uint64_t>(std::max<int64_t>(stopped_ms_.value_or(unix_ms), 0));
  latest_ = std::max(latest_ + 1, time << kCountBits);
  return latest_;
}

void Catalog::put(CatalogKind kind, std::string_view name, std::optional<std::string_view> value,
                  int64_t unix_ms) {
  DYNO_CHECK(!name.empty());
  take({static_cast<uint8_t>(kind), name, draw(unix_ms), value.has_value(), value.value_or("")});
}

void Catalog::raise_floor(CatalogKind kind, uint64_t stamp) {
  take({static_cast<uint8_t>(kind), "", stamp, false, ""});
}

void Catalog::merge(const CatalogEntry& entry) {
  if (take(entry)) merged_[CatalogKind{entry.kind}].emplace(entry.name);
}

bool Catalog::take(const CatalogEntry& entry) {
  const CatalogKind kind{entry.kind};
  const auto floor = items_.find({kind, ""});
  if (floor != items_.end() && entry.stamp <= floor->second.stamp) return false;
  const auto [at, is_new] = items_.try_emplace({kind, std::string(entry.name)});
  if (!is_new && rank_of_entry(entry) <= rank_of_entry(entry_of(*at))) return false;
  Item& item = at->second;
  digest_ -= item.hash;
  item = {entry.stamp, entry.exists, std::string(entry.value), hash_of_entry(entry), ++edition_};
  digest_ += item.hash;
  latest_ = std::max(latest_, entry.stamp);
  if (!entry.name.empty()) return true;
  for (auto each = std::next(at); each != items_.end() && each->first.first == kind;) {
    const bool goes = each->second.stamp <= entry.stamp;
    if (goes) digest_ -= each->second.hash;
    each = goes ? items_.erase(each) : std::next(each);
  }
  return true;
}

std::optional<std::string_view> Catalog::find(CatalogKind kind, std::string_view name) const {
  const auto found = items_.find({kind, std::string(name)});
  if (found == items_.end() || !found->second.exists) return std::nullopt;
  return found->second.value;
}

int64_t Catalog::changed_ms(CatalogKind kind, std::string_view name) const {
  const auto found = items_.find({kind, std::string(name)});
  return found == items_.end() ? 0 : static_cast<int64_t>(found->second.stamp >> kCountBits);
}

std::vector<CatalogEntry> Catalog::existing(CatalogKind kind) const {
  std::vector<CatalogEntry> entries;
  for (auto each = items_.lower_bound({kind, ""});
       each != items_.end() && each->first.first == kind; ++each) {
    if (each->second.exists) entries.push_back(entry_of(*each));
  }
  std::ranges::stable_sort(entries, std::greater(), &CatalogEntry::stamp);
  return entries;
}

Catalog::Changes Catalog::changes_since(uint64_t edition, size_t bytes_max) const {
  std::map<uint64_t, CatalogEntry> later;
  for (const auto& item : items_) {
    if (item.second.edition > edition) later.emplace(item.second.edition, entry_of(item));
  }
  Changes changes{{}, edition_};
  size_t bytes = 0;
  for (const auto& [its_edition, entry] : later) {
    changes.entries.push_back(entry);
    bytes += sizeof entry + entry.name.size() + entry.value.size();
    if (bytes <= bytes_max) continue;
    changes.upto = its_edition;
    break;
  }
  return changes;
}

}  // namespace dyno
