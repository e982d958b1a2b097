// SPDX-License-Identifier: Apache-2.0
//
// Merges the facts of counters (shared_counter.h), and keeps the strings, fields and scores that
// clients see equal to their sums.
#include <algorithm>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "engine/replica/delta/delta_kinds.h"
#include "engine/replica/key_merge.h"
#include "engine/types/hash/hash.h"
#include "engine/types/zset/zset.h"

namespace dyno {
namespace {

// Counters that are unpacked at once. A deletion or an expiry may concern a million.
constexpr size_t kOpenMax = 1024;

}  // namespace

// Merges all facts of a counter at once: a change takes time in proportion to the counter's actors,
// of which a frame may have many.
void KeyMerge::merge_counters() {
  if (counter_facts_.empty()) return;
  replica_.counts().note_counters(counter_facts_.size());
  auto counter_of = [](const CounterFact& each) {
    return std::tuple(each.type, each.fact->element);
  };
  std::sort(counter_facts_.begin(), counter_facts_.end(),
            [&](const auto& a, const auto& b) { return counter_of(a) < counter_of(b); });
  size_t merged = 0;
  for (auto first = counter_facts_.begin(); first != counter_facts_.end();) {
    auto end = std::find_if(first, counter_facts_.end(), [&](const CounterFact& each) {
      return counter_of(each) != counter_of(*first);
    });
    merge_counter({first, end});
    if (++merged % kOpenMax == 0) state_->counters->pack();
    first = end;
  }
  counter_facts_.clear();
}

bool KeyMerge::add_to_counter(SharedCounter& counter, std::span<const CounterFact> facts) {
  const Fact& first = *facts.front().fact;
  if (facts.size() == 1 && first.kind == FactKind::kTotal) {
    state_.change_total(first.element, counter, first.total.actor,
                        [&] { counter.add_total(first.total); });
    return false;
  }
  std::vector<Total> totals;
  std::vector<Total> observed;
  SharedCounter::Base written;
  for (const auto& [_, fact] : facts) {
    if (fact->kind == FactKind::kObserved) {
      observed.push_back(fact->total);
    } else if (fact->kind == FactKind::kTotal) {
      totals.push_back(fact->total);
    } else {
      const bool exists = !is_removal(fact->kind);
      written = std::max(written, {fact->stamp, exists, std::string(fact->value), fact->score});
    }
  }
  const bool is_written = written.stamp != 0;
  state_.change_counter(first.element, counter, [&] {
    counter.add(std::move(totals), std::move(observed));
    (void)counter.set_base(std::move(written));
  });
  return is_written;
}

void KeyMerge::merge_counter(std::span<const CounterFact> facts) {
  const Type type = facts.front().type;
  const std::string_view element = facts.front().fact->element;
  if (type == Type::kHash) expire_field(type, element);
  const bool is_mine = state_->type == type;
  for (const auto& [_, fact] : facts) {
    if (!is_mine && fact->kind == FactKind::kTotal) lose(*fact, state_->type_stamp);
  }
  SharedCounter* known = state_->counter(type, element);
  SharedCounter::Base live;
  const bool was_there = known == nullptr && is_mine && has_live(type, element, &live);
  SharedCounter& counter =
      known != nullptr ? *known : state_.make_counter(type, element, was_there, std::move(live));
  const bool is_written = add_to_counter(counter, facts);
  if (counter.totals().size() == SharedCounter::kActorsMax) {
    replica_.counts().full_counters.fetch_add(1, std::memory_order_relaxed);
  }
  if (is_written || !counter.has_unobserved(state_.cut(element, counter))) {
    state_.await_collection();
  }
  if (is_written && type == Type::kHash) end_field_deadline(type, element, counter.base().stamp);
  if (is_mine) refresh(type, element, counter);
}

void KeyMerge::refresh(Type type, std::string_view element, const SharedCounter& counter) {
  if (state_->type != type) return;
  if (type == Type::kHash) mark_lapsed_deadline(type, element);
  const SharedCounter::Cut cut = state_.cut(element, counter);
  if (!counter.is_alive(cut)) {
    if (!has_live(type, element)) return;
    if (type == Type::kHash) shelve_field_deadline(type, element);
    return remove_live(type, element);
  }
  if (type == Type::kZSet) return refresh_score(element, counter.score(cut));
  const std::string text = counter.text(cut);
  if (type == Type::kHash) return refresh_field(element, text, counter.base().stamp);
  SharedCounter::Base shown;
  if (!has_live(type, element, &shown) || text != shown.text) store_string(text);
}

void KeyMerge::refresh_field(std::string_view field, const std::string& text, Stamp base) {
  FieldSearch search;
  Hash hash(key(), &search);
  const FieldPlace place =
      key().is(Type::kHash) ? hash.fields().find(field, HashFields::kBeforeAll) : FieldPlace{};
  packed::Item::Buffer buffer;
  if (place && text == place.value().view(&buffer)) return;
  const bool is_timed = place && state_.field_deadline_stamp(Type::kHash, field) != 0;
  is_timed ? hash.add(field, text, int64_t{0}) : static_cast<void>(hash.set(field, text));
  if (!place) unshelve_field_deadline(Type::kHash, field, base);
  changed_ = true;
}

void KeyMerge::refresh_score(std::string_view member, double score) {
  const ZSetView::Place place = ZSet(key()).find(member);
  if (!place.found || place.score != score) store_score(place, member, score);
}

void KeyMerge::refresh_counters() {
  if (state_->counters == nullptr) return;
  auto refresh_one = [&](std::string_view name, const SharedCounter& counter) {
    refresh(counter.type(), ElementName::element_of(name), counter);
  };
  if (state_->type != Type::kHash) return state_->counters->for_each_unspent(refresh_one);
  // refresh() may shelve or restore a field's deadline, which changes its counter.
  std::vector<std::string> names;
  state_->counters->for_each_unspent(
      [&](std::string_view name, const SharedCounter&) { names.emplace_back(name); });
  size_t refreshed = 0;
  for (const std::string& name : names) {
    refresh_one(name, *state_->counters->find(name));
    if (++refreshed % kOpenMax == 0) state_->counters->pack();
  }
}

}  // namespace dyno
