// SPDX-License-Identifier: Apache-2.0
#include "engine/replica/brief_record.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <memory>
#include <optional>
#include <utility>

#include "engine/memory.h"
#include "engine/replica/counter_bytes.h"
#include "engine/replica/delta_kinds.h"
#include "engine/replica/few_stamps.h"
#include "engine/replica/stamp_code.h"

namespace dyno {
namespace {

// Bits of the head.
constexpr uint32_t kDbMask = 15;
constexpr unsigned kTypeShift = 4;
constexpr uint32_t kTypeMask = 7;
static_assert(kTypeCount <= kTypeMask + 1);
constexpr unsigned kCodesShift = 7;
constexpr size_t kStampCount = 5;
constexpr uint32_t kHasDeadline = 1U << 17;
constexpr uint32_t kHasFieldDeadlines = 1U << 18;
constexpr unsigned kStampsShift = 19;
constexpr unsigned kListShift = 21;
constexpr uint32_t kHasCounters = 1U << 23;

// How a part is kept. kGone, as the form of the list, means that the key is gone.
enum Form : uint32_t { kNone, kSmall, kObject, kGone };
constexpr uint32_t kFormMask = 3;
// Where the item of an eviction is kept. Takes the place of the form of stamps if the key is gone.
enum Evicted : uint32_t { kNot, kDead, kDying };
constexpr uint32_t kLapsed = kHasFieldDeadlines;
// Parts in allocations of their own, except for a string's one counter, which is in the record.
constexpr uint32_t kParts =
    kHasFieldDeadlines | kHasCounters | kFormMask << kStampsShift | kFormMask << kListShift;

constexpr size_t kBitsBytes = 3;
constexpr size_t kHeadBytes = kBitsBytes + sizeof(Stamp);
constexpr size_t kNameBytesMax = 255;
constexpr size_t kAddressBytes = 6;  // As in table.h.
constexpr size_t kBytesMax = kHeadBytes + 1 + kNameBytesMax + (kStampCount + 2) * kVarintBytesMax +
                             sizeof(Digest) + 2 + 4 * kAddressBytes + FewStamps::kBytesMax +
                             CounterBytes::kBytesMax;

std::array<Stamp*, kStampCount> stamps_of(KeyRecord& record) {
  return {&record.base, &record.type_stamp, &record.clear, &record.deadline_stamp,
          &record.other_stamp};
}

StampCode counter_stamps(const KeyRecord& record) {
  return {record.latest, record.clear != 0 ? record.clear : record.deadline_stamp};
}

bool is_string(uint32_t head) {
  return static_cast<Type>(head >> kTypeShift & kTypeMask) == Type::kString;
}
bool is_of_gone(uint32_t head) {
  return (head >> kListShift & kFormMask) == kGone;
}
bool has_unlisted(const KeyRecord& record, uint32_t head) {
  return record.base != 0 && !is_string(head);
}
bool has_own_counter(uint32_t head) {
  return is_string(head) && (head & kHasCounters) != 0;
}
bool owns_parts(uint32_t head) {
  if (is_of_gone(head)) return false;
  return (head & (is_string(head) ? kParts & ~kHasCounters : kParts)) != 0;
}

template <class T>
uint8_t* put(uint8_t* at, const T& value) {
  std::memcpy(at, &value, sizeof(value));
  return at + sizeof(value);
}

template <class T>
T take(const uint8_t** at) {
  T value;
  std::memcpy(&value, *at, sizeof(value));
  *at += sizeof(value);
  return value;
}

uint8_t* put_address(uint8_t* at, const void* object) {
  std::memcpy(at, static_cast<const void*>(&object), kAddressBytes);
  return at + kAddressBytes;
}

template <class T>
T* take_address(const uint8_t** at) {
  T* object = nullptr;
  std::memcpy(static_cast<void*>(&object), *at, kAddressBytes);
  *at += kAddressBytes;
  return object;
}

Form stamps_form(const StampMap& stamps) {
  if (stamps.empty()) return kNone;
  return stamps.is_one_block() ? kSmall : kObject;
}

Form list_form(const ListRecord* list) {
  if (list == nullptr) return kNone;
  return list->ids.is_one_chunk() && list->changed.empty() ? kSmall : kObject;
}

// Modulo 2^63, since a deadline may be earlier than its stamp, but is never negative.
constexpr uint64_t kDeadlineMask = static_cast<uint64_t>(INT64_MAX);

uint64_t deadline_code(Stamp stamp, int64_t deadline_ms) {
  const uint64_t distance_ms =
      (static_cast<uint64_t>(deadline_ms) - static_cast<uint64_t>(stamp_ms(stamp))) & kDeadlineMask;
  return distance_ms % 1000 == 0 ? distance_ms / 1000 * 2 + 1 : distance_ms * 2;
}
int64_t coded_deadline_ms(Stamp stamp, uint64_t code) {
  const uint64_t distance_ms = (code & 1) != 0 ? code / 2 * 1000 : code / 2;
  return static_cast<int64_t>((distance_ms + static_cast<uint64_t>(stamp_ms(stamp))) &
                              kDeadlineMask);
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
    record.counters->pack();
    at = put_address(at, record.counters.release());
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
  if ((head & kHasCounters) != 0 && !is_string(head)) {
    record->counters.reset(take_address<CounterMap>(&at));
  }
  return at;
}

// Whether the items are just the one that stands for an eviction at the latest stamp (origin.cc).
bool is_eviction(const ItemIds& ids, Stamp stamp, Stamp latest) {
  return ids.size() == 1 && stamp == latest && ids.at(0) == ItemId{.stamp = latest};
}

// Where the record of a key that is gone keeps the item of an eviction; nothing if it has other
// items.
std::optional<Evicted> eviction_of(const KeyRecord& record) {
  const ListRecord* list = record.list.get();
  if (list == nullptr) return kNot;
  if (!list->ids.empty() || !list->changed.empty()) return std::nullopt;
  if (list->dead.empty() && list->dying.empty()) return kNot;
  if (list->dying.empty() && is_eviction(list->dead, list->dead_stamp, record.latest)) return kDead;
  if (list->dead.empty() && is_eviction(list->dying, list->dying_stamp, record.latest)) {
    return kDying;
  }
  return std::nullopt;
}

// Reads what write() stores for a key that is gone, besides its stamps and its name.
void read_gone(uint32_t head, KeyRecord* record) {
  record->is_live = false;
  record->awaits_collection = true;
  record->lapsed = (head & kLapsed) != 0;
  const uint32_t evicted = head >> kStampsShift & kFormMask;
  if (evicted == kNot) return;
  ListRecord& list = record->make_list();
  (void)(evicted == kDead ? list.dead : list.dying).insert({.stamp = record->latest});
  list.dead_stamp = record->latest;
  if (evicted == kDying) list.dying_stamp = record->latest;
}

// Whether it is a string's counter, which the record can hold itself. REQUIRES: it has counters.
bool is_one_counter(const KeyRecord& record) {
  if (record.type != Type::kString || record.counters->size() != 1) return false;
  const SharedCounter* counter = record.counter(Type::kString, {});
  return counter != nullptr && CounterBytes::can_tell(*counter);
}

// Moves the object whose address is at `at`.
void leave_thin_span(uint8_t* at) {
  const uint8_t* from = at;
  void* object = take_address<void>(&from);
  if (memory::in_thin_span(object)) put_address(at, memory::move(object));
}

}  // namespace

bool BriefRecord::can_tell(const KeyRecord& record, std::string_view name) {
  if (record.gone != nullptr || record.sketch != nullptr || record.shelved_deadlines != nullptr ||
      record.deadline_ms < -1) {
    return false;
  }
  if (!record.is_live) {
    return record.awaits_collection && !name.empty() && name.size() <= kNameBytesMax &&
           (record.counters == nullptr || is_one_counter(record)) && record.stamps.empty() &&
           record.field_deadlines == nullptr && record.digest == Digest{} && eviction_of(record);
  }
  if (record.lapsed || record.awaits_collection) return false;
  if (record.list != nullptr && !(record.list->dead.empty() && record.list->dying.empty())) {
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
  std::array<uint8_t, kBytesMax> bytes;
  uint32_t head = static_cast<uint32_t>(record.db) | static_cast<uint32_t>(record.type)
                                                         << kTypeShift;
  uint8_t* at = put(bytes.data() + kBitsBytes, record.latest);
  if (!record.is_live) {
    head |= kGone << kListShift | *eviction_of(record) << kStampsShift;
    if (record.lapsed) head |= kLapsed;
    *at++ = static_cast<uint8_t>(name.size());
    at = std::copy(name.begin(), name.end(), at);
  }
  StampCode code{record.latest, 0};
  unsigned shift = kCodesShift;
  for (const Stamp* stamp : stamps_of(record)) {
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
  std::memcpy(bytes.data(), &head, kBitsBytes);

  const auto size = static_cast<size_t>(at - bytes.data());
  if (old == nullptr || memory::usable_bytes(old) != memory::rounded_tight_bytes(size)) {
    release(old);
    old = static_cast<BriefRecord*>(memory::allocate_tight(size));
  }
  std::memcpy(static_cast<void*>(old), bytes.data(), size);
  return old;
}

const uint8_t* BriefRecord::read_numbers(KeyRecord* record) const {
  const uint32_t head = this->head();
  record->db = db();
  record->type = static_cast<Type>(head >> kTypeShift & kTypeMask);
  record->is_live = true;
  record->latest = latest();
  const uint8_t* at = bytes() + kHeadBytes;
  if (is_of_gone(head)) at += 1 + *at;
  StampCode code{record->latest, 0};
  unsigned shift = kCodesShift;
  for (Stamp* stamp : stamps_of(*record)) {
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
  if (!is_of_gone(head)) at = read_owned(at, head, record);
  if (has_own_counter(head)) {
    CounterBytes::read(at, counter_stamps(*record), &record->add_counter(Type::kString, {}));
  }
  if (is_of_gone(head)) return read_gone(head, record);
  const uint32_t left = head & ~kParts;
  std::memcpy(bytes(), &left, kBitsBytes);
}

bool BriefRecord::copy_counter(KeyRecord* record, SharedCounter* counter) const {
  if (!has_own_counter(head()) || owns_parts(head()) || is_gone()) return false;
  const uint8_t* at = read_numbers(record);
  CounterBytes::read(at, counter_stamps(*record), counter);
  return true;
}

void BriefRecord::prefetch_stamps() const {
  if (is_gone() || (head() >> kStampsShift & kFormMask) != kSmall) return;
  KeyRecord unused;
  const uint8_t* at = read_numbers(&unused);
  const char* block = take_address<char>(&at);
  __builtin_prefetch(block);
  __builtin_prefetch(block + 64);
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
  if (is_of_gone(head)) return brief;
  const uint32_t stamps = head >> kStampsShift & kFormMask;
  const uint32_t list = head >> kListShift & kFormMask;
  if (stamps != kSmall && list != kSmall) return brief;
  KeyRecord unused;
  auto* at = const_cast<uint8_t*>(brief->read_numbers(&unused));
  if (stamps == kSmall) leave_thin_span(at);
  if (stamps != kNone) at += kAddressBytes;
  if ((head & kHasFieldDeadlines) != 0) at += kAddressBytes;
  if (list == kSmall) leave_thin_span(at);
  return brief;
}

uint32_t BriefRecord::head() const {
  uint32_t head = 0;
  std::memcpy(&head, this, kBitsBytes);
  return head;
}

int BriefRecord::db() const {
  return static_cast<int>(head() & kDbMask);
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

std::string_view BriefRecord::name() const {
  const uint8_t* at = bytes() + kHeadBytes;
  return {reinterpret_cast<const char*>(at + 1), *at};
}

int64_t BriefRecord::tombstone_count() const {
  return is_gone() && (head() >> kStampsShift & kFormMask) != kNot ? 1 : 0;
}

}  // namespace dyno
