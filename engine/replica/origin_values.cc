// SPDX-License-Identifier: Apache-2.0
//
// Translates writes to strings, elements, counters and lists into facts. See origin.h.
#include <algorithm>
#include <cmath>
#include <optional>
#include <string>
#include <utility>

#include "engine/execution/executor.h"
#include "engine/execution/live_key.h"
#include "engine/replica/origin_write.h"
#include "engine/replica/replica_sketch.h"
#include "engine/types/hash/timed_elements.h"
#include "engine/types/list/list.h"
#include "engine/types/string/string.h"
#include "engine/types/zset/zset.h"
#include "protocol/number.h"

namespace dyno {

// --- Strings ------------------------------------------------------------------------------------

void Origin::Write::put_value(std::string_view bytes, Stamp stamp, Stamp prev) {
  claim(Type::kString, stamp);
  if (SharedCounter* counter = state_->counter(Type::kString, {})) {
    emit_observed({}, *counter, stamp);
    state_.replace_base({}, *counter, {stamp, true, std::string(bytes), 0});
  } else {
    state_.put_element(state_.element_hash({}), state_->base, stamp);
  }
  come_alive();
  emit({.kind = FactKind::kValue, .stamp = stamp, .prev = prev, .value = bytes});
}

void Origin::Write::set_string() {
  Stamp stamp = stamp_after(state_->latest);
  SharedCounter* counter = state_->counter(Type::kString, {});
  Stamp prev = counter != nullptr ? counter->base().stamp : state_->base;
  if (!state_->is_live || state_->type != Type::kString) prev = 0;
  const bool keeps_deadline = effect_.keeps_deadline || effect_.kind == EffectKind::kIncrement;
  // Without a clear, so that a deadline which another rack sets meanwhile applies.
  if (keeps_deadline && state_->is_live && !state_->lapsed && state_->type == Type::kString) {
    return put_value(effect_.element, stamp, prev);
  }
  // The deadline of an earlier key of that name, which was emptied or expired, is not kept.
  int64_t deadline_ms = state_->is_live ? state_->deadline_ms : -1;
  clear(stamp);
  put_value(effect_.element, stamp, prev);
  if (!keeps_deadline || deadline_ms < 0) return;
  state_.set_deadline(stamp, deadline_ms);
  emit({.kind = FactKind::kDeadline, .stamp = stamp, .number = deadline_ms});
}

void Origin::Write::patch_string() {
  LiveKey live(replica_.executor(), effect_.db, effect_.key, INT64_MIN);
  String::Buffer buffer;
  const std::string_view value = String(live.key()).view(&buffer);
  if (!state_->is_live) {
    Stamp stamp = stamp_after(state_->latest);
    clear(stamp);
    // An empty string and a patch would be shorter, but a replica may take only the first of them.
    return put_value(value, stamp, 0);
  }
  SharedCounter* counter = state_->counter(Type::kString, {});
  Stamp prev = counter != nullptr ? counter->latest() : state_->base;
  Stamp stamp = stamp_after(prev);
  if (counter != nullptr || value.size() <= kWholeStringBytes) {
    return put_value(value, stamp, prev);
  }
  claim(Type::kString, stamp);
  state_.put_element(state_.element_hash({}), prev, stamp);
  Fact fact{.kind = FactKind::kPatch, .stamp = stamp, .prev = prev, .value = effect_.element};
  fact.number = effect_.position;
  emit(fact);
  replica_.note_patch(stamp);
  if (replica_.log() != nullptr) pending().rewrites.note_patch(effect_.db, effect_.key, fact);
}

void Origin::Write::raise_registers() {
  bool was_live = state_->is_live;
  bool was_string = was_live && state_->type != kSketchType;
  const Stamp folded = state_->sketch != nullptr ? state_->sketch->folded : 0;
  Stamp stamp = stamp_after(was_string ? state_->latest : folded);
  LiveKey key(replica_.executor(), effect_.db, effect_.key, INT64_MIN);
  String::Buffer buffer;
  const std::string_view live = String(key.key()).view(&buffer);
  // A value that was set as a string becomes registers as a whole.
  std::string raised = was_string ? raised_of(live) : std::string(effect_.element);
  claim(kSketchType, stamp);
  was_live ? state_.set_live(true) : come_alive();
  const RaisedAt now{stamp, raised};
  note_raised(state_, {&now, 1});
  state_.set_sketch_term(hash_of_registers(live));
  emit({.kind = FactKind::kRegisters, .stamp = stamp, .value = raised});
}

// --- Fields, members and scores -----------------------------------------------------------------

void Origin::Write::put_element(Type type, FactKind kind) {
  ElementHash hash = element_hash();
  SharedCounter* counter = state_->counter(type, effect_.element);
  Stamp old = effect_.is_new || counter != nullptr ? 0 : state_.element_stamp(hash);
  Stamp prev = counter != nullptr ? counter->latest() : old;
  Stamp gone = state_->gone_stamp(type, effect_.element);
  if (has_timed_elements(type)) gone = std::max(gone, field_deadline_stamp());
  Stamp stamp = stamp_after(std::max(prev, gone));
  claim(type, stamp);
  if (has_timed_elements(type)) drop_field_deadline();
  if (counter != nullptr) {
    emit_observed(effect_.element, *counter, stamp);
    state_.replace_base(effect_.element, *counter,
                        {stamp, true, std::string(effect_.value), effect_.score});
  } else {
    if (gone != 0) state_.unbury(type, effect_.element);
    state_.put_element(hash, old, stamp);
  }
  come_alive();
  Fact fact{.kind = kind, .stamp = stamp, .prev = kind == FactKind::kMember ? 0 : prev};
  fact.element = effect_.element;
  fact.value = effect_.value;
  fact.score = effect_.score;
  emit(fact);
}

void Origin::Write::erase_element(Type type, FactKind kind) {
  ElementHash hash = element_hash();
  const Stamp deadline = has_timed_elements(type) ? field_deadline_stamp() : 0;
  Stamp stamp;
  if (SharedCounter* counter = state_->counter(type, effect_.element)) {
    stamp = stamp_after(std::max(counter->latest(), deadline));
    emit_observed(effect_.element, *counter, stamp);
    state_.replace_base(effect_.element, *counter, {.stamp = stamp});
  } else {
    Stamp old = state_.element_stamp(hash);
    stamp = stamp_after(std::max(old, deadline));
    state_.drop_element(hash, old);
    state_.bury(type, effect_.element, stamp);
  }
  if (has_timed_elements(type)) drop_field_deadline();
  emit({.kind = kind, .stamp = stamp, .element = effect_.element});
}

Type Origin::Write::timed_type() const {
  return effect_.kind >= EffectKind::kMember ? Type::kSet : Type::kHash;
}

// Not replicated: each replica hides the field when its time has come.
void Origin::Write::expire_field() {
  LiveKey live(replica_.executor(), effect_.db, effect_.key, INT64_MIN);
  const int64_t at_ms = TimedElements(live.key()).deadline(effect_.element).value_or(kNoDeadline);
  ElementHash hash = element_hash();
  Stamp stamp = state_.field_deadline_stamp(hash);
  state_.set_field_deadline(hash, 0);
  if (!state_->has_counter(timed_type(), effect_.element)) {
    state_.drop_element(hash, state_.element_stamp(hash));
  }
  state_.shelve_deadline(timed_type(), effect_.element, {stamp, at_ms, true});
}

Stamp Origin::Write::field_deadline_stamp() const {
  const auto shelved = state_.shelved_deadline(timed_type(), effect_.element);
  Stamp stamp = state_.field_deadline_stamp(timed_type(), effect_.element);
  return shelved ? std::max(stamp, shelved->stamp) : stamp;
}

// A write of the field ends its deadline.
void Origin::Write::drop_field_deadline() {
  if (state_->field_deadlines != nullptr) state_.set_field_deadline(element_hash(), 0);
  if (state_->shelved_deadlines != nullptr)
    state_.drop_shelved_deadline(timed_type(), effect_.element);
}

// Like end_deadline(), for a field that an increment creates.
void Origin::Write::end_field_deadline(Stamp stamp) {
  drop_field_deadline();
  state_.shelve_deadline(timed_type(), effect_.element, {stamp, kNoDeadline, false});
  emit(deadline_fact(timed_type(), effect_.element, stamp, kNoDeadline));
}

// Like revive(), for a field: what its deadline hid is gone, and hidden increments are observed.
void Origin::Write::revive_field() {
  const auto shelved = state_.shelved_expiry(timed_type(), effect_.element);
  if (!shelved || !shelved->lapsed) return;
  // Later than anything that the deadline may hide.
  state_.note(stamp_after(shelved->stamp + 2));
  state_.settle_field_expiry(timed_type(), effect_.element,
                             [this](const Fact& fact) { emit(fact); });
  state_.drop_shelved_deadline(timed_type(), effect_.element);
}

void Origin::Write::set_field_deadline() {
  revive_field();
  SharedCounter* counter = state_->counter(timed_type(), effect_.element);
  Stamp old = counter != nullptr ? counter->latest() : state_.element_stamp(element_hash());
  Stamp stamp = stamp_after(std::max(std::max(old, Stamp{1}) - 1, field_deadline_stamp()));
  drop_field_deadline();
  if (effect_.position < 0) return end_field_deadline(stamp);
  emit_field_deadline(stamp, effect_.position);
}

void Origin::Write::emit_field_deadline(Stamp stamp, int64_t deadline_ms) {
  state_.set_field_deadline(element_hash(), stamp);
  emit(deadline_fact(timed_type(), effect_.element, stamp, deadline_ms));
}

// As delay_deadline(). Only increments can outlast the deadline of a field.
void Origin::Write::delay_field_deadline() {
  const Stamp old = state_.field_deadline_stamp(Type::kHash, effect_.element);
  if (old == 0 || !state_->has_counter(Type::kHash, effect_.element)) return;
  LiveKey live(replica_.executor(), effect_.db, effect_.key, INT64_MIN);
  Hash hash(live.key());
  if (!is_overtaken(hash.find(effect_.element).deadline_ms)) return;
  Fact fact{.kind = FactKind::kFieldDeadline, .stamp = old, .element = effect_.element};
  fact.number = stamp_ms(pending().stamp) + 1;
  hash.set_deadline(effect_.element, fact.number);
  emit(fact);
}

// --- Counters -----------------------------------------------------------------------------------

void Origin::Write::increment(Type type, std::string_view element) {
  if (type == Type::kHash) revive_field();
  Stamp latest = state_->gone_stamp(type, element);
  if (type == Type::kHash) latest = std::max(latest, field_deadline_stamp());
  SharedCounter* const known = state_->counter(type, element);
  if (known == nullptr && replica_.is_sole_writer(hash_.token)) return put_sum(type, nullptr);
  if (known != nullptr) {
    latest = std::max(latest, known->latest());
  } else if (!effect_.is_new) {
    latest = std::max(latest, state_.element_stamp(state_.element_hash(element)));
  }
  Stamp stamp = stamp_after(latest);
  const Actor actor = replica_.actor_for(known, stamp);
  if (known != nullptr && !known->can_add(actor, effect_.amount)) return put_sum(type, known);
  claim(type, stamp);
  SharedCounter& counter = known != nullptr ? *known : make_counter(type, element);
  Total total;
  bool has_generations = !replica_.faults().no_generations;
  const Amount amount = rounded_amount(type, element, counter, actor);
  state_.change_total(element, counter, actor,
                      [&] { total = counter.add(actor, stamp, amount, has_generations); });
  come_alive();
  if (type == Type::kHash && effect_.is_new) end_field_deadline(stamp);
  emit_total(element, type, total);
  write_back(type, element, counter);
}

// With the value that the element had before the increment as its base.
SharedCounter& Origin::Write::make_counter(Type type, std::string_view element) {
  SharedCounter::Base base{0, true, std::string(effect_.before), effect_.score_before};
  if (effect_.before.empty() && type != Type::kZSet && !effect_.is_new) {
    // Only an increment of a whole number leaves out `before`, so the difference restores it.
    std::string_view sum = type == Type::kHash ? effect_.value : effect_.element;
    base.text = std::to_string(*parse_int64(sum) - static_cast<int64_t>(effect_.amount.whole));
  }
  return state_.make_counter(type, element, !effect_.is_new, std::move(base));
}

// The command has rounded its result. Adding what leads to that result, instead of what it was
// given, keeps the counter at what the command has answered.
Amount Origin::Write::rounded_amount(Type type, std::string_view element,
                                     const SharedCounter& counter, Actor actor) {
  if (effect_.amount.part == 0) return effect_.amount;
  const std::optional<long double> result =
      type == Type::kZSet
          ? std::optional<long double>(effect_.score)
          : parse_long_double(type == Type::kHash ? effect_.value : effect_.element);
  const std::optional<Amount> before =
      effect_.is_new ? Amount{} : counter.sum(state_.cut(element, counter));
  if (!result || !before) return effect_.amount;
  const Amount amount = Amount::of(*result) - *before;
  return std::isfinite(amount.part) && counter.can_add(actor, amount) ? amount : effect_.amount;
}

// A write of a field ends its deadline, but an increment must not.
void Origin::Write::put_field_sum() {
  put_element(Type::kHash, FactKind::kField);
  LiveKey live(replica_.executor(), effect_.db, effect_.key, INT64_MIN);
  const int64_t deadline_ms = Hash(live.key()).find(effect_.element).deadline_ms;
  if (deadline_ms != kNoDeadline) emit_field_deadline(pending().stamp, deadline_ms);
}

// Records an increment as a write of its result.
void Origin::Write::put_sum(Type type, const SharedCounter* counter) {
  if (type == Type::kHash) return put_field_sum();
  if (type == Type::kZSet) return put_element(type, FactKind::kScore);
  if (counter == nullptr) return set_string();
  const Stamp prev = counter->latest();
  put_value(effect_.element, stamp_after(prev), prev);
}

// Stores the counter's sum, which every replica shows. It may include increments that a removal had
// not seen, or differ from what the command stored if that is tiny beside earlier values.
void Origin::Write::write_back(Type type, std::string_view element, const SharedCounter& counter) {
  const SharedCounter::Cut cut = state_.cut(element, counter);
  if (type == Type::kZSet) {
    double score = counter.score(cut);
    if (score == effect_.score) return;
    LiveKey live(replica_.executor(), effect_.db, effect_.key, INT64_MIN);
    ZSet zset(live.key());
    zset.put(zset.find(element), element, score);
    return;
  }
  std::string text = counter.text(cut);
  if (text == (type == Type::kHash ? effect_.value : effect_.element)) return;
  LiveKey live(replica_.executor(), effect_.db, effect_.key, INT64_MIN);
  if (type == Type::kHash) {
    Hash(live.key()).add(element, text, int64_t{0});
  } else {
    String(live.key()).assign(text, {DeadlineChange::Kind::kKeep});
  }
}

// --- Lists --------------------------------------------------------------------------------------

void Origin::Write::push_item(bool head, std::string_view value, Stamp stamp) {
  put_item({head, pending().next_item++, stamp}, value, stamp);
}

void Origin::Write::put_item(const ItemId& id, std::string_view value, Stamp stamp) {
  if (edits_ != nullptr) edits_->note_new_item(id);
  (void)state_->make_list().ids.insert(id);
  state_.put_item(id, stamp);
  Fact fact{.kind = FactKind::kItem, .stamp = stamp, .value = value};
  fact.item = id;
  emit_apart(fact);
}

void Origin::Write::erase_items(size_t position, size_t count, Stamp stamp,
                                const KeyState::Tell& tell) {
  state_->list->ids.for_each_run(position, count, [&](const ItemId& first, uint32_t run) {
    Fact fact{.kind = FactKind::kItemGone, .stamp = stamp};
    fact.item = first;
    if (first.head) fact.item.index = first.index - (run - 1);
    fact.count = run;
    tell(fact);
  });
  state_.drop_items(position, count, stamp);
}

void Origin::Write::insert_item() {
  const size_t size = state_->list == nullptr ? 0 : state_->list->ids.size();
  const auto position = static_cast<size_t>(effect_.position);
  if (position != 0 && position != size) return insert_in_middle(position);
  claim(Type::kList, stamp_after(state_->is_live ? 0 : state_->clear));
  // Must come first, or a past deadline would cover the new element.
  come_alive();
  push_item(size == 0 ? effect_.at_head : position == 0, effect_.element, pending().stamp);
}

void Origin::Write::insert_in_middle(size_t position) {
  const ItemId left = state_->list->ids.at(position - 1);
  const ItemId right = state_->list->ids.at(position);
  // No earlier effect has this stamp, not even one of the same command.
  const Stamp stamp = stamp_after(std::max({pending().stamp, left.stamp, right.stamp}));
  const std::optional<ItemId> id = id_between(left, right, stamp);
  id ? put_item(*id, effect_.element, stamp) : push_through(position);
}

// Pushes the new element at the nearer end, and again all that lie between the two.
void Origin::Write::push_through(size_t position) {
  Stamp stamp = pending().stamp;
  claim(Type::kList, stamp);
  size_t size = state_->list->ids.size();
  LiveKey live(replica_.executor(), effect_.db, effect_.key, INT64_MIN);
  List list(live.key());
  bool head = position <= size - position;
  size_t first = head ? 0 : position;
  size_t moved = head ? position : size - position;
  for (size_t i = first; edits_ != nullptr && i < first + moved; ++i) {
    packed::Item::Buffer buffer;
    edits_->keep_item(state_, i, list.at(head ? i : i + 1).view(&buffer));
  }
  std::vector<Fact> removals;
  erase_items(first, moved, stamp, [&](const Fact& fact) { removals.push_back(fact); });
  auto put = [&](size_t, const packed::Item& item) {
    packed::Item::Buffer buffer;
    push_item(head, item.view(&buffer), stamp);
    return true;
  };
  // At the head, the innermost element is pushed first.
  for (size_t i = moved + 1; head && i-- > 0;) put(i, list.at(i));
  if (!head) list.for_each(position, moved + 1, put);
  for (const Fact& fact : removals) emit_apart(fact);
}

void Origin::Write::set_item() {
  ItemId id = state_->list->ids.at(static_cast<size_t>(effect_.position));
  Stamp stamp = stamp_after(state_.item_stamp(id));
  state_.change_item(id, stamp);
  Fact fact{.kind = FactKind::kItem, .stamp = stamp, .value = effect_.element};
  fact.item = id;
  emit(fact);
}

}  // namespace dyno
