// SPDX-License-Identifier: Apache-2.0
//
// The part of KeyFacts for comparisons of large keys: the latest changes, by the key's history, and
// what it would cost to send everything instead.
#include <map>
#include <vector>

#include "engine/replica/key_facts.h"
#include "engine/types/shared/pages.h"
#include "protocol/check.h"

namespace dyno {

bool KeyFacts::write_latest(const KeyHistory& history, uint64_t begin) {
  if (key().is(Type::kString)) return patches(history, begin);
  header();
  history.for_each(begin, [&](const KeyHistory::Element& each) {
    if (each.kind == KeyHistory::Element::Kind::kItem) items(each.item, each.count);
    if (each.kind == KeyHistory::Element::Kind::kNamed) element(each.name);
  });
  return true;
}

void KeyFacts::add_latest(const KeyHistory& history, uint64_t begin, Reach* reach) {
  const bool is_list = key().is(Type::kList);
  history.for_each(begin, [&](const KeyHistory::Element& each) {
    if (!is_list && each.kind == KeyHistory::Element::Kind::kNamed) reach->add_element(each.name);
    if (!is_list || each.kind != KeyHistory::Element::Kind::kItem) return;
    if (const auto index = state_->list->ids.find(each.item)) reach->add_ranks({*index, 1});
  });
}

bool KeyFacts::is_long(const HistoryLimits& limits) {
  if (!key().exists()) return false;
  Entry* entry = key().entry();
  const size_t length = key().is_cold() ? Reach(entry).size() : value_ops(entry).length(entry);
  if (key().is(Type::kString)) return length > limits.string_bytes_at_once;
  return length + state_.record().litter_count() > limits.elements_at_once;
}

bool KeyFacts::is_slow_to_copy(const HistoryLimits& limits) {
  constexpr size_t kSamples = 16;
  if (!key().exists() || key().is(Type::kString)) return false;
  if (key().is_cold()) return true;
  const Entry* entry = key().entry();
  return value_ops(entry).length(entry) + state_.record().litter_count() > limits.elements_copied ||
         value_ops(entry).memory_bytes(entry, kSamples) > limits.bytes_copied;
}

bool KeyFacts::is_too_large(const HistoryLimits& limits) {
  // So many that a few long elements do not mislead.
  constexpr size_t kSamples = 100'000;
  if (!key().exists() || key().is(Type::kString)) return false;
  const Entry* entry = key().entry();
  if (entry->encoding() == Encoding::kCold) return false;
  const uint64_t away_bytes = key().is_cold() ? pages_of(entry)->directory().away_bytes() : 0;
  return away_bytes + value_ops(entry).memory_bytes(entry, kSamples) > limits.whole_bytes_max;
}

// Follows the patches from the present string back to an earlier one: each names the version that
// it changed. Patches outside this chain have lost to one in it.
bool KeyFacts::patches(const KeyHistory& history, uint64_t begin) {
  std::map<Stamp, std::string_view> known;
  bool was_counted = false;
  history.for_each(begin, [&](const KeyHistory::Element& each) {
    if (each.kind == KeyHistory::Element::Kind::kPatch) known[each.item.stamp] = each.name;
    was_counted |= each.kind == KeyHistory::Element::Kind::kNamed;
  });
  if (was_counted) return false;
  if (known.empty()) {
    header();
    return true;
  }
  std::vector<Fact> chain;
  std::vector<Delta> deltas;
  Stamp stamp = state_->base;
  for (auto at = known.find(stamp); at != known.end(); at = known.find(stamp)) {
    DYNO_CHECK(read_frame(at->second, &deltas).empty());
    chain.push_back(deltas[0].facts[0]);
    // No writer patches a later version, but a malformed frame may claim so.
    if (chain.back().prev >= stamp) return false;
    stamp = chain.back().prev;
  }
  if (stamp == 0) return false;
  header();
  for (auto patch = chain.rbegin(); patch != chain.rend(); ++patch) add(*patch);
  return true;
}

}  // namespace dyno
