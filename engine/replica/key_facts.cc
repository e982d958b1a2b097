// SPDX-License-Identifier: Apache-2.0
#include "engine/replica/key_facts.h"

#include <algorithm>
#include <limits>
#include <optional>
#include <vector>

#include "engine/paging/page_elements.h"
#include "engine/replica/delta/delta_kinds.h"
#include "engine/replica/replica_sketch.h"
#include "engine/types/list/list.h"
#include "engine/types/set/set.h"
#include "engine/types/string/string.h"
#include "engine/types/zset/zset.h"
#include "protocol/check.h"

namespace dyno {
namespace {

constexpr size_t kNoLimit = std::numeric_limits<size_t>::max();
// A step visits one group of a table, since a few elements may fill a part.
constexpr uint32_t kStretch = 1;
// Identities that are looked up together: finding one by its position takes longer the longer the
// list is, but its neighbours then cost little.
constexpr size_t kIdsAtOnce = 1024;

std::vector<ItemId> ids_from(const ItemIds& ids, size_t first, size_t count) {
  std::vector<ItemId> found;
  ids.for_each_run(first, count, [&](ItemId id, uint32_t run) {
    for (; run > 0; --run) {
      found.push_back(id);
      id.head ? --id.index : ++id.index;
    }
  });
  return found;
}

// The position of the identity that a place names, or of the next one.
size_t position_of(const ItemIds& ids, const StatePlace& place) {
  if (place.stamp == 0) return 0;
  return ids.lower_bound({place.is_head, place.index, place.stamp, place.offset, place.inserted});
}

// What was pushed after the first part is left to the streams: the tail may grow faster than parts
// are pulled.
bool is_end(const ItemIds& ids, size_t position, Stamp until) {
  if (position == ids.size()) return true;
  const ItemId next = ids.at(position);
  return !next.head && next.stamp > until;
}

StatePlace place_at(uint8_t step, const ItemId& id) {
  return {.step = step,
          .is_head = id.head,
          .index = id.index,
          .stamp = id.stamp,
          .offset = id.offset,
          .inserted = id.inserted};
}

}  // namespace

void KeyFacts::write_all(int64_t now_ms, Stamp since) {
  since_ = state_->is_collection() ? since : 0;
  DYNO_CHECK(!shows_value(now_ms) || !key().is_cold());
  StatePlace place;
  std::string name;
  write_part(now_ms, kNoLimit, &place, &name);
}

void KeyFacts::write_part(int64_t now_ms, size_t bytes_max, StatePlace* place, std::string* name) {
  if (state_->latest == 0) {
    *place = {.step = StatePlace::kEnd};
    return;
  }
  header();
  // Every part repeats the name, which must not be most of it.
  bytes_max = std::max(bytes_max, 2 * state_.name().size());
  until_ = place->latest != 0 ? place->latest : state_->latest;
  bool has_gaps = place->has_gaps;
  bool is_whole = false;
  if (place->step == StatePlace::kElements) {
    // A deadline hides counters, and in the order of scores a member may fall behind the place.
    has_gaps |= !shows_value(now_ms) || state_->lapsed || place->is_head;
    is_whole = place->position == 0 && shows_value(now_ms);
  }
  const Written earlier = has_gaps ? Written::kUnknown : Written::kNeverGone;
  write_steps(now_ms, bytes_max, is_whole ? Written::kLive : earlier, place, name);
  place->has_gaps = has_gaps;
  place->latest = until_;
}

void KeyFacts::write_steps(int64_t now_ms, size_t bytes_max, Written written, StatePlace* place,
                           std::string* name) {
  if (place->step == StatePlace::kElements) {
    if (state_->parts != nullptr) {
      if (!is_expired(now_ms) && !parts(bytes_max, place, name)) return;
    } else if (shows_value(now_ms) && !elements(bytes_max, place, name)) {
      return;
    }
    *place = {.step = StatePlace::kGone};
  }
  if (place->step == StatePlace::kGone) {
    if (!gone_from(bytes_max, place)) return;
    *place = {.step = StatePlace::kShelved};
  }
  if (place->step == StatePlace::kShelved) {
    if (!shelved_from(bytes_max, place)) return;
    *place = {.step = StatePlace::kCounters};
  }
  if (place->step == StatePlace::kCounters) {
    if (!counters_from(bytes_max, place, written)) return;
    *place = {.step = StatePlace::kDead};
  }
  if (gone_items_from(bytes_max, place)) *place = {.step = StatePlace::kEnd};
}

void KeyFacts::add_part(const StatePlace& place, Reach* reach) {
  if (place.step != StatePlace::kElements) return;
  if (state_->parts != nullptr) return add_parts(place, reach);
  const std::optional<Boundary> from = boundary_of(place);
  from ? reach->add_pages(*from) : reach->add_all();
}

// What a removal has observed keeps the stamp of the total, and so does not tell when that was. Nor
// need the facts about the whole key: an eviction has the stamp of what it saw.
void KeyFacts::add(const Fact& fact) {
  if (since_ != 0 && fact.stamp <= since_ && fact.kind != FactKind::kObserved) {
    if (is_of_item(fact) || (row_of(fact.kind).parts & kPartElement) != 0) return;
  }
  frame_->add(state_->db, state_.name(), fact);
}

void KeyFacts::header() {
  if (state_->type_stamp != 0) {
    add({.kind = FactKind::kType, .type = state_->type, .stamp = state_->type_stamp});
  }
  if (state_->other_stamp != 0) {
    add({.kind = FactKind::kOtherType, .stamp = state_->other_stamp});
  }
  if (state_->clear != 0) add({.kind = FactKind::kClear, .stamp = state_->clear});
  if (state_->deadline_stamp != 0) {
    Fact fact{.kind = FactKind::kDeadline, .stamp = state_->deadline_stamp};
    fact.number = state_->deadline_ms;
    fact.is_blessed = state_->is_blessed;
    add(fact);
  }
}

// --- What is there ------------------------------------------------------------------------------

bool KeyFacts::elements(size_t bytes_max, StatePlace* place, std::string* name) {
  DYNO_CHECK(key().entry()->encoding() != Encoding::kCold);
  if (key().is(Type::kString)) {
    string();
    return true;
  }
  if (key().is(Type::kList)) return items(bytes_max, place);
  const bool is_by_score = key().is(Type::kZSet) && ZSetView(key()).is_large() && place->is_head;
  if (key().is_cold() || is_by_score) return paged_elements(bytes_max, place, name);
  // Position 0 is the beginning; when scan() returns it, it is the end.
  auto scan = [&](uint32_t from) -> uint64_t {
    packed::Item::Buffer buffer;
    if (key().is(Type::kHash)) {
      return Hash(key()).fields().scan(from, kStretch, [&](const FieldView& view) { field(view); });
    }
    if (key().is(Type::kSet)) {
      return Set(key()).stored().scan(
          from, kStretch, [&](const packed::Item& each) { member(each.view(&buffer)); });
    }
    const ZSetView zset(key());
    if (!zset.is_large()) {
      zset.for_all([&](std::string_view text, double score) {
        scored(text, score);
        return true;
      });
      return 0;
    }
    const uint64_t next = zset.large().table.scan(from, kStretch, [&](uint64_t* word) {
      const Member* each = Table<ZSetTraits>::node(*word);
      scored(each->text(), each->score);
    });
    return next > UINT32_MAX ? 0 : next;
  };
  do {
    place->position = scan(static_cast<uint32_t>(place->position));
  } while (place->position != 0 && frame_->byte_count() < bytes_max);
  return place->position == 0;
}

size_t KeyFacts::index_of(const StatePlace& place) const {
  return position_of(state_.record().list->ids, place);
}

std::optional<Boundary> KeyFacts::boundary_of(const StatePlace& place) {
  if (key().is(Type::kList)) return pages_of(key().entry())->of_item(index_of(place));
  if (!key().is(Type::kZSet)) return Boundary{place.position, std::string(place.name)};
  if (place.is_head) return Boundary{place.stamp, std::string(place.name)};
  return place.position == 0 ? std::optional(Boundary{}) : std::nullopt;
}

bool KeyFacts::paged_elements(size_t bytes_max, StatePlace* place, std::string* name) {
  const std::optional<Boundary> from = boundary_of(*place);
  DYNO_CHECK(from.has_value());
  const Pages* pages = pages_of(key().entry());
  const Boundary end = pages == nullptr ? Boundary::last() : pages->next_away(*from);
  Boundary at = *from;
  do {
    at = visit_stretch(key().entry(), at, end, [&](std::string_view each) { live_element(each); });
  } while (at < end && frame_->byte_count() < bytes_max);
  if (at == Boundary::last()) return true;
  *name = at.text;
  *place = {.position = at.order, .name = *name};
  if (key().is(Type::kZSet))
    *place = {.position = 1, .is_head = true, .stamp = at.order, .name = *name};
  return false;
}

bool KeyFacts::items(size_t bytes_max, StatePlace* place) {
  const ItemIds& ids = state_->list->ids;
  size_t at = index_of(*place);
  size_t end = ids.size();
  if (key().is_cold()) {
    const Pages& pages = *pages_of(key().entry());
    end = std::min(end, pages.next_away(pages.of_item(at)).order - pages.of_item(0).order);
  }
  List list(key());
  // At least one step, since the key's name alone may fill a part.
  do {
    const std::vector<ItemId> found = ids_from(ids, at, std::min(kIdsAtOnce, end - at));
    const size_t first = at;
    list.for_each(first, found.size(), [&](size_t index, const packed::Item& each) {
      packed::Item::Buffer buffer;
      item(found[index - first], each.view(&buffer));
      at = index + 1;
      return frame_->byte_count() < bytes_max;
    });
  } while (at < end && frame_->byte_count() < bytes_max);
  if (is_end(ids, at, until_)) return true;
  *place = place_at(StatePlace::kElements, ids.at(at));
  return false;
}

void KeyFacts::string() {
  String::Buffer buffer;
  std::string_view bytes = String(key()).view(&buffer);
  const SketchRecord* sketch = state_->sketch.get();
  if (state_->type != kSketchType) return value(FactKind::kValue, {}, bytes, 0);
  // With the later ones, which any clear that spares these spares too.
  if (sketch->folded != 0) {
    std::string all = raised_of(bytes);
    add({.kind = FactKind::kRegisters, .stamp = sketch->folded, .value = all});
  }
  for (size_t at = 0; at < sketch->recent.size();) {
    Stamp stamp = sketch->recent[at].stamp;
    std::string raised = raised_of(*sketch, at, &at);
    add({.kind = FactKind::kRegisters, .stamp = stamp, .value = raised});
  }
}

void KeyFacts::value(FactKind kind, std::string_view name, std::string_view value, double score) {
  if (const auto counted = counter_of(key().type(), name)) return counter(name, *counted);
  Fact fact{.kind = kind, .stamp = state_.element_stamp(state_.element_hash(name))};
  fact.element = name;
  fact.value = value;
  fact.score = score;
  add(fact);
}

void KeyFacts::field(const FieldView& view) {
  packed::Item::Buffer name_buffer;
  packed::Item::Buffer value_buffer;
  const std::string_view name = view.field.view(&name_buffer);
  value(FactKind::kField, name, view.value.view(&value_buffer), 0);
  if (state_->field_deadlines != nullptr) field_deadline(name, view.deadline_ms);
}

void KeyFacts::member(std::string_view name) {
  value(FactKind::kMember, name, {}, 0);
  if (state_->field_deadlines == nullptr || !key().is(Type::kSet)) return;
  field_deadline(name, Set(key()).stored().deadline(name).value_or(kNoDeadline));
}

void KeyFacts::scored(std::string_view name, double score) {
  value(FactKind::kScore, name, {}, score);
}

void KeyFacts::item(const ItemId& id, std::string_view value) {
  Fact fact{.kind = FactKind::kItem, .stamp = state_.item_stamp(id), .value = value};
  fact.item = id;
  add(fact);
}

void KeyFacts::items(const ItemId& first, uint32_t count) {
  if (state_->list == nullptr) return;
  if (state_.is_dead(first)) {
    const ListRecord& list = *state_->list;
    Fact fact{.kind = FactKind::kItemGone, .stamp = std::max(list.dead_stamp, list.dying_stamp)};
    fact.item = first;
    fact.count = count;
    return add(fact);
  }
  const std::optional<size_t> position = state_->list->ids.find(first);
  if (!position || !key().is(Type::kList)) return;
  packed::Item::Buffer buffer;
  item(first, List(key()).at(*position).view(&buffer));
}

void KeyFacts::live_element(std::string_view name) {
  if (key().is(Type::kHash)) {
    const FieldPlace place = Hash(key()).fields().find(name, HashFields::kBeforeAll);
    packed::Item::Buffer buffer;
    if (place) value(FactKind::kField, name, place.value().view(&buffer), 0);
    if (place) field_deadline(name, place.deadline_ms);
  } else if (key().is(Type::kSet)) {
    if (Set(key()).stored().contains(name)) member(name);
  } else if (key().is(Type::kZSet)) {
    const ZSetView::Place place = ZSetView(key()).find(name);
    if (place.found) scored(name, place.score);
  } else if (state_->parts != nullptr) {
    part(name);
  }
}

// Covers all types, since the key's type may have changed after the element was written.
void KeyFacts::element(std::string_view name, bool may_exist) {
  if (may_exist) live_element(name);
  for (Type type : {Type::kString, Type::kHash, Type::kSet, Type::kZSet}) {
    if (const Stamp stamp = state_->gone_stamp(type, name); stamp != 0) gone(type, name, stamp);
    const auto counted = counter_of(type, name);
    if (counted && !(may_exist && is_live(type, name))) counter(name, *counted);
  }
  for (int number = static_cast<int>(Type::kStream); number < kTypeEnd; ++number) {
    const auto type = static_cast<Type>(number);
    const Stamp stamp = replica_.has_had(type) ? state_->gone_stamp(type, name) : 0;
    if (stamp != 0) gone(type, name, stamp);
  }
  for (const Type type : {Type::kHash, Type::kSet}) {
    const auto shelved = state_.shelved_deadline(type, name);
    if (shelved) add(deadline_fact(type, name, shelved->stamp, shelved->at_ms));
  }
}

bool KeyFacts::is_live(Type type, std::string_view name) {
  if (!key().is(type)) return false;
  if (type == Type::kHash) {
    return static_cast<bool>(Hash(key()).fields().find(name, HashFields::kBeforeAll));
  }
  if (type == Type::kZSet) return ZSetView(key()).find(name).found;
  return type == Type::kString || Set(key()).stored().contains(name);
}

std::optional<SharedCounter> KeyFacts::counter_of(Type type, std::string_view name) const {
  const KeyRecord& record = state_.record();
  if (record.counters == nullptr) return std::nullopt;
  return record.counters->read(ElementName(type, name));
}

void KeyFacts::counter(std::string_view name, const SharedCounter& counter) {
  auto sum = [&](FactKind kind, const Total& total) {
    Fact fact{.kind = kind, .type = counter.type(), .stamp = total.stamp, .element = name};
    fact.total = total;
    add(fact);
  };
  for (const Total& total : counter.observed()) sum(FactKind::kObserved, total);
  for (const Total& total : counter.totals()) sum(FactKind::kTotal, total);
  const SharedCounter::Base& base = counter.base();
  if (base.stamp == 0) return;
  Fact fact{.stamp = base.stamp, .element = name, .value = base.text, .score = base.score};
  switch (counter.type()) {
    case Type::kHash:
      fact.kind = base.exists ? FactKind::kField : FactKind::kFieldGone;
      break;
    case Type::kZSet:
      fact.kind = base.exists ? FactKind::kScore : FactKind::kScoreGone;
      break;
    default:
      // For a string, the clear says that it is gone.
      if (!base.exists) return;
      fact.kind = FactKind::kValue;
  }
  add(fact);
}

void KeyFacts::field_deadline(std::string_view name, int64_t deadline_ms) {
  const Stamp stamp = state_.field_deadline_stamp(key().type(), name);
  if (stamp != 0) add(deadline_fact(key().type(), name, stamp, deadline_ms));
}

// --- What is gone -------------------------------------------------------------------------------

void KeyFacts::gone(Type type, std::string_view name, Stamp stamp) {
  if (has_parts(type)) return add(as_fact(type, {.name = name, .stamp = stamp, .is_gone = true}));
  const FactKind kind = type == Type::kHash  ? FactKind::kFieldGone
                        : type == Type::kSet ? FactKind::kMemberGone
                                             : FactKind::kScoreGone;
  add({.kind = kind, .stamp = stamp, .element = name});
}

template <class Map, class Write>
bool KeyFacts::from_place(const Map* map, size_t bytes_max, StatePlace* place, Write write) {
  if (map == nullptr) return true;
  do {
    place->position = map->scan(static_cast<uint32_t>(place->position), kStretch, write);
  } while (place->position != 0 && frame_->byte_count() < bytes_max);
  return place->position == 0;
}

bool KeyFacts::gone_from(size_t bytes_max, StatePlace* place) {
  return from_place(state_->gone.get(), bytes_max, place, [&](std::string_view name, Stamp stamp) {
    gone(ElementName::type_of(name), ElementName::element_of(name), stamp);
  });
}

bool KeyFacts::shelved_from(size_t bytes_max, StatePlace* place) {
  const auto write = [&](std::string_view field, const auto& due) { shelved_deadline(field, due); };
  return from_place(state_->shelved_deadlines.get(), bytes_max, place, write);
}

// In this order, since collection may move the dead ones to the dying between two parts.
bool KeyFacts::gone_items_from(size_t bytes_max, StatePlace* place) {
  if (state_->list == nullptr) return true;
  const ListRecord& list = *state_->list;
  if (place->step == StatePlace::kDead) {
    if (!gone_items(list.dead, list.dead_stamp, bytes_max, place)) return false;
    *place = {.step = StatePlace::kDying};
  }
  return gone_items(list.dying, list.dying_stamp, bytes_max, place);
}

bool KeyFacts::gone_items(const ItemIds& ids, Stamp stamp, size_t bytes_max, StatePlace* place) {
  constexpr size_t kFactBytes = 32;
  const size_t stretch = std::max<size_t>(bytes_max / kFactBytes, 1);
  for (size_t at = position_of(ids, *place); at < ids.size();) {
    const size_t taken = std::min(stretch, ids.size() - at);
    ids.for_each_run(at, taken, [&](const ItemId& first, uint32_t count) {
      Fact fact{.kind = FactKind::kItemGone, .stamp = stamp};
      fact.item = first;
      if (first.head) fact.item.index = first.index - (count - 1);
      fact.count = count;
      add(fact);
    });
    at += taken;
    if (is_end(ids, at, until_)) break;
    if (frame_->byte_count() < bytes_max) continue;
    *place = place_at(place->step, ids.at(at));
    return false;
  }
  return true;
}

void KeyFacts::shelved_deadline(std::string_view name, const KeyRecord::FieldDeadline& deadline) {
  add(deadline_fact(ShelfName::type_of(name), ShelfName::element_of(name), deadline.stamp,
                    deadline.at_ms));
}

bool KeyFacts::was_never_gone(const SharedCounter& counter) const {
  const KeyRecord& record = state_.record();
  const bool was_removed = counter.base().stamp != 0 && !counter.base().exists;
  const bool may_be_hidden = counter.type() != record.type || record.other_stamp != 0 ||
                             record.field_deadlines != nullptr ||
                             record.shelved_deadlines != nullptr;
  return !counter.totals().empty() && counter.observed().empty() && !was_removed && !may_be_hidden;
}

bool KeyFacts::counters_from(size_t bytes_max, StatePlace* place, Written written) {
  const auto write = [&](std::string_view named, const SharedCounter& counted) {
    const std::string_view name = ElementName::element_of(named);
    if (written == Written::kLive && is_live(counted.type(), name)) return;
    if (written == Written::kNeverGone && was_never_gone(counted)) return;
    counter(name, counted);
  };
  return from_place(state_->counters.get(), bytes_max, place, write);
}

}  // namespace dyno
