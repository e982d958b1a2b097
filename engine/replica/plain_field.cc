// SPDX-License-Identifier: Apache-2.0
#include "engine/replica/plain_field.h"

#include <algorithm>

#include "engine/execution/live_key.h"
#include "engine/replica/plain_counter.h"
#include "engine/types/hash/hash.h"

namespace dyno {
namespace {

// Keep their memory from one key to the next.
struct FieldScratch {
  FewCounters others;
  SharedCounter counter{Type::kHash};
};
FieldScratch& field_scratch() {
  static thread_local FieldScratch scratch;
  return scratch;
}

}  // namespace

PlainField::PlainField(Replica& replica, SlotIndex slot, int db, std::string_view name,
                       std::string_view field)
    : replica_(replica),
      slot_(replica.slot(slot)),
      hash_(replica.key_hash(db, name)),
      shared_hash_(replica.hash().key(db, name)),
      flushed_(replica.flushed(db, name)),
      field_(field),
      element_(Type::kHash, field),
      brief_(slot_.find_brief(hash_)),
      edit_(brief_, Type::kHash),
      others_(field_scratch().others),
      counter_(field_scratch().counter) {
  is_found_ = edit_.is_plain(0) && slot_.history(hash_) == nullptr &&
              !replica.faults().no_shortcuts && !replica.faults().no_generations &&
              edit_.copy_counters(&others_) && others_.take(element_, &counter_) &&
              !counter_.totals().empty() && is_plain_sum(counter_);
}

std::string PlainField::text() const {
  return counter_.text({.base = std::max(edit_.clear(), flushed_)});
}

Total PlainField::total_of(Actor actor) const {
  const auto total = std::ranges::find(counter_.totals(), actor, &Total::actor);
  return total == counter_.totals().end() ? Total{} : *total;
}

std::optional<Total> PlainField::add(Stamp stamp, Amount amount) {
  const Actor actor = replica_.actor_for(&counter_, stamp);
  const Total before = total_of(actor);
  const Total total = counter_.add(actor, stamp, amount);
  return store(before, total) ? std::optional(total) : std::nullopt;
}

std::optional<bool> PlainField::merge(const Total& total) {
  const Total before = total_of(total.actor);
  if (!counter_.add_total(total) || !store(before, total)) return std::nullopt;
  return before.sum != total.sum;
}

bool PlainField::store(const Total& before, const Total& after) {
  if (!others_.add(element_, counter_)) return false;
  const DigestHash& hash = replica_.hash();
  const uint64_t element = hash.element(field_);
  Digest change = total_term(hash, shared_hash_, element, after, nullptr);
  if (before.stamp != 0) change -= total_term(hash, shared_hash_, element, before, nullptr);
  slot_.digest += change;
  const BriefRecord* brief = edit_.set_counters(others_, after.stamp, change);
  if (brief != brief_) slot_.set(hash_, ReplicaSlot::word(brief));
  return true;
}

bool merge_plain_field(Replica& replica, const Delta& delta, KeyHash hash, bool is_write,
                       int64_t now_ms) {
  if (delta.facts.size() != 1) return false;
  const Fact& fact = delta.facts.front();
  if (fact.kind != FactKind::kTotal || fact.type != Type::kHash || fact.total.sum.has_part()) {
    return false;
  }
  PlainField state(replica, hash.slot(), delta.db, delta.key, fact.element);
  if (!state.is_plain(now_ms)) return false;
  LiveKey live(replica.executor(), delta.db, delta.key, hash, INT64_MIN);
  Key& key = live.key();
  if (!key.is(Type::kHash) || key.is_cold()) return false;
  const std::optional<bool> has_changed = state.merge(fact.total);
  if (!has_changed) return false;
  live.context().now_ms = now_ms;
  if (is_write) key.touch();
  if (!*has_changed) return true;
  (void)Hash(key).set(fact.element, state.text());
  key.changed();
  return true;
}

}  // namespace dyno
