// SPDX-License-Identifier: Apache-2.0
//
// Collection: drops a key's tombstones once every replica has every write up to their stamps. This
// changes neither visible data nor digests.
//
// A deadline only hides the increments of a counter, until a later write supersedes it. If a node
// dropped both, its next write could not state which increments it had seen, and replicas that
// still have them would show them again. So a write of its own makes the expiry final first.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "engine/replica/key_state.h"
#include "engine/replica/log_rewrites.h"
#include "engine/replica/record/element_stamps.h"
#include "engine/replica/replica_sketch.h"

namespace dyno {
namespace {

// Counters and deadlines of fields go in steps: a key may have a million, which would take seconds.
constexpr uint32_t kCollectedAtOnce = 3000;
constexpr uint32_t kCollectedMax = 30'000;
// Removed elements cost far less. A step takes a share of them, so that it keeps up with any queue.
constexpr size_t kGoneAtOnceMin = 30'000;
constexpr size_t kGoneShare = 32;

// A key is logged anew when the waste is so many times its size. A tombstone counts as one, since
// it only waits for a compaction. A counter counts as this many: its totals would stay for good.
constexpr uint32_t kWasteShare = 8;
// Fewer tombstones are read back within some milliseconds.
constexpr uint32_t kWasteMin = 4096;

// A share of many, or a key could gain them faster than it loses them.
uint32_t collected_at_once(size_t count) {
  constexpr size_t kSteps = 64;
  return static_cast<uint32_t>(std::clamp<size_t>(count / kSteps, kCollectedAtOnce, kCollectedMax));
}

// The removal of a field, just later than anything that its deadline may hide.
Fact removal_after(Type type, std::string_view field, const KeyRecord::FieldDeadline& deadline) {
  Stamp stamp = deadline.stamp + 1;
  if (stamp_rack(stamp) == 0) ++stamp;
  return {.kind = type == Type::kSet ? FactKind::kMemberGone : FactKind::kFieldGone,
          .stamp = stamp,
          .element = field};
}

// The stamp below which a key's expiry is made final.
Stamp expiry_stamp(const KeyRecord& record) {
  return make_stamp(record.deadline_ms, 0, 1);
}

// How many things of a key's elements collection may drop.
size_t collectable_count(const KeyRecord& record) {
  return record.litter_count() + (record.sketch == nullptr ? 0 : record.sketch->recent.size());
}

bool is_in_round(const auto& part) {
  return part != nullptr && !part->is_between_rounds();
}

bool is_small(KeyRecord& record) {
  constexpr size_t kElementsMax = 50;  // See ElementStamps::count().
  return record.list == nullptr &&
         ElementStamps(record).count() + collectable_count(record) <= kElementsMax;
}

}  // namespace

void KeyState::collect_list(Stamp horizon) {
  ListRecord& list = *record_->list;
  auto drop = [&](ItemIds& ids) {
    count_tombstones(-std::ssize(ids));
    ids.clear();
    list.gone.reset();
  };
  if (!list.dying.empty() && list.dying_stamp <= horizon) drop(list.dying);
  if (list.dying.empty() && !list.dead.empty()) {
    std::swap(list.dying, list.dead);
    list.dying_stamp = list.dead_stamp;
    if (list.dying_stamp <= horizon) drop(list.dying);
  }
  const bool is_list = record_->is_live && record_->type == Type::kList;
  if (!is_list && list.dead.empty() && list.dying.empty()) record_->list.reset();
}

bool KeyState::collect_counters(Stamp horizon, Stamp now, const Tell& tell) {
  KeyRecord& record = *record_;
  // No command removes increments that another type has hidden, once the key is gone.
  auto is_forsaken = [&](const SharedCounter& counter) {
    return !record.is_live && record.latest <= horizon && counter.type() != record.type &&
           counter.has_unobserved({});
  };
  const bool observes = record.counters->expiry_observed() == CounterMap::kObserving;
  std::vector<std::string> names;
  // What it observes goes into one frame.
  const uint32_t wanted = observes ? kCollectedAtOnce : collected_at_once(record.counters->size());
  const bool is_all =
      record.counters->visit_next(wanted, [&](std::string_view name, const SharedCounter& counter) {
        const SharedCounter::Cut cut = this->cut(ElementName::element_of(name), counter);
        const bool is_due = observes || counter.is_settling() || is_forsaken(counter) ||
                            !counter.has_unobserved({cut.base, 0});
        if (is_due) names.emplace_back(name);
        // A removal that increments have followed is in no digest of live data. Like any tombstone,
        // it must be compared until all replicas have it, and only keys that wait are.
        return is_due || (!counter.base().exists && counter.base().stamp > horizon);
      });
  for (const std::string& name : names) {
    SharedCounter& counter = *record.counters->find(name);
    std::string_view element = ElementName::element_of(name);
    if (is_forsaken(counter)) observe_older(element, counter, UINT64_MAX, tell);
    if (observes && counter.has_unobserved({})) {
      observe_older(element, counter, expiry_stamp(record), tell);
    }
    const SharedCounter::Cut cut = this->cut(element, counter);
    if (!counter.collect({cut.base, 0}, horizon, now)) continue;
    // Only the base is left: an ordinary element, or nothing.
    if (counter.type() == record.type && counter.has_base(cut)) {
      subtract(counter_terms(element, counter));
      put_element(element_hash(element), 0, counter.base().stamp);
    }
    record.counters->erase(name);
    record.log_waste += kWasteShare;
  }
  if (observes && is_all) record.counters->set_expiry_observed(HybridClock::furthest_ahead(now));
  if (record.counters->empty()) record.counters.reset();
  return is_all;
}

bool KeyState::is_log_mostly_waste() const {
  // The key is logged anew in one piece, with its slot locked.
  constexpr size_t kSizeMax = 200'000;
  const size_t erased = record_->log_waste / kWasteShare;
  const size_t litter = collectable_count(*record_);
  if (erased <= litter || replica_.log() == nullptr) return false;
  const std::optional<size_t> length = this->length();
  return length && erased > litter + *length && litter + *length <= kSizeMax;
}

KeyState::Tell KeyState::adding_to(FrameWriter& frame) const {
  return [this, &frame](const Fact& fact) { frame.add(record_->db, name_, fact); };
}

void KeyState::observe_older(std::string_view element, SharedCounter& counter, Stamp upto,
                             const Tell& tell) {
  for (const Total& total : counter.totals()) {
    if (total.stamp >= upto) continue;
    Fact fact{.kind = FactKind::kObserved, .type = counter.type(), .stamp = total.stamp};
    fact.element = element;
    fact.total = total;
    tell(fact);
  }
  change_counter(element, counter, [&] { counter.observe_older(upto); });
}

// A removal says again what earlier ones have observed, which helps a replica that these have not
// reached. With many counters, each removal would then cost as much as all before it, and keep
// their totals from being collected. The same goes for flushes, of which only the first repeats.
void KeyState::for_each_to_observe(
    const std::function<void(std::string_view, SharedCounter&)>& observe) {
  constexpr size_t kRepeatedMax = 16;
  if (record_->counters == nullptr) return;
  replica_.counts().note_counters(record_->counters->size());
  const bool repeats = record_->counters->size() <= kRepeatedMax && record_->latest > flushed_;
  const auto visit = [&](std::string_view name, SharedCounter& counter) {
    if (repeats || counter.has_unobserved({})) observe(ElementName::element_of(name), counter);
  };
  record_->counters->change_all(visit, /*with_spent=*/repeats);
}

void KeyState::settle_expiry(const Tell& tell) {
  const Stamp upto = expiry_stamp(*record_);
  for_each_to_observe([&](std::string_view element, SharedCounter& counter) {
    observe_older(element, counter, upto, tell);
  });
  // Last, since it ends the deadline: the facts may take several frames, and a replica would show
  // the counters of those that have not arrived.
  tell({.kind = FactKind::kClear, .stamp = upto});
  set_clear(upto);
}

void KeyState::settle_field_expiry(Type type, std::string_view field, const Tell& tell) {
  const KeyRecord::FieldDeadline deadline = *shelved_deadline(type, field);
  const Fact removal = removal_after(type, field, deadline);
  tell(removal);
  if (SharedCounter* counter = record_->counter(type, field)) {
    observe_older(field, *counter, first_stamp_of(deadline.at_ms), tell);
    change_counter(field, *counter, [&] { (void)counter->set_base({.stamp = removal.stamp}); });
    await_collection();
  } else {
    bury(type, field, removal.stamp);
  }
}

// Drops the deadline, and what it hid, once no extension can be on its way.
//
// Many counters are first observed in the steps of a round. Replicas share that work, since each
// passes over what another has observed. So the deadline stays until all have heard from all: a
// replica would show again what it has not heard of.
void KeyState::collect_deadline(Stamp horizon, Collected* collected) {
  const KeyRecord& record = *record_;
  const bool is_due = record.lapsed && first_stamp_of(record.deadline_ms) <= horizon &&
                      record.deadline_stamp <= horizon;
  if (CounterMap* counters = record.counters.get()) {
    if (is_due && counters->expiry_observed() > horizon) return;
    if (is_due && counters->expiry_observed() == 0 && counters->size() > kCollectedAtOnce) {
      if (counters->is_between_rounds()) counters->set_expiry_observed(CounterMap::kObserving);
      return;
    }
    counters->set_expiry_observed(0);
  }
  if (!is_due) return;
  if (record.counters != nullptr) {
    settle_expiry(adding_to(collected->told));
  } else {
    collected->forgot_more = true;
  }
  set_deadline(0, -1);
}

bool KeyState::collect_field_deadlines(Stamp horizon, Collected* collected) {
  if (record_->shelved_deadlines == nullptr) return true;
  std::vector<std::string> fields;
  const auto visit = [&](std::string_view name, const KeyRecord::FieldDeadline& deadline) {
    const Type type = ShelfName::type_of(name);
    const std::string_view field = ShelfName::element_of(name);
    if (deadline.stamp > horizon) return;
    if (deadline.lapsed && first_stamp_of(deadline.at_ms) > horizon) return;
    const SharedCounter* counter = deadline.lapsed ? record_->counter(type, field) : nullptr;
    if (counter != nullptr && counter->base().stamp <= deadline.stamp) {
      settle_field_expiry(type, field, adding_to(collected->told));
    } else if (deadline.at_ms >= 0) {
      collected->gone_fields.add(record_->db, name_, removal_after(type, field, deadline));
    }
    fields.emplace_back(name);
  };
  const uint32_t wanted = collected_at_once(record_->shelved_deadlines->size());
  const bool is_all = record_->shelved_deadlines->visit_next(wanted, visit);
  for (const std::string& name : fields) {
    drop_shelved_deadline(ShelfName::type_of(name), ShelfName::element_of(name));
  }
  return is_all;
}

bool KeyState::forget_gone(Stamp horizon, size_t wanted) {
  if (record_->gone == nullptr) return true;
  GoneElements& gone = *record_->gone;
  const auto before = std::ssize(gone);
  const bool is_all = gone.erase_until(replica_.hash(), horizon, wanted);
  count_tombstones(std::ssize(gone) - before);
  if (gone.empty()) record_->gone.reset();
  return is_all;
}

void KeyState::collect_sketch(Stamp horizon) {
  SketchRecord& sketch = *record_->sketch;
  for (const SketchRecord::Raised& raised : sketch.recent) {
    if (raised.stamp > horizon) break;
    sketch.folded = raised.stamp;
  }
  forget_raised(sketch, sketch.folded + 1);
}

// Whether something is left to drop later.
bool KeyState::awaits_more(Stamp horizon) const {
  const KeyRecord& record = *record_;
  if (record.gone != nullptr || record.shelved_deadlines != nullptr || record.lapsed ||
      record.clear > horizon) {
    return true;
  }
  // It stays as long as there are counters, which in a key that exists may be for ever.
  if (record.other_stamp > (record.is_live ? horizon : 0)) return true;
  if (record.list != nullptr && !(record.list->dead.empty() && record.list->dying.empty())) {
    return true;
  }
  if (record.sketch != nullptr && !record.sketch->recent.empty()) return true;
  return record.counters != nullptr && !record.counters->is_calm();
}

void KeyState::collect(Stamp horizon, Stamp early, Stamp now, Collected* collected) {
  KeyRecord& record = *record_;
  const size_t count_before = collectable_count(record);
  const int64_t tombstones_before = record.tombstone_count();
  early = std::max(early, horizon);
  // One round after the other, since side by side they might never end together: through the
  // removed elements, the deadlines of fields, and the counters.
  const bool is_at_counters = is_in_round(record.counters);
  if (!is_at_counters && !is_in_round(record.shelved_deadlines)) {
    collected->has_more = !forget_gone(early, std::max(kGoneAtOnceMin, count_before / kGoneShare));
  }
  collect_deadline(horizon, collected);
  if (!is_at_counters && !collected->has_more) {
    collected->has_more = !collect_field_deadlines(horizon, collected);
  }
  if (record.counters != nullptr && !collected->has_more) {
    const size_t counters = record.counters->size();
    collected->has_more = !collect_counters(horizon, now, adding_to(collected->told));
    const bool has_fewer = record.counters == nullptr || record.counters->size() < counters;
    // In the log of a large key, their totals stay for now: they cancel out.
    if (has_fewer && (is_small(record) || is_log_mostly_waste())) {
      collected->forgot_more = true;
      record.log_waste = 0;
    }
  }
  if (record.list != nullptr) collect_list(early);
  // Kept while there are counters, whose bases may be older.
  if (record.other_stamp <= horizon && record.counters == nullptr) record.other_stamp = 0;
  if (record.sketch != nullptr) collect_sketch(horizon);
  const bool parts_wait = record.parts != nullptr && collect_parts(horizon, collected);
  bool waits = parts_wait || awaits_more(horizon);
  if (!record.is_live && record.counters == nullptr) {
    // All that is left is a deadline, a clear or a type. They go once no older write is on its way.
    if (record.latest > horizon) waits = true;
    if (!waits) {
      record.latest = 0;
      record.parts.reset();
    }
  } else if (!waits && record.type == Type::kString && record.base != 0 &&
             record.latest <= horizon && record.deadline_ms < 0 && record.sketch == nullptr &&
             record.counters == nullptr && !record.is_blessed) {
    // No older write is on its way, so the string may count as set by a plain SET.
    record.clear = record.type_stamp = record.latest = record.base;
  }
  collected->waits = record.awaits_collection = waits;
  collected->forgot_tombstones = collectable_count(record) < count_before;
  collected->keeps_tombstones = record.gone != nullptr || record.gone_item_count() != 0;
  // A restart would read all that has ever passed through a queue.
  if (replica_.log() == nullptr || (!collected->keeps_tombstones && !record.is_live)) return;
  record.log_waste +=
      static_cast<uint32_t>(std::max<int64_t>(tombstones_before - record.tombstone_count(), 0));
  if (record.log_waste >= kWasteMin && is_log_mostly_waste() &&
      is_quick_to_log(replica_.keyspace(), record.db, name_)) {
    collected->forgot_more = true;
    record.log_waste = 0;
  }
}

}  // namespace dyno
