// SPDX-License-Identifier: Apache-2.0
//
// The part of KeyState that concerns what is in the key: elements, counters, list items. See
// key_state.h.
#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "engine/replica/key_state.h"
#include "engine/replica/record/element_stamps.h"
#include "engine/replica/record/gone_items.h"
#include "protocol/peer_version.h"

namespace dyno {

// --- Elements -----------------------------------------------------------------------------------

Stamp KeyState::element_stamp(ElementHash element_hash) const {
  return ElementStamps(*record_).get(element_hash.local);
}

void KeyState::put_element(ElementHash element_hash, Stamp old, Stamp stamp) {
  if (old != 0) subtract(element_term(element_hash.shared, old));
  add(element_term(element_hash.shared, stamp));
  if (record_->type == Type::kString) {
    record_->base = stamp;
  } else if (old == 0) {
    ElementStamps(*record_).add(element_hash.local, stamp);
  } else if (old != stamp) {
    ElementStamps(*record_).change(element_hash.local, stamp);
  }
  note(stamp);
}

void KeyState::drop_element(ElementHash element_hash, Stamp old) {
  subtract(element_term(element_hash.shared, old));
  if (record_->type == Type::kString) {
    record_->base = 0;
  } else {
    ElementStamps(*record_).erase(element_hash.local);
  }
}

bool KeyState::bury(Type type, std::string_view element, Stamp stamp) {
  if (record_->gone == nullptr) record_->gone = std::make_unique<GoneElements>();
  const size_t count = record_->gone->size();
  const bool is_new = record_->gone->add(replica_.hash(), ElementName(type, element), stamp);
  if (record_->gone->size() != count) count_tombstones(1);
  note(stamp);
  await_collection();
  return is_new;
}

void KeyState::unbury(Type type, std::string_view element) {
  if (record_->gone == nullptr) return;
  if (!record_->gone->erase(replica_.hash(), ElementName(type, element))) return;
  count_tombstones(-1);
  if (record_->gone->empty()) record_->gone.reset();
}

void KeyState::set_field_deadline(ElementHash element_hash, Stamp stamp) {
  Stamp old = field_deadline_stamp(element_hash);
  if (old == stamp) return;
  if (old != 0) subtract(field_deadline_term(element_hash, old));
  if (stamp == 0) {
    record_->field_deadlines->erase(element_hash.local);
    if (record_->field_deadlines->empty()) record_->field_deadlines.reset();
    return;
  }
  add(field_deadline_term(element_hash, stamp));
  if (record_->type == Type::kSet) replica_.note_peer_version(kPeerVersion3);
  if (record_->field_deadlines == nullptr) {
    record_->field_deadlines = std::make_unique<StampMap>();
  }
  record_->field_deadlines->set(element_hash.local, stamp);
  note(stamp);
}

// The digest excludes what the deadline hides of a counter, so the counter's terms are renewed.
void KeyState::shelve_deadline(Type type, std::string_view field,
                               const KeyRecord::FieldDeadline& deadline) {
  KeyRecord& record = *record_;
  if (type == Type::kSet) replica_.note_peer_version(kPeerVersion3);
  const bool may_hide = deadline.lapsed || shelved_expiry(type, field);
  const SharedCounter* counter = may_hide ? record.counter(type, field) : nullptr;
  if (counter != nullptr) add_counter_terms(field, *counter, -1);
  if (record.shelved_deadlines == nullptr) {
    record.shelved_deadlines = std::make_unique<ShelvedDeadlines>();
  }
  if (record.shelved_deadlines->put(ShelfName(type, field), deadline)) count_tombstones(1);
  if (counter != nullptr) add_counter_terms(field, *counter, 1);
  note(deadline.stamp);
  await_collection();
}

void KeyState::drop_shelved_deadline(Type type, std::string_view field) {
  KeyRecord& record = *record_;
  const auto old = shelved_deadline(type, field);
  if (!old) return;
  const SharedCounter* counter = old->lapsed ? record.counter(type, field) : nullptr;
  if (counter != nullptr) add_counter_terms(field, *counter, -1);
  record.shelved_deadlines->erase(ShelfName(type, field));
  if (record.shelved_deadlines->empty()) record.shelved_deadlines.reset();
  count_tombstones(-1);
  if (counter != nullptr) add_counter_terms(field, *counter, 1);
}

// --- Counters -----------------------------------------------------------------------------------

SharedCounter::Cut KeyState::cut(std::string_view element, const SharedCounter& counter) const {
  Stamp expiry = record_->lapsed ? first_stamp_of(record_->deadline_ms) : 0;
  SharedCounter::Cut cut{std::max(floor(), expiry), expiry};
  if (counter.type() != Type::kHash) return cut;
  const auto own = shelved_expiry(Type::kHash, element);
  if (!own || !own->lapsed || own->stamp < floor() || own->stamp < counter.base().stamp) {
    return cut;
  }
  return {std::max(cut.base, own->stamp + 1), std::max(cut.totals, first_stamp_of(own->at_ms))};
}

Digest KeyState::counter_terms(std::string_view element, const SharedCounter& counter) const {
  const uint64_t shared_hash = replica_.hash().element(element);
  const SharedCounter::Cut cut = this->cut(element, counter);
  const Digest totals = total_terms(shared_hash, counter, cut, std::nullopt);
  return counter.has_base(cut) ? totals + element_term(shared_hash, counter.base().stamp) : totals;
}

Digest KeyState::total_terms(uint64_t shared_hash, const SharedCounter& counter,
                             const SharedCounter::Cut& cut, std::optional<Actor> only) const {
  Digest sum;
  counter.for_each_unobserved(cut, [&](const Total& total, const Total* seen) {
    if (only && total.actor != *only) return total.actor < *only;
    sum += total_term(replica_.hash(), shared_hash_, shared_hash, total, seen);
    return true;
  });
  return sum;
}

void KeyState::add_counter_terms(std::string_view element, const SharedCounter& counter, int sign) {
  if (counter.type() != record_->type) return;
  Digest terms = counter_terms(element, counter);
  sign > 0 ? add(terms) : subtract(terms);
}

void KeyState::add_all_counter_terms(int sign) {
  if (record_->counters == nullptr) return;
  record_->counters->for_each_unspent([&](std::string_view name, const SharedCounter& counter) {
    add_counter_terms(ElementName::element_of(name), counter, sign);
  });
}

SharedCounter& KeyState::make_counter(Type type, std::string_view element, bool was_there,
                                      SharedCounter::Base base) {
  KeyRecord& record = *record_;
  if (was_there) {
    ElementHash element_hash = this->element_hash(element);
    base.stamp = element_stamp(element_hash);
    base.exists = true;
    drop_element(element_hash, base.stamp);
  } else {
    // A removed element stays removed: the tombstone becomes the base.
    base = {};
    base.stamp = record.gone_stamp(type, element);
    if (base.stamp != 0) unbury(type, element);
  }
  SharedCounter& counter = record.add_counter(type, element);
  if (base == counter.base()) return counter;
  change_counter(element, counter, [&] { (void)counter.set_base(std::move(base)); });
  return counter;
}

void KeyState::replace_base(std::string_view element, SharedCounter& counter,
                            SharedCounter::Base base) {
  note(base.stamp);
  change_counter(element, counter, [&] {
    counter.observe_all();
    (void)counter.set_base(std::move(base));
  });
  await_collection();
}

void KeyState::drop_counter(Type type, std::string_view element) {
  add_counter_terms(element, *record_->counter(type, element), -1);
  record_->counters->erase(std::string(ElementName(type, element)));
  if (record_->counters->empty()) record_->counters.reset();
}

// --- Lists --------------------------------------------------------------------------------------

Digest KeyState::item_term(const ItemId& id, Stamp stamp) const {
  return element_term(replica_.hash().item(id), stamp);
}

Stamp KeyState::item_stamp(const ItemId& id) const {
  Stamp changed = record_->list->changed.find(replica_.hash().item(id));
  return changed != 0 ? changed : id.stamp;
}

void KeyState::put_item(const ItemId& id, Stamp changed) {
  add(item_term(id, changed));
  if (changed != id.stamp) {
    record_->list->changed.set(replica_.hash().item(id), changed);
  }
  note(id.stamp);
  note(changed);
}

void KeyState::change_item(const ItemId& id, Stamp stamp) {
  subtract(item_term(id, item_stamp(id)));
  put_item(id, stamp);
}

void KeyState::drop_items(size_t position, size_t count, Stamp stamp) {
  ListRecord& list = *record_->list;
  list.ids.for_each_run(position, count, [&](const ItemId& first, uint32_t run) {
    for (uint32_t i = 0; i < run; ++i) {
      ItemId id = first;
      id.index = first.head ? first.index - i : first.index + i;
      subtract(item_term(id, item_stamp(id)));
      if (!list.changed.empty()) {
        list.changed.erase(replica_.hash().item(id));
      }
    }
    ItemId lowest = first;
    if (first.head) lowest.index -= run - 1;
    if (stamp != 0) bury_items(lowest, run, stamp);
  });
  list.ids.erase(position, count);
}

bool KeyState::is_dead(const ItemId& id) const {
  const ListRecord* list = record_->list.get();
  return list != nullptr && (list->dead.find(id) || list->dying.find(id));
}

void KeyState::unbury_item(const ItemId& id) {
  ListRecord& list = *record_->list;
  for (ItemIds* ids : {&list.dead, &list.dying}) {
    const std::optional<size_t> position = ids->find(id);
    if (!position) continue;
    ids->erase(*position, 1);
    list.gone.reset();
    count_tombstones(-1);
  }
}

void KeyState::bury_items(const ItemId& first, uint32_t count, Stamp stamp) {
  ListRecord& list = record_->make_list();
  note(stamp);
  if (list.dead_stamp < stamp) list.dead_stamp = stamp;
  const int64_t added = add_gone_items(replica_.hash(), list, first, count);
  if (added == 0) return;
  count_tombstones(added);
  await_collection();
}

}  // namespace dyno
