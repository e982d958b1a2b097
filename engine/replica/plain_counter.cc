// SPDX-License-Identifier: Apache-2.0
#include "engine/replica/plain_counter.h"

#include <algorithm>
#include <utility>

#include "engine/execution/live_key.h"
#include "engine/replica/record/counter_bytes.h"
#include "engine/replica/record/inline_counter.h"
#include "engine/types/string.h"
#include "protocol/number.h"

namespace dyno {
namespace {

// Keeps the memory of its totals from one key to the next.
SharedCounter& thread_counter() {
  static thread_local SharedCounter counter(Type::kString);
  return counter;
}

}  // namespace

PlainCounter::PlainCounter(Replica& replica, SlotIndex slot, int db, std::string_view name)
    : replica_(replica),
      slot_(replica.slot(slot)),
      hash_(replica.key_hash(db, name)),
      shared_hash_(replica.hash().key(db, name)),
      flushed_(replica.flushed(db, name)),
      counter_(thread_counter()) {
  const InlineRecord row = slot_.find_with_notes(hash_);
  const uint64_t word = row.word;
  if (word == 0) {
    is_new_ = record_.is_live = true;
    record_.db = db;
    counter_.clear();
  } else if (row.is_counter()) {
    replica.read_inline(row, db, name, &record_, &counter_);
  } else if (ReplicaSlot::is_brief(word) &&
             ReplicaSlot::brief(word)->copy_counter(&record_, &counter_)) {
    brief_ = ReplicaSlot::brief(word);
  }
}

bool PlainCounter::is_plain(int64_t now_ms) const {
  if (!record_.is_live || slot_.history(hash_) != nullptr || replica_.faults().no_shortcuts ||
      replica_.faults().no_generations) {
    return false;
  }
  const std::vector<Total>& totals = counter_.totals();
  // A fraction may be rounded away while the sum is large, and show again later.
  if (counter_.base().exists && !parse_int64(counter_.base().text)) return false;
  return (record_.deadline_ms < 0 || record_.deadline_ms > now_ms) && record_.other_stamp == 0 &&
         counter_.observed().empty() && totals.size() < CounterBytes::kTotalsMax &&
         std::ranges::all_of(totals, [](const Total& total) { return total.sum.part == 0; });
}

std::string PlainCounter::text() const {
  return counter_.text({.base = std::max(record_.clear, flushed_)});
}

Digest PlainCounter::term_of(Actor actor) const {
  const auto total = std::ranges::find(counter_.totals(), actor, &Total::actor);
  if (total == counter_.totals().end()) return {};
  return total_term(replica_.hash(), shared_hash_, replica_.hash().element({}), *total, nullptr);
}

Total PlainCounter::add(Stamp stamp, Amount amount) {
  const Actor actor = replica_.actor_for(&counter_, stamp);
  slot_.digest -= term_of(actor);
  const Total total = counter_.add(actor, stamp, amount);
  slot_.digest += term_of(actor);
  store(stamp);
  return total;
}

bool PlainCounter::merge(const Total& total) {
  slot_.digest -= term_of(total.actor);
  const bool is_new = counter_.add_total(total);
  slot_.digest += term_of(total.actor);
  store(total.stamp);
  return is_new;
}

void PlainCounter::store(Stamp stamp) {
  record_.type_stamp = std::max(record_.type_stamp, stamp);
  record_.latest = std::max(record_.latest, stamp);
  if (is_new_) record_.deadline_stamp = stamp;
  BriefRecord* const old = brief_;
  const InlineRecord row = InlineCounter::of(record_, counter_, replica_.actor_numbers());
  if (row.word != 0) {
    BriefRecord::release(std::exchange(brief_, nullptr));
    slot_.set(hash_, row.word, row.notes);
  } else {
    brief_ = BriefRecord::write(record_, &counter_, old, {});
    if (brief_ != old) slot_.set(hash_, ReplicaSlot::word(brief_));
  }
  if ((old == nullptr) == (brief_ == nullptr)) return;
  replica_.counts().records.fetch_add(old == nullptr ? 1 : -1, std::memory_order_relaxed);
}

bool merge_plain_counter(Replica& replica, const Delta& delta, KeyHash hash, bool is_write,
                         int64_t now_ms) {
  if (delta.facts.empty() || delta.facts.size() > 2) return false;
  const Fact& fact = delta.facts.back();
  if (fact.kind != FactKind::kTotal || fact.type != Type::kString) return false;
  PlainCounter state(replica, hash.slot(), delta.db, delta.key);
  if (!state.is_plain(now_ms) || state.is_new() != (delta.facts.size() == 2)) return false;
  const Fact no_deadline{.kind = FactKind::kDeadline, .stamp = fact.stamp, .number = -1};
  if (state.is_new() &&
      (delta.facts.front() != no_deadline || fact.stamp < replica.flushed(delta.db, delta.key))) {
    return false;
  }
  LiveKey live(replica.executor(), delta.db, delta.key, hash, INT64_MIN);
  live.context().now_ms = now_ms;
  Key& key = live.key();
  if (is_write) key.touch();
  if (!state.merge(fact.total)) return true;
  const std::string text = state.text();
  String::Buffer buffer;
  if (key.exists() && text == String(key).view(&buffer)) return true;
  String(key).assign(text, {DeadlineChange::Kind::kKeep});
  key.changed();
  return true;
}

}  // namespace dyno
