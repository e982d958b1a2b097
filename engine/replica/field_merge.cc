// SPDX-License-Identifier: Apache-2.0
//
// Merges fields and their deadlines. A field's value and deadline are two registers with a stamp
// each, and the latest write of each wins. A deadline older than the value is void. Once due, a
// deadline hides the value, and increments older than its time, until a later write of either
// brings the field back (key_record.h). The same goes for the members of a set.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "engine/replica/key_merge.h"
#include "engine/types/hash/timed_elements.h"

namespace dyno {

void KeyMerge::put_field(const Fact& fact) {
  if (!admits(fact, Type::kHash)) return;
  expire_field(Type::kHash, fact.element);
  if (is_of_counter(fact, Type::kHash)) return;
  // Deadlines move the fields in ways that a search does not follow. A field brings none, so
  // the search is unused until the last one has gone, or was reset by the fact that brought one.
  const bool is_timed = state_->field_deadlines != nullptr || state_->shelved_deadlines != nullptr;
  Hash hash(key(), is_timed ? nullptr : &search_);
  ElementHash element_hash = state_.element_hash(fact.element);
  const Stamp if_there = state_.element_stamp(element_hash);
  // Most writes win whether the field exists or not, which saves a search.
  if (fact.stamp > if_there && !is_timed && state_->gone == nullptr) {
    const Stamp old = hash.set(fact.element, fact.value) ? 0 : if_there;
    count_conflict(fact, old);
    state_.put_element(element_hash, old, fact.stamp);
    changed_ = true;
    return;
  }
  FieldPlace place =
      key().exists() ? hash.fields().find(fact.element, HashFields::kBeforeAll) : FieldPlace{};
  Stamp old = place ? if_there : 0;
  packed::Item::Buffer buffer;
  bool larger = place && old == fact.stamp && fact.value > place.value().view(&buffer);
  const Stamp gone = state_->gone_stamp(Type::kHash, fact.element);
  if (!wins(fact, old, gone, larger)) return;
  if (place && state_->field_deadlines != nullptr) {
    // Shelving an older one would make the key await collection, unlike at the write's origin.
    end_field_deadline(Type::kHash, fact.element, fact.stamp);
    shelve_field_deadline(Type::kHash, fact.element);
  }
  const auto shelved = state_.shelved_expiry(Type::kHash, fact.element);
  if (shelved && shelved->lapsed && shelved->stamp >= fact.stamp) return;
  hash.set(fact.element, fact.value);
  if (gone != 0) state_.unbury(Type::kHash, fact.element);
  state_.put_element(element_hash, old, fact.stamp);
  unshelve_field_deadline(Type::kHash, fact.element, fact.stamp);
  changed_ = true;
}

void KeyMerge::put_member(const Fact& fact) {
  if (!admits(fact, Type::kSet)) return;
  const bool is_timed = state_->field_deadlines != nullptr || state_->shelved_deadlines != nullptr;
  if (is_timed) expire_field(Type::kSet, fact.element);
  Set set(key());
  ElementHash element_hash = state_.element_hash(fact.element);
  Stamp old = set.contains(fact.element) ? state_.element_stamp(element_hash) : 0;
  const Stamp gone = state_->gone_stamp(Type::kSet, fact.element);
  const Stamp here = std::max(old, gone);
  if (fact.stamp < here) return lose(fact, here);
  if (fact.stamp == old) return;
  const auto shelved = state_.shelved_expiry(Type::kSet, fact.element);
  if (shelved && shelved->lapsed && shelved->stamp >= fact.stamp) return;
  changed_ |= set.add(fact.element);
  if (gone != 0) state_.unbury(Type::kSet, fact.element);
  state_.put_element(element_hash, old, fact.stamp);
  if (is_timed) unshelve_field_deadline(Type::kSet, fact.element, fact.stamp);
}

// --- Deadlines ----------------------------------------------------------------------------------

// The field's latest deadline; stamp 0 if it has none.
KeyRecord::FieldDeadline KeyMerge::field_deadline(Type type, std::string_view field) {
  const Stamp stamp = state_.field_deadline_stamp(type, field);
  if (stamp != 0) return {stamp, TimedElements(key()).deadline(field).value_or(kNoDeadline), false};
  return state_.shelved_deadline(type, field).value_or(KeyRecord::FieldDeadline{});
}

// Such a deadline has to be merged before the field's value, which the former one would hide. Any
// other waits for the value, beside which it is kept.
bool KeyMerge::replaces_due_deadline(const Fact& fact) {
  const KeyRecord::FieldDeadline old = field_deadline(type_of_deadline(fact), fact.element);
  return is_due(old.at_ms) && std::pair(old.stamp, old.at_ms) < std::pair(fact.stamp, fact.number);
}

// Stores the deadline with the field if that exists and will expire, else in the record.
void KeyMerge::place_field_deadline(Type type, std::string_view field,
                                    const KeyRecord::FieldDeadline& deadline) {
  ElementHash hash = state_.element_hash(field);
  bool is_here = has_live(type, field);
  bool expires = deadline.at_ms != kNoDeadline && !deadline.lapsed;
  if (is_here) TimedElements(key()).set_deadline(field, expires ? deadline.at_ms : kNoDeadline);
  if (is_here && expires) {
    state_.drop_shelved_deadline(type, field);
    state_.set_field_deadline(hash, deadline.stamp);
  } else {
    if (state_->type == type) state_.set_field_deadline(hash, 0);
    state_.shelve_deadline(type, field, deadline);
  }
}

void KeyMerge::set_field_deadline(const Fact& fact) {
  if (is_older(fact)) return;
  const Type type = type_of_deadline(fact);
  expire_field(type, fact.element);
  SharedCounter* counter = state_->counter(type, fact.element);
  Stamp value_stamp = state_->gone_stamp(type, fact.element);
  if (counter != nullptr) {
    value_stamp = counter->base().stamp;
  } else if (has_live(type, fact.element)) {
    value_stamp = state_.element_stamp(state_.element_hash(fact.element));
  }
  const KeyRecord::FieldDeadline old = field_deadline(type, fact.element);
  Stamp here = std::max(value_stamp, old.stamp);
  if (fact.stamp < here) return lose(fact, here);
  if (fact.stamp == old.stamp && fact.number <= old.at_ms) return;
  place_field_deadline(type, fact.element, {fact.stamp, fact.number, false});
  expire_field(type, fact.element);
  changed_ = true;
  if (!old.lapsed) return;
  if (counter != nullptr) refresh(type, fact.element, *counter);
  // What was dropped here at the former deadline still exists on replicas that knew the new one in
  // time.
  if (!is_due(fact.number)) pull();
}

// Removes the field if it is due.
void KeyMerge::expire_field(Type type, std::string_view field) {
  mark_lapsed_deadline(type, field);
  if (state_.field_deadline_stamp(type, field) == 0) return;
  if (!is_due(field_deadline(type, field).at_ms)) return;
  if (state_->is_live) {
    lapsed_elements_ = type == Type::kSet ? &events::kMembersExpired : &events::kFieldsExpired;
  }
  shelve_field_deadline(type, field);
  if (const SharedCounter* counter = state_->counter(type, field))
    return refresh(type, field, *counter);
  const ElementHash hash = state_.element_hash(field);
  state_.drop_element(hash, state_.element_stamp(hash));
  remove_live(type, field);
}

void KeyMerge::mark_lapsed_deadline(Type type, std::string_view field) {
  const auto shelved = state_.shelved_expiry(type, field);
  if (!shelved || shelved->lapsed || !is_due(shelved->at_ms)) return;
  state_.shelve_deadline(type, field, {shelved->stamp, shelved->at_ms, true});
}

// Called when the field is removed or gets another value: its deadline may be later than that
// write.
void KeyMerge::shelve_field_deadline(Type type, std::string_view field) {
  if (state_.field_deadline_stamp(type, field) == 0) return;
  KeyRecord::FieldDeadline deadline = field_deadline(type, field);
  deadline.lapsed = is_due(deadline.at_ms);
  TimedElements(key()).set_deadline(field, kNoDeadline);
  state_.set_field_deadline(state_.element_hash(field), 0);
  // As end_old_deadlines() would have it: the node that removed the key has kept none either.
  if (deadline.stamp >= state_.floor()) state_.shelve_deadline(type, field, deadline);
}

void KeyMerge::shelve_field_deadlines() {
  if (state_->field_deadlines == nullptr || !key().is(state_->type)) return;
  for (const auto& timed : TimedElements(key()).deadlines()) {
    shelve_field_deadline(state_->type, timed.first);
  }
}

// Called when the field exists again, with a value of that stamp.
void KeyMerge::unshelve_field_deadline(Type type, std::string_view field, Stamp value_stamp) {
  if (state_->field_deadlines == nullptr && state_->shelved_deadlines == nullptr) return;
  end_field_deadline(type, field, std::max(value_stamp, floor()));
  const auto shelved = state_.shelved_expiry(type, field);
  if (shelved && !shelved->lapsed) place_field_deadline(type, field, *shelved);
}

// Drops a deadline that is older than the field's value or its removal.
void KeyMerge::end_field_deadline(Type type, std::string_view field, Stamp value_stamp) {
  const Stamp stamp = state_.field_deadline_stamp(type, field);
  if (stamp != 0 && stamp < value_stamp) {
    TimedElements(key()).set_deadline(field, kNoDeadline);
    state_.set_field_deadline(state_.element_hash(field), 0);
    changed_ = true;
  }
  const auto shelved = state_.shelved_deadline(type, field);
  if (shelved && shelved->stamp < value_stamp) state_.drop_shelved_deadline(type, field);
}

}  // namespace dyno
