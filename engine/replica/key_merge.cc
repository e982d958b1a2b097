// SPDX-License-Identifier: Apache-2.0
#include "engine/replica/key_merge.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "engine/base/stats.h"
#include "engine/replica/delta/type_claims.h"
#include "engine/replica/record/gone_items.h"
#include "engine/replica/replica_sketch.h"
#include "engine/types/hash/hash.h"
#include "engine/types/list/list.h"
#include "engine/types/set/set.h"
#include "engine/types/string/sketch.h"
#include "engine/types/string/string.h"
#include "engine/types/zset/zset.h"
#include "protocol/check.h"

namespace dyno {

KeyMerge::KeyMerge(Replica& replica, int db, std::string_view name, KeyHash hash,
                   FrameOrigin origin, int64_t now_ms, MergeOutcome* outcome)
    : replica_(replica),
      origin_(origin),
      now_ms_(now_ms),
      outcome_(outcome),
      state_(replica, hash.slot(), db, name),
      live_(replica.executor(), db, name, hash, INT64_MIN) {
  live_.context().now_ms = now_ms;
  if (origin == FrameOrigin::kWrite) key().touch();
  if (state_->is_live) lapse_if_due();
  if (state_->lapsed) lapsed_at_ = first_stamp_of(state_->deadline_ms);
}

void KeyMerge::lapse_if_due() {
  if (state_->lapsed || state_.expiry_floor(now_ms_) == 0) return;
  has_lapsed_ |= state_->is_live && key().exists();
  state_.mark_lapsed();
  rise();
}

// The expirer will not find what a merge has removed. Nothing has expired if the merge has also
// brought a later deadline, or a write that replaced the key in time.
void KeyMerge::tell_expiry() {
  if (has_lapsed_ && state_->lapsed) {
    stats().expired_keys.add();
    key().tell(events::kExpired);
  } else if (lapsed_elements_ != nullptr && !has_lost_state_) {
    key().changed(*lapsed_elements_);
  }
}

bool KeyMerge::is_older(const Fact& fact) {
  if (fact.stamp >= floor()) return false;
  // Hidden by a deadline, but not gone for good.
  if (fact.stamp >= state_.floor()) lapsed_at_ = std::max(lapsed_at_, floor());
  lose(fact, floor());
  return true;
}

bool KeyMerge::admits(const Fact& fact, Type type) {
  if (state_->type == type) return !is_older(fact);
  lose(fact, state_->type_stamp);
  return false;
}

// A later write of the same rack knew the fact, and an expiry, whose stamp has no rack, is no
// rival.
void KeyMerge::lose(const Fact& fact, Stamp winner) {
  bool is_rival = stamp_rack(winner) != 0 && stamp_rack(winner) != stamp_rack(fact.stamp);
  if (is_rival) {
    outcome_->dominated = std::max(outcome_->dominated, winner);
  } else {
    outcome_->is_followed = true;
  }
  replica_.counts().late_facts.fetch_add(1, std::memory_order_relaxed);
}

void KeyMerge::count_conflict(const Fact& fact, Stamp old) {
  if (origin_ == FrameOrigin::kWrite && old > fact.prev) {
    replica_.conflict(state_.name(), state_->type, old);
  }
}

void KeyMerge::claim(Type type, Stamp stamp) {
  if (has_parts(type)) replica_.note_type(type);
  bool is_other = state_->type_stamp != 0 && state_->type != type;
  if (is_other && state_->is_live) {
    replica_.counts().type_conflicts.fetch_add(1, std::memory_order_relaxed);
  }
  if (is_other && state_.outranks(type, stamp)) {
    shelve_field_deadlines();
    drop_value();
  }
  const Stamp other_before = state_->other_stamp;
  if (state_.claim_type(type, stamp)) {
    if (is_other) refresh_counters();
  } else if (state_->other_stamp != other_before) {
    rise();
  }
}

void KeyMerge::drop_value() {
  if (!key().exists()) return;
  state_.keep_version();
  key().drop();
  changed_ = true;
}

void KeyMerge::clear(Stamp stamp) {
  if (stamp <= state_->clear) return;
  bool is_text = state_->is_live && state_->type == Type::kString;
  if (is_text && state_->base < stamp) cleared_ = std::max(cleared_, state_->base);
  state_.set_clear(stamp);
  rise();
}

void KeyMerge::set_deadline(const Fact& fact) {
  // Ignores expiry: a fact from before the deadline may be an extension that was set in time.
  Stamp here = std::max(state_.floor(), state_->deadline_stamp);
  if (fact.stamp < here) return lose(fact, here);
  if (fact.stamp == state_->deadline_stamp &&
      std::pair(fact.number, fact.is_blessed) <= std::pair(state_->deadline_ms, state_->is_blessed))
    return;
  state_.set_deadline(fact.stamp, fact.number, fact.is_blessed);
  changed_ = true;
}

// --- Strings ------------------------------------------------------------------------------------

void KeyMerge::store_string(std::string_view bytes) {
  bool timed = state_->deadline_ms >= 0 && !state_->lapsed;
  DeadlineChange deadline{timed ? DeadlineChange::Kind::kAt : DeadlineChange::Kind::kNone,
                          state_->deadline_ms};
  String(key()).assign(bytes, deadline);
  changed_ = true;
}

void KeyMerge::set_value(const Fact& fact) {
  if (!admits(fact, Type::kString)) return;
  if (is_of_counter(fact, Type::kString)) return;
  String::Buffer buffer;
  Stamp old = state_->base;
  bool larger = old == fact.stamp && fact.value > String(key()).view(&buffer);
  if (!wins(fact, old, 0, larger)) return;
  // A SET first clears what it replaces.
  if (old == 0 && cleared_ != 0) count_conflict(fact, cleared_);
  store_string(fact.value);
  state_.put_element(state_.element_hash({}), old, fact.stamp);
}

void KeyMerge::patch_value(const Fact& fact) {
  if (!admits(fact, Type::kString)) return;
  SharedCounter* counter = state_->counter(Type::kString, {});
  Stamp old = counter != nullptr ? counter->latest() : state_->base;
  if (fact.stamp <= old) return fact.stamp < old ? lose(fact, old) : void();
  const bool is_same = old == fact.prev || (replica_.faults().patches_anything && old != 0);
  if (counter != nullptr || !is_same || !key().is(Type::kString)) {
    if (counter == nullptr) count_conflict(fact, old);
    refused_.push_back(fact.stamp);
    lacks_state_ = true;
    return;
  }
  String(key()).patch(static_cast<size_t>(fact.number), fact.value);
  state_.put_element(state_.element_hash({}), old, fact.stamp);
  changed_ = true;
}

// Raises all registers at once: a frame may hold many writes, each of which would rewrite the
// sketch.
void KeyMerge::raise_registers() {
  if (raised_.empty()) return;
  String::Buffer buffer;
  std::string bytes = key().exists() ? std::string(String(key()).view(&buffer)) : sketch::empty();
  if (origin_ == FrameOrigin::kState && state_->sketch != nullptr) {
    align_fold(*state_->sketch, bytes, &raised_);
    if (raised_.empty()) return;
  }
  auto sparse_max =
      static_cast<size_t>(std::max<int64_t>(live_.context().limits.hyperloglog_sparse_bytes, 0));
  const Stamp oldest = std::ranges::min(raised_, {}, &RaisedAt::stamp).stamp;
  if (state_->sketch != nullptr && oldest < state_->sketch->folded) unfold(state_, bytes);
  for (const RaisedAt& each : raised_) DYNO_CHECK(raise_all(&bytes, each.raised, sparse_max));
  sketch::set_stale(reinterpret_cast<uint8_t*>(bytes.data()));
  store_string(bytes);
  note_raised(state_, raised_);
  state_.set_sketch_term(hash_of_registers(bytes));
  raised_.clear();
}

// --- Members and scores -----------------------------------------------------------------

bool KeyMerge::wins(const Fact& fact, Stamp old, Stamp gone, bool larger_bytes) {
  Stamp here = std::max(old, gone);
  if (fact.stamp < here) {
    lose(fact, here);
    return false;
  }
  if (fact.stamp == old && !larger_bytes) return false;
  if (old != 0 && fact.stamp > old) count_conflict(fact, old);
  return true;
}

bool KeyMerge::is_of_counter(const Fact& fact, Type type) {
  if (!state_->has_counter(type, fact.element)) return false;
  counter_facts_.push_back({type, &fact});
  return true;
}

void KeyMerge::put_score(const Fact& fact) {
  if (!admits(fact, Type::kZSet)) return;
  if (is_of_counter(fact, Type::kZSet)) return;
  ElementHash element_hash = state_.element_hash(fact.element);
  const ZSetView::Place place = ZSet(key()).find(fact.element);
  Stamp old = place.found ? state_.element_stamp(element_hash) : 0;
  bool larger = old == fact.stamp &&
                std::bit_cast<uint64_t>(fact.score) > std::bit_cast<uint64_t>(place.score);
  const Stamp gone = state_->gone_stamp(Type::kZSet, fact.element);
  if (!wins(fact, old, gone, larger)) return;
  store_score(place, fact.element, fact.score);
  if (gone != 0) state_.unbury(Type::kZSet, fact.element);
  state_.put_element(element_hash, old, fact.stamp);
}

void KeyMerge::store_score(const ZSetView::Place& place, std::string_view member, double score) {
  ZSet zset(key());
  if (!place.found) zset.expect(1, member.size());
  zset.put(place, member, score);
  changed_ = true;
}

bool KeyMerge::has_live(Type type, std::string_view element, SharedCounter::Base* base) {
  if (!key().is(type)) return false;
  packed::Item::Buffer item_buffer;
  String::Buffer string_buffer;
  switch (type) {
    case Type::kString:
      if (base != nullptr) base->text = String(key()).view(&string_buffer);
      return true;
    case Type::kHash: {
      FieldPlace place = Hash(key()).fields().find(element, HashFields::kBeforeAll);
      if (place && base != nullptr) base->text = place.value().view(&item_buffer);
      return static_cast<bool>(place);
    }
    case Type::kZSet: {
      ZSetView::Place place = ZSet(key()).find(element);
      if (base != nullptr) base->score = place.score;
      return place.found;
    }
    case Type::kSet:
      return Set(key()).stored().contains(element);
    default:
      break;
  }
  return false;
}

void KeyMerge::remove_live(Type type, std::string_view element) {
  if (!key().is(type)) return;
  changed_ = true;
  if (type == Type::kString) {
    key().drop();
  } else if (type == Type::kHash) {
    // For a field that is due, Hash::erase() returns false but still removes it.
    (void)Hash(key()).erase(element);
  } else if (type == Type::kSet) {
    (void)Set(key()).erase(element);
  } else {
    ZSet zset(key());
    ZSetView::Place place = zset.find(element);
    if (place.found) zset.erase(place, element);
  }
}

void KeyMerge::erase_element(const Fact& fact, Type type) {
  if (fact.stamp < floor()) return;
  if (has_timed_elements(type)) expire_field(type, fact.element);
  if (is_of_counter(fact, type)) return;
  ElementHash element_hash = state_.element_hash(fact.element);
  if (state_->type == type && has_live(type, fact.element)) {
    Stamp old = state_.element_stamp(element_hash);
    // With equal stamps, an existing element wins over a removal.
    if (fact.stamp <= old) return fact.stamp < old ? lose(fact, old) : void();
    if (has_timed_elements(type)) shelve_field_deadline(type, fact.element);
    remove_live(type, fact.element);
    state_.drop_element(element_hash, old);
  }
  if (has_timed_elements(type)) end_field_deadline(type, fact.element, fact.stamp);
  (void)state_.bury(type, fact.element, fact.stamp);
}

// --- Lists --------------------------------------------------------------------------------------

void KeyMerge::put_item(const Fact& fact) {
  if (!admits(fact, Type::kList)) return;
  if (fact.item.stamp < floor()) return lose(fact, floor());
  ListRecord& list = state_->make_list();
  // Only a write that had seen the item removes it, so the removal is not a rival.
  if (state_.is_dead(fact.item)) return lose(fact, 0);
  List live(key());
  const auto [at, is_new] = list.ids.find_or_insert(fact.item);
  if (!is_new) {
    Stamp old = state_.item_stamp(fact.item);
    packed::Item::Buffer buffer;
    if (fact.stamp < old) return lose(fact, old);
    if (fact.stamp == old && fact.value <= live.at(at).view(&buffer)) return;
    live.set(at, fact.value);
    state_.change_item(fact.item, fact.stamp);
  } else {
    if (at == 0 || at == list.ids.size() - 1) {
      live.push(at == 0 ? ListEnd::kHead : ListEnd::kTail, fact.value);
    } else {
      live.insert(at, fact.value);
    }
    state_.put_item(fact.item, fact.stamp);
  }
  changed_ = true;
}

bool KeyMerge::removes_items(const Fact& fact) {
  return fact.kind == FactKind::kItemGone && fact.item.stamp >= floor();
}

void KeyMerge::erase_items(const std::vector<Fact>& facts) {
  for (const ItemIds::Range here : removed_ranges(state_->make_list().ids, facts)) {
    List(key()).erase(here.position, here.count);
    state_.drop_items(here.position, here.count, 0);
    changed_ = true;
  }
  for (const Fact& fact : facts) {
    if (removes_items(fact)) state_.bury_items(fact.item, fact.count, fact.stamp);
  }
}

// --- Facts --------------------------------------------------------------------------------------

// Facts that raise the floor come first, then deadlines, so that none hides what another fact has
// superseded. Raising the floor takes time in proportion to the key's size, so it is done only for
// the latest fact of each kind, which covers the others. Even facts that are too old to show count
// for the key's type; otherwise the result would depend on the order of arrival.
void KeyMerge::apply(const std::vector<Fact>& facts) {
  Stamp latest_clear = 0;
  Stamp latest_other = 0;
  TypeClaims claims;
  for (const Fact& fact : facts) {
    const bool clears = fact.kind == FactKind::kClear ||
                        (replica_.faults().whole_key_wins && fact.stamp > state_->latest);
    if (clears) latest_clear = std::max(latest_clear, fact.stamp);
    if (fact.kind == FactKind::kOtherType) latest_other = std::max(latest_other, fact.stamp);
    claims.note(fact);
  }
  clear(latest_clear);
  if (latest_other != 0) {
    const bool rises = latest_other > state_->other_stamp;
    state_.set_other_stamp(latest_other);
    if (rises) rise();
  }
  claims.for_each([&](Type type, Stamp stamp) { claim(type, stamp); });
  for (const Fact& fact : facts) {
    if (fact.kind == FactKind::kDeadline) apply(fact);
  }
  for (const Fact& fact : facts) {
    if (fact.kind == FactKind::kFieldDeadline && replaces_due_deadline(fact)) apply(fact);
  }
  bool has_removals = false;
  for (const Fact& fact : facts) {
    if (fact.kind != FactKind::kDeadline) apply(fact);
    has_removals |= removes_items(fact);
  }
  if (has_removals) erase_items(facts);
  raise_registers();
  merge_counters();
}

void KeyMerge::apply(const Fact& fact) {
  const PlantedFaults faults = replica_.faults();
  if (faults.observed_by_winner && fact.kind == FactKind::kObserved && is_beaten_) return;
  state_.note(fact.stamp);
  if (fact.kind != FactKind::kField) search_.reset();
  switch (fact.kind) {
    case FactKind::kClear:
    case FactKind::kType:
    case FactKind::kOtherType:
    case FactKind::kItemGone:
      return;
    case FactKind::kDeadline:
      return set_deadline(fact);
    case FactKind::kValue:
      return set_value(fact);
    case FactKind::kPatch:
      return patch_value(fact);
    case FactKind::kRegisters:
      if (admits(fact, kSketchType)) raised_.push_back({fact.stamp, fact.value});
      return;
    case FactKind::kTotal:
    case FactKind::kObserved:
      return counter_facts_.push_back({fact.type, &fact});
    case FactKind::kField:
      return put_field(fact);
    case FactKind::kFieldGone:
      return erase_element(fact, Type::kHash);
    case FactKind::kFieldDeadline:
      return set_field_deadline(fact);
    case FactKind::kMember:
      return put_member(fact);
    case FactKind::kMemberGone:
      return erase_element(fact, Type::kSet);
    case FactKind::kScore:
      return put_score(fact);
    case FactKind::kScoreGone:
      return erase_element(fact, Type::kZSet);
    case FactKind::kItem:
      return put_item(fact);
    case FactKind::kStreamPart:
    case FactKind::kPart:
      return put_part(fact);
    case FactKind::kStreamPartGone:
    case FactKind::kPartGone:
      return erase_part(fact);
    case FactKind::kFlush:
      break;
  }
  DYNO_CHECK(false);
}

void KeyMerge::finish() {
  lapse_if_due();
  if (lapsed_at_ != 0 && !state_->lapsed) {
    refresh_counters();
    // What was dropped here at the deadline still exists on replicas that learned of its extension
    // in time.
    if (floor() < lapsed_at_) pull();
  }
  tell_expiry();
  if (key().exists() != state_->is_live) state_.set_live(key().exists());
  // Even a bare deadline or type leaves a record.
  if (!state_->is_live) state_.await_collection();
  if (key().exists()) {
    int64_t deadline_ms = state_->lapsed ? -1 : state_->deadline_ms;
    if (key().deadline() != deadline_ms) key().set_deadline(deadline_ms);
    key().set_blessed(state_->is_blessed && !state_->lapsed);
  }
  if (changed_) key().changed();
  if (has_lost_state_) {
    replica_.end_history_by_loss(replica_.keyspace().hash(state_.name()).slot(),
                                 replica_.key_hash(state_->db, state_.name()));
  }
  std::ranges::sort(refused_);
  if (lacks_state_) outcome_->to_pull.emplace_back(state_->db, state_.name());
}

}  // namespace dyno
