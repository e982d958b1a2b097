// SPDX-License-Identifier: Apache-2.0
//
// Merges fields and their deadlines. A field's value and deadline are two registers with a stamp
// each, and the latest write of each wins. A deadline older than the value is void. Once due, a
// deadline hides the value, and increments older than its time, until a later write of either
// brings the field back (key_record.h).
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "engine/replica/key_merge.h"
#include "engine/types/hash/hash.h"

namespace dyno {

void KeyMerge::put_field(const Fact& fact) {
  if (!admits(fact, Type::kHash)) return;
  expire_field(fact.element);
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
    end_field_deadline(fact.element, fact.stamp);
    shelve_field_deadline(fact.element);
  }
  const auto shelved = state_.shelved_expiry(fact.element);
  if (shelved && shelved->lapsed && shelved->stamp >= fact.stamp) return;
  hash.set(fact.element, fact.value);
  if (gone != 0) state_.unbury(Type::kHash, fact.element);
  state_.put_element(element_hash, old, fact.stamp);
  unshelve_field_deadline(fact.element, fact.stamp);
  changed_ = true;
}

// --- Deadlines ----------------------------------------------------------------------------------

// The field's latest deadline; stamp 0 if it has none.
KeyRecord::FieldDeadline KeyMerge::field_deadline(std::string_view field) {
  Stamp stamp = state_.field_deadline_stamp(field);
  if (stamp != 0) {
    return {stamp, Hash(key()).fields().find(field, HashFields::kBeforeAll).deadline_ms, false};
  }
  return state_.shelved_deadline(field).value_or(KeyRecord::FieldDeadline{});
}

// Such a deadline has to be merged before the field's value, which the former one would hide. Any
// other waits for the value, beside which it is kept.
bool KeyMerge::replaces_due_deadline(const Fact& fact) {
  const KeyRecord::FieldDeadline old = field_deadline(fact.element);
  return is_due(old.at_ms) && std::pair(old.stamp, old.at_ms) < std::pair(fact.stamp, fact.number);
}

// Stores the deadline with the field if that exists and will expire, else in the record.
void KeyMerge::place_field_deadline(std::string_view field,
                                    const KeyRecord::FieldDeadline& deadline) {
  ElementHash hash = state_.element_hash(field);
  bool is_here = has_live(Type::kHash, field);
  bool expires = deadline.at_ms != kNoDeadline && !deadline.lapsed;
  if (is_here) Hash(key()).set_deadline(field, expires ? deadline.at_ms : kNoDeadline);
  if (is_here && expires) {
    state_.drop_shelved_deadline(field);
    state_.set_field_deadline(hash, deadline.stamp);
  } else {
    state_.set_field_deadline(hash, 0);
    state_.shelve_deadline(field, deadline);
  }
}

void KeyMerge::set_field_deadline(const Fact& fact) {
  if (is_older(fact)) return;
  expire_field(fact.element);
  SharedCounter* counter = state_->counter(Type::kHash, fact.element);
  Stamp value_stamp = state_->gone_stamp(Type::kHash, fact.element);
  if (counter != nullptr) {
    value_stamp = counter->base().stamp;
  } else if (has_live(Type::kHash, fact.element)) {
    value_stamp = state_.element_stamp(state_.element_hash(fact.element));
  }
  const KeyRecord::FieldDeadline old = field_deadline(fact.element);
  Stamp here = std::max(value_stamp, old.stamp);
  if (fact.stamp < here) return lose(fact, here);
  if (fact.stamp == old.stamp && fact.number <= old.at_ms) return;
  place_field_deadline(fact.element, {fact.stamp, fact.number, false});
  expire_field(fact.element);
  changed_ = true;
  if (!old.lapsed) return;
  if (counter != nullptr) refresh(Type::kHash, fact.element, *counter);
  // What was dropped here at the former deadline still exists on replicas that knew the new one in
  // time.
  if (!is_due(fact.number)) pull();
}

// Removes the field if it is due.
void KeyMerge::expire_field(std::string_view field) {
  mark_lapsed_deadline(field);
  if (state_->field_deadlines == nullptr) return;
  ElementHash hash = state_.element_hash(field);
  if (state_.field_deadline_stamp(hash) == 0 || !is_due(field_deadline(field).at_ms)) return;
  has_lapsed_fields_ |= state_->is_live;
  shelve_field_deadline(field);
  if (const SharedCounter* counter = state_->counter(Type::kHash, field)) {
    return refresh(Type::kHash, field, *counter);
  }
  state_.drop_element(hash, state_.element_stamp(hash));
  remove_live(Type::kHash, field);
}

void KeyMerge::mark_lapsed_deadline(std::string_view field) {
  const auto shelved = state_.shelved_expiry(field);
  if (!shelved || shelved->lapsed || !is_due(shelved->at_ms)) return;
  state_.shelve_deadline(field, {shelved->stamp, shelved->at_ms, true});
}

// Called when the field is removed or gets another value: its deadline may be later than that
// write.
void KeyMerge::shelve_field_deadline(std::string_view field) {
  if (state_.field_deadline_stamp(field) == 0) return;
  KeyRecord::FieldDeadline deadline = field_deadline(field);
  deadline.lapsed = is_due(deadline.at_ms);
  Hash(key()).set_deadline(field, kNoDeadline);
  state_.set_field_deadline(state_.element_hash(field), 0);
  // As end_old_deadlines() would have it: the node that removed the key has kept none either.
  if (deadline.stamp >= state_.floor()) state_.shelve_deadline(field, deadline);
}

void KeyMerge::shelve_field_deadlines() {
  if (!key().is(Type::kHash) || state_->field_deadlines == nullptr) return;
  std::vector<std::string> fields;
  Hash(key()).fields().for_each(HashFields::kBeforeAll, [&](const FieldView& view) {
    packed::Item::Buffer buffer;
    if (view.deadline_ms != kNoDeadline) fields.emplace_back(view.field.view(&buffer));
    return true;
  });
  for (const std::string& field : fields) shelve_field_deadline(field);
}

// Called when the field exists again, with a value of that stamp.
void KeyMerge::unshelve_field_deadline(std::string_view field, Stamp value_stamp) {
  if (state_->field_deadlines == nullptr && state_->shelved_deadlines == nullptr) return;
  end_field_deadline(field, std::max(value_stamp, floor()));
  const auto shelved = state_.shelved_expiry(field);
  if (shelved && !shelved->lapsed) place_field_deadline(field, *shelved);
}

// Drops a deadline that is older than the field's value or its removal.
void KeyMerge::end_field_deadline(std::string_view field, Stamp value_stamp) {
  const Stamp stamp = state_.field_deadline_stamp(field);
  if (stamp != 0 && stamp < value_stamp) {
    Hash(key()).set_deadline(field, kNoDeadline);
    state_.set_field_deadline(state_.element_hash(field), 0);
    changed_ = true;
  }
  const auto shelved = state_.shelved_deadline(field);
  if (shelved && shelved->stamp < value_stamp) state_.drop_shelved_deadline(field);
}

}  // namespace dyno
