// SPDX-License-Identifier: Apache-2.0
#include "engine/replica/record/brief_record.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <memory>
#include <optional>
#include <utility>

#include "engine/base/prefetch.h"
#include "engine/base/short_word.h"
#include "engine/memory/memory.h"
#include "engine/replica/delta/delta_kinds.h"
#include "engine/replica/record/brief_layout.h"
#include "engine/replica/record/counter_bytes.h"
#include "engine/replica/record/few_stamps.h"
#include "engine/replica/record/stamp_code.h"

namespace dyno {
namespace {

// Repair looks at the full record to tell whether a key has too many to compare.
constexpr size_t kWaitingCountersMax = 64;

std::array<Stamp*, kStampCount> stamp_fields(KeyRecord& record) {
  return {&record.base, &record.type_stamp, &record.clear, &record.deadline_stamp,
          &record.other_stamp};
}

StampCode counter_stamps(const KeyRecord& record) {
  return {record.latest, record.clear != 0 ? record.clear : record.deadline_stamp};
}

bool has_unlisted(const KeyRecord& record, uint32_t head) {
  return record.base != 0 && !is_string(head);
}
bool has_own_counter(uint32_t head) {
  return is_string(head) && (head & kHasCounters) != 0;
}
bool owns_parts(uint32_t head) {
  return (head & (is_string(head) ? kPartBits & ~kHasCounters : kPartBits)) != 0;
}

Form stamps_form(const StampMap& stamps) {
  if (stamps.empty()) return kNone;
  return stamps.is_one_block() ? kSmall : kObject;
}

Form list_form(const ListRecord* list) {
  if (list == nullptr) return kNone;
  return list->ids.is_one_chunk() && list->changed.empty() ? kSmall : kObject;
}

uint8_t* write_counters(uint8_t* at, KeyRecord& record) {
  record.counters->pack();
  const FewCounters* few = record.counters->as_few();
  if (few == nullptr || few->type() != record.type) {
    *at++ = 0;
    return put_address(at, record.counters.release());
  }
  at = few->write(at, record.latest);
  record.counters.reset();
  return at;
}

const uint8_t* read_counters(const uint8_t* at, KeyRecord* record) {
  if (*at == 0) {
    ++at;
    record->counters.reset(take_address<CounterMap>(&at));
    return at;
  }
  FewCounters few;
  at = few.read(at, record->type, record->latest);
  record->counters = std::make_unique<CounterMap>(std::move(few));
  return at;
}

// Writes the parts that the record owns, and sets their bits in the head.
uint8_t* write_owned(uint8_t* at, KeyRecord& record, uint32_t* head) {
  StampMap& map = record.stamps.pack();
  const Form stamps = stamps_form(map);
  if (stamps == kSmall) at = put_address(at, map.release_block());
  if (stamps == kObject) at = put_address(at, new StampMap(std::move(map)));
  if (record.field_deadlines != nullptr) {
    *head |= kHasFieldDeadlines;
    at = put_address(at, record.field_deadlines.release());
  }
  const Form list = list_form(record.list.get());
  if (list == kSmall) {
    const size_t size = record.list->ids.size();
    at = put_address(at, record.list->ids.release_chunk());
    at = write_varint(at, size);
    record.list.reset();
  }
  if (list == kObject) at = put_address(at, record.list.release());
  if (record.counters != nullptr) {
    *head |= kHasCounters;
    at = write_counters(at, record);
  }
  *head |= stamps << kStampsShift | list << kListShift;
  return at;
}

const uint8_t* read_owned(const uint8_t* at, uint32_t head, KeyRecord* record) {
  const uint32_t stamps = head >> kStampsShift & kFormMask;
  if (stamps == kSmall) record->stamps = ListedStamps(StampMap(take_address<void>(&at)));
  if (stamps == kObject) {
    const std::unique_ptr<StampMap> object(take_address<StampMap>(&at));
    record->stamps = ListedStamps(std::move(*object));
  }
  if ((head & kHasFieldDeadlines) != 0) record->field_deadlines.reset(take_address<StampMap>(&at));
  const uint32_t list = head >> kListShift & kFormMask;
  if (list == kSmall) {
    void* chunk = take_address<void>(&at);
    uint64_t size;
    at = read_varint(at, &size);
    record->make_list().ids = ItemIds(chunk, size);
  }
  if (list == kObject) record->list.reset(take_address<ListRecord>(&at));
  if ((head & kHasCounters) != 0 && !is_string(head)) at = read_counters(at, record);
  return at;
}

// The latest stamp of a few items that stand for evictions (origin.cc), 0 if there are none;
// nothing if there are other items.
std::optional<Stamp> last_eviction(const ItemIds& ids) {
  if (ids.size() > kEvictionsMax) return std::nullopt;
  Stamp last = 0;
  for (size_t i = 0; i < ids.size(); ++i) {
    const ItemId id = ids.at(i);
    if (id != ItemId{.stamp = id.stamp}) return std::nullopt;
    last = std::max(last, id.stamp);
  }
  return last;
}

// Whether the stamps of the removed items tell all about them.
bool has_only_evictions(const ListRecord& list) {
  const std::optional<Stamp> dead = last_eviction(list.dead);
  const std::optional<Stamp> dying = last_eviction(list.dying);
  return dead && dying && (list.dying.empty() || list.dying_stamp == *dying) &&
         (list.dead.empty() || list.dead_stamp == std::max(*dead, *dying));
}

// Takes the items of evictions out of the record, and sets the notes in the head.
uint8_t* write_evictions(uint8_t* at, KeyRecord& record, uint32_t* head) {
  if (record.list == nullptr) return at;
  ListRecord& list = *record.list;
  *head |= static_cast<uint32_t>(list.dead.size() << kDeadShift | list.dying.size() << kDyingShift);
  const StampCode code{record.latest, 0};
  for (ItemIds* ids : {&list.dead, &list.dying}) {
    for (size_t i = 0; i < ids->size(); ++i) at = code.write_distance(at, ids->at(i).stamp);
    ids->clear();
  }
  list.gone.reset();
  list.dead_stamp = list.dying_stamp = 0;
  if (list.ids.empty() && list.changed.empty()) record.list.reset();
  return at;
}

uint8_t* write_waiting(uint8_t* at, KeyRecord& record, std::string_view name, uint32_t* head) {
  const std::unique_ptr<ShelvedDeadlines> shelved = std::move(record.shelved_deadlines);
  *head |= kAwaits | (record.is_live ? 0 : kIsGone) | (record.lapsed || shelved ? kMore : 0);
  ++at;  // For put_head().
  *at++ = static_cast<uint8_t>(name.size());
  at = write_evictions(std::copy(name.begin(), name.end(), at), record, head);
  return shelved == nullptr ? at : shelved->as_few()->write(at);
}

// Calls visit(stamp, is_dying) for the items of evictions in `waiting`. Returns their end.
const uint8_t* read_evictions(const uint8_t* at, uint32_t head, Stamp latest, auto&& visit) {
  at += 2 + at[1];
  for (uint32_t i = 0; i < eviction_count(head); ++i) {
    Stamp stamp;
    at = StampCode{latest, 0}.read_distance(at, &stamp);
    visit(stamp, i >= (head >> kDeadShift & kEvictionsMax));
  }
  return at;
}

bool can_tell_shelved(const KeyRecord& record) {
  if (record.shelved_deadlines == nullptr) return true;
  return record.shelved_deadlines->as_few() != nullptr && record.awaits_collection &&
         record.is_live && record.type == Type::kHash;
}

// Whether it is a string's counter, which the record can hold itself.
bool is_one_counter(const KeyRecord& record) {
  const SharedCounter* counter = record.only_counter();
  return counter != nullptr && CounterBytes::can_tell(*counter);
}

// A hash in which increments have made fields lately is likely to get more. Moving its record each
// time would also change the slot's map, and leave thin spans of all sizes behind.
size_t room_for(size_t size, uint32_t head) {
  constexpr size_t kStepBytes = 128;
  return has_few_deadlines(head) ? (size + kStepBytes - 1) / kStepBytes * kStepBytes : size;
}

// Moves the object whose address is at `at`.
void leave_thin_span(uint8_t* at) {
  const uint8_t* from = at;
  void* object = take_address<void>(&from);
  if (memory::in_thin_span(object)) put_address(at, memory::move(object));
}

}  // namespace

bool BriefRecord::can_tell(const KeyRecord& record, std::string_view name) {
  if (record.gone != nullptr || record.sketch != nullptr || !can_tell_shelved(record) ||
      record.deadline_ms < -1 || record.is_blessed || record.parts != nullptr ||
      is_added(record.type)) {
    return false;
  }
  const ListRecord* list = record.list.get();
  if (record.awaits_collection) {
    if (name.empty() || name.size() > kNameBytesMax) return false;
    if (list != nullptr && !has_only_evictions(*list)) return false;
  } else if (!record.is_live || record.gone_item_count() != 0) {
    return false;
  }
  if (!record.is_live) {
    return (record.counters == nullptr || is_one_counter(record)) && record.stamps.empty() &&
           record.field_deadlines == nullptr && record.digest == Digest{} &&
           (list == nullptr || (list->ids.empty() && list->changed.empty()));
  }
  if (record.lapsed) return false;
  if (record.awaits_collection && record.counters != nullptr &&
      (record.counters->size() > kWaitingCountersMax || record.log_waste != 0)) {
    return false;
  }
  if (record.type != Type::kString) return true;
  if (record.counters == nullptr) return record.base != 0;
  return record.base == 0 && is_one_counter(record);
}

BriefRecord* BriefRecord::write(KeyRecord& record, BriefRecord* old, std::string_view name) {
  if (record.type != Type::kString || record.counters == nullptr) {
    return write(record, nullptr, old, name);
  }
  const SharedCounter* counter = record.counter(Type::kString, {});
  const std::unique_ptr<CounterMap> counters = std::move(record.counters);
  return write(record, counter, old, name);
}

BriefRecord* BriefRecord::write(KeyRecord& record, const SharedCounter* counter, BriefRecord* old,
                                std::string_view name) {
  std::array<uint8_t, kRecordBytesMax> bytes;
  const auto db = static_cast<uint32_t>(record.db);
  uint32_t head = std::min(db, kDbMask) | static_cast<uint32_t>(record.type) << kTypeShift;
  uint8_t* at = put(bytes.data() + kBitsBytes, record.latest);
  if (record.awaits_collection) at = write_waiting(at, record, name, &head);
  if (db_follows(head)) at = write_varint(at, db);
  StampCode code{record.latest, 0};
  unsigned shift = kCodesShift;
  for (const Stamp* stamp : stamp_fields(record)) {
    head |= code.of(*stamp) << shift;
    shift += StampCode::kBits;
    at = code.write(at, *stamp);
    code.near = record.base;
  }
  if (record.deadline_ms != -1) {
    head |= kHasDeadline;
    at = write_varint(at, deadline_code(record.deadline_stamp, record.deadline_ms));
  }
  if (record.is_live && !is_string(head)) {
    const uint8_t shape = FewStamps::shape_of(record);
    *at++ = static_cast<uint8_t>(shape << 1 | (record.keeps_digest ? 1 : 0));
    if (record.keeps_digest) at = put(at, record.digest);
    at = FewStamps::write(at, shape, record);
  }
  if (has_unlisted(record, head)) *at++ = record.unlisted;
  if (record.is_live) at = write_owned(at, record, &head);
  if (counter != nullptr) {
    head |= kHasCounters;
    at = CounterBytes::write(at, *counter, counter_stamps(record));
  }
  return store({bytes.data(), at}, head, old);
}

BriefRecord* BriefRecord::store(std::span<uint8_t> bytes, uint32_t head, BriefRecord* old) {
  put_head(bytes.data(), head);
  const size_t room = memory::rounded_tight_bytes(room_for(bytes.size(), head));
  if (old == nullptr || memory::usable_bytes(old) != room) {
    memory::release(old);
    old = static_cast<BriefRecord*>(memory::allocate_tight(room));
  }
  std::memcpy(static_cast<void*>(old), bytes.data(), bytes.size());
  return old;
}

const uint8_t* BriefRecord::db_begin(uint32_t head) const {
  const uint8_t* at = bytes() + kHeadBytes;
  if ((head & kAwaits) != 0) at = read_evictions(at, head, 0, [](Stamp, bool) {});
  return has_few_deadlines(head) ? at + FewDeadlines::bytes_of(at) : at;
}

const uint8_t* BriefRecord::stamps_begin(uint32_t head) const {
  uint64_t unused;
  return db_follows(head) ? read_varint(db_begin(head), &unused) : db_begin(head);
}

const uint8_t* BriefRecord::parts_begin(uint32_t head) const {
  const uint8_t* at = stamps_begin(head);
  const uint32_t codes = head >> kCodesShift;
  Stamp unused;
  for (size_t i = 0; i < kStampCount; ++i) {
    at = StampCode{}.read(at, codes >> i * StampCode::kBits, &unused);
  }
  if ((head & kHasDeadline) != 0) at = read_varint(at, &unused);
  if (is_string(head)) return at;
  const uint8_t contents = *at++;
  if ((contents & 1) != 0) at += sizeof(Digest);
  at = FewStamps::skip(at, contents >> 1, type_in(head));
  return (codes & StampCode::kMask) != StampCode::kNone ? at + 1 : at;
}

const uint8_t* BriefRecord::read_numbers(KeyRecord* record) const {
  const uint32_t head = this->head();
  record->db = db();
  record->type = static_cast<Type>(head >> kTypeShift & kTypeMask);
  record->is_live = !is_of_gone(head);
  record->lapsed = is_of_gone(head) && (head & kMore) != 0;
  record->awaits_collection = (head & kAwaits) != 0;
  record->latest = latest();
  const uint8_t* at = stamps_begin(head);
  StampCode code{record->latest, 0};
  unsigned shift = kCodesShift;
  for (Stamp* stamp : stamp_fields(*record)) {
    at = code.read(at, head >> shift, stamp);
    shift += StampCode::kBits;
    code.near = record->base;
  }
  if ((head & kHasDeadline) != 0) {
    uint64_t deadline;
    at = read_varint(at, &deadline);
    record->deadline_ms = coded_deadline_ms(record->deadline_stamp, deadline);
  }
  if (!is_string(head) && !is_of_gone(head)) {
    const uint8_t contents = *at++;
    record->keeps_digest = (contents & 1) != 0;
    if (record->keeps_digest) record->digest = take<Digest>(&at);
    at = FewStamps::read(at, contents >> 1, record);
  }
  if (has_unlisted(*record, head)) record->unlisted = *at++;
  return at;
}

void BriefRecord::read(KeyRecord* record) {
  const uint32_t head = this->head();
  const uint8_t* at = read_numbers(record);
  at = read_owned(at, head, record);
  if (has_own_counter(head)) {
    CounterBytes::read(at, counter_stamps(*record), &record->add_counter(Type::kString, {}));
  }
  if (eviction_count(head) != 0) {
    ListRecord& list = record->make_list();
    (void)read_evictions(bytes() + kHeadBytes, head, latest(), [&](Stamp stamp, bool is_dying) {
      (void)(is_dying ? list.dying : list.dead).insert({.stamp = stamp});
      list.dead_stamp = std::max(list.dead_stamp, stamp);
      if (is_dying) list.dying_stamp = std::max(list.dying_stamp, stamp);
    });
  }
  if (const uint8_t* few = few_deadlines()) {
    record->shelved_deadlines = std::make_unique<ShelvedDeadlines>(FewDeadlines::read(few));
  }
  if (!is_of_gone(head)) put_head(bytes(), head & ~kPartBits);
}

bool BriefRecord::copy_counter(KeyRecord* record, SharedCounter* counter) const {
  if (!has_own_counter(head()) || owns_parts(head()) || awaits_collection()) return false;
  const uint8_t* at = read_numbers(record);
  CounterBytes::read(at, counter_stamps(*record), counter);
  return true;
}

RecordTables BriefRecord::prefetch_stamps() const {
  // A longer record holds its counters itself, as a rule.
  constexpr size_t kShortBytes = 64;
  const uint32_t head = this->head();
  const uint32_t stamps = head >> kStampsShift & kFormMask;
  const bool may_point_to_counters = (head & kHasCounters) != 0 && !is_string(head) &&
                                     (head >> kListShift & kFormMask) == kNone &&
                                     memory::usable_bytes(this) <= kShortBytes;
  const bool has_chunk = (head >> kListShift & kFormMask) == kSmall;
  if (stamps == kNone && !may_point_to_counters && !has_chunk) return {};
  const uint8_t* at = parts_begin(head);
  RecordTables tables{.type = type_in(head)};
  if (stamps == kSmall) prefetch_lines(take_address<void>(&at), 2);
  if (stamps == kObject) {
    tables.stamps = take_address<StampMap>(&at);
    prefetch_bytes(tables.stamps, sizeof(StampMap));
  }
  if ((head & kHasFieldDeadlines) != 0) at += kAddressBytes;
  if (has_chunk) prefetch_lines(take_address<void>(&at), 3);
  if (may_point_to_counters && *at++ == 0) tables.counters = take_address<CounterMap>(&at);
  return tables;
}

void BriefRecord::release(BriefRecord* brief) {
  if (brief == nullptr) return;
  if (owns_parts(brief->head())) {
    KeyRecord parts;
    brief->read(&parts);
  }
  memory::release(brief);
}

BriefRecord* BriefRecord::leave_thin_spans(BriefRecord* brief) {
  if (memory::in_thin_span(brief)) brief = static_cast<BriefRecord*>(memory::move(brief));
  const uint32_t head = brief->head();
  const uint32_t stamps = head >> kStampsShift & kFormMask;
  const uint32_t list = head >> kListShift & kFormMask;
  if (stamps != kSmall && list != kSmall) return brief;
  auto* at = const_cast<uint8_t*>(brief->parts_begin(head));
  if (stamps == kSmall) leave_thin_span(at);
  if (stamps != kNone) at += kAddressBytes;
  if ((head & kHasFieldDeadlines) != 0) at += kAddressBytes;
  if (list == kSmall) leave_thin_span(at);
  return brief;
}

RecordParts BriefRecord::large_parts() const {
  const uint32_t head = this->head();
  if (!owns_parts(head)) return {};
  const uint8_t* at = parts_begin(head);
  RecordParts parts;
  const uint32_t stamps = head >> kStampsShift & kFormMask;
  if (stamps == kSmall) at += kAddressBytes;
  if (stamps == kObject) parts.stamps = take_address<StampMap>(&at);
  if ((head & kHasFieldDeadlines) != 0) parts.field_deadlines = take_address<StampMap>(&at);
  const uint32_t list = head >> kListShift & kFormMask;
  uint64_t size;
  if (list == kSmall) at = read_varint(at + kAddressBytes, &size);
  if (list == kObject) parts.list = take_address<ListRecord>(&at);
  if ((head & kHasCounters) != 0 && !is_string(head) && *at++ == 0) {
    parts.counters = take_address<CounterMap>(&at);
  }
  return parts;
}

uint32_t BriefRecord::head() const {
  const auto head = static_cast<uint32_t>(load_short_word<kBitsBytes>(bytes()));
  if ((head >> kListShift & kFormMask) != kInNotes) return head;
  const uint32_t notes = bytes()[kHeadBytes];
  return (head & ~(kFormMask << kListShift)) | (notes & kFormMask) << kListShift | kAwaits |
         (notes & ~kFormMask) << kNotesShift;
}

int BriefRecord::db() const {
  const uint32_t head = this->head();
  uint64_t db = head & kDbMask;
  if (db_follows(head)) read_varint(db_begin(head), &db);
  return static_cast<int>(db);
}

Stamp BriefRecord::latest() const {
  const uint8_t* at = bytes() + kBitsBytes;
  return take<Stamp>(&at);
}

bool BriefRecord::has_counters() const {
  return (head() & kHasCounters) != 0;
}

bool BriefRecord::is_gone() const {
  return is_of_gone(head());
}

bool BriefRecord::awaits_collection() const {
  return (head() & kAwaits) != 0;
}

std::string_view BriefRecord::name() const {
  const uint8_t* at = bytes() + kHeadBytes + 1;
  return {reinterpret_cast<const char*>(at + 1), *at};
}

int64_t BriefRecord::tombstone_count() const {
  const uint8_t* few = few_deadlines();
  return eviction_count(head()) +
         static_cast<int64_t>(few == nullptr ? 0 : FewDeadlines::count_of(few));
}

bool BriefRecord::has_evictions() const {
  return eviction_count(head()) != 0;
}

int64_t BriefRecord::shelved_bytes() const {
  const uint8_t* few = few_deadlines();
  return static_cast<int64_t>(few == nullptr ? 0 : FewDeadlines::bytes_of(few));
}

const uint8_t* BriefRecord::few_deadlines() const {
  const uint32_t head = this->head();
  if (!has_few_deadlines(head)) return nullptr;
  return read_evictions(bytes() + kHeadBytes, head, latest(), [](Stamp, bool) {});
}

}  // namespace dyno
