// SPDX-License-Identifier: Apache-2.0
//
// The bits and the small parts of the grammar in brief_record.h. Only for the files that read and
// write those bytes.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <utility>

#include "engine/base/short_word.h"
#include "engine/replica/delta/delta_kinds.h"
#include "engine/replica/record/counter_bytes.h"
#include "engine/replica/record/few_stamps.h"
#include "engine/replica/record/key_record.h"

namespace dyno {

// Bits of the head.
inline constexpr uint32_t kDbMask = 15;
inline constexpr unsigned kTypeShift = 4;
inline constexpr uint32_t kTypeMask = 7;
static_assert(kTypeLimit <= kTypeMask + 1);
inline constexpr unsigned kCodesShift = 7;
inline constexpr size_t kStampCount = 5;
inline constexpr uint32_t kHasDeadline = 1U << 17;
inline constexpr uint32_t kHasFieldDeadlines = 1U << 18;
inline constexpr unsigned kStampsShift = 19;
inline constexpr unsigned kListShift = 21;
inline constexpr uint32_t kHasCounters = 1U << 23;

// The notes, in the head as head() returns it.
inline constexpr unsigned kNotesShift = 24;
inline constexpr uint32_t kAwaits = 1U << kNotesShift;
inline constexpr uint32_t kIsGone = 1U << 26;
inline constexpr uint32_t kMore = 1U << 27;
inline constexpr unsigned kDeadShift = 28;
inline constexpr unsigned kDyingShift = 30;
inline constexpr uint32_t kEvictionsMax = 3;  // Of each generation; also their mask.

// How a part is kept. kInNotes, as the form of the list, means that the record awaits collection.
enum Form : uint32_t { kNone, kSmall, kObject, kInNotes };
inline constexpr uint32_t kFormMask = 3;
// Parts that may have allocations of their own. A string's one counter never has.
inline constexpr uint32_t kPartBits =
    kHasFieldDeadlines | kHasCounters | kFormMask << kStampsShift | kFormMask << kListShift;

inline constexpr size_t kBitsBytes = 3;
inline constexpr size_t kHeadBytes = kBitsBytes + sizeof(Stamp);
inline constexpr size_t kNameBytesMax = 255;
inline constexpr size_t kAddressBytes = 6;  // As in table.h.
inline constexpr size_t kWaitingBytesMax =
    2 + kNameBytesMax + 2 * kEvictionsMax * kVarintBytesMax + FewDeadlines::kBytesMax;
inline constexpr size_t kRecordBytesMax = kHeadBytes + kWaitingBytesMax +
                                          (kStampCount + 3) * kVarintBytesMax + sizeof(Digest) + 2 +
                                          4 * kAddressBytes + FewStamps::kBytesMax +
                                          std::max(CounterBytes::kBytesMax, FewCounters::kBytesMax);

inline Type type_in(uint32_t head) {
  return static_cast<Type>(head >> kTypeShift & kTypeMask);
}
inline bool db_follows(uint32_t head) {
  return (head & kDbMask) == kDbMask;
}
inline bool is_string(uint32_t head) {
  return type_in(head) == Type::kString;
}
inline bool is_of_gone(uint32_t head) {
  return (head & kIsGone) != 0;
}
inline bool has_few_deadlines(uint32_t head) {
  return (head & (kIsGone | kMore)) == kMore;
}
inline uint32_t eviction_count(uint32_t head) {
  return (head >> kDeadShift & kEvictionsMax) + (head >> kDyingShift);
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

// The inverse of BriefRecord::head().
inline void put_head(uint8_t* bytes, uint32_t head) {
  if ((head & kAwaits) != 0) {
    const uint32_t list = head >> kListShift & kFormMask;
    bytes[kHeadBytes] = static_cast<uint8_t>((head >> kNotesShift & ~kFormMask) | list);
    head |= kInNotes << kListShift;
  }
  std::memcpy(bytes, &head, kBitsBytes);
}

inline uint8_t* put_address(uint8_t* at, const void* object) {
  std::memcpy(at, static_cast<const void*>(&object), kAddressBytes);
  return at + kAddressBytes;
}

template <class T>
T* take_address(const uint8_t** at) {
  const uint8_t* const address = std::exchange(*at, *at + kAddressBytes);
  return reinterpret_cast<T*>(load_short_word<kAddressBytes>(address));
}

// Modulo 2^63, since a deadline may be earlier than its stamp, but is never negative.
inline constexpr uint64_t kDeadlineMask = static_cast<uint64_t>(INT64_MAX);

inline uint64_t deadline_code(Stamp stamp, int64_t deadline_ms) {
  const uint64_t distance_ms =
      (static_cast<uint64_t>(deadline_ms) - static_cast<uint64_t>(stamp_ms(stamp))) & kDeadlineMask;
  return distance_ms % 1000 == 0 ? distance_ms / 1000 * 2 + 1 : distance_ms * 2;
}
inline int64_t coded_deadline_ms(Stamp stamp, uint64_t code) {
  const uint64_t distance_ms = (code & 1) != 0 ? code / 2 * 1000 : code / 2;
  return static_cast<int64_t>((distance_ms + static_cast<uint64_t>(stamp_ms(stamp))) &
                              kDeadlineMask);
}

}  // namespace dyno
