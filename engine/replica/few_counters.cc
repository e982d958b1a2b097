// SPDX-License-Identifier: Apache-2.0
#include "engine/replica/few_counters.h"

#include <algorithm>
#include <array>
#include <cstring>

#include "engine/replica/counter_bytes.h"
#include "engine/replica/element_name.h"
#include "engine/replica/stamp_code.h"

namespace dyno {
namespace {

// Bits of an entry's head.
constexpr uint64_t kIsPlain = 1;
constexpr uint64_t kIsEarly = 2;
constexpr uint64_t kHasLatest = 4;
constexpr unsigned kSizeShift = 3;

constexpr size_t kEntryBytesMin = 3;
static_assert(FewCounters::kEntriesBytesMax / kEntryBytesMin <= UINT8_MAX);
// An increment seldom adds more, so it seldom needs a second allocation.
constexpr size_t kSpareBytes = 16;

// StampCode has distances before a stamp. Those after it are before its complement.
uint8_t* write_after(uint8_t* at, Stamp from, Stamp stamp) {
  return StampCode{~from}.write_distance(at, ~stamp);
}

const uint8_t* read_after(const uint8_t* at, Stamp from, Stamp* stamp) {
  at = StampCode{~from}.read_distance(at, stamp);
  *stamp = ~*stamp;
  return at;
}

const uint8_t* bytes_of(std::string_view text) {
  return reinterpret_cast<const uint8_t*>(text.data());
}

std::string_view text_of(const uint8_t* begin, const uint8_t* end) {
  return {reinterpret_cast<const char*>(begin), static_cast<size_t>(end - begin)};
}

}  // namespace

FewCounters::Entry FewCounters::first_of(std::string_view entries) {
  uint64_t head;
  const uint8_t* const element = read_varint(bytes_of(entries), &head);
  const uint8_t* const stamps = element + (head >> kSizeShift);
  const uint8_t* at = StampCode::skip_distance(stamps);
  if ((head & kHasLatest) != 0) at = StampCode::skip_distance(at);
  uint64_t sum_or_size;
  at = read_varint(at, &sum_or_size);
  if ((head & kIsPlain) == 0) at += sum_or_size;
  return {head, text_of(element, stamps), text_of(bytes_of(entries), at)};
}

std::optional<FewCounters::Entry> FewCounters::find(std::string_view name) const {
  if (ElementName::type_of(name) != type_) return std::nullopt;
  const std::string_view element = ElementName::element_of(name);
  for (std::string_view rest = entries_; !rest.empty();) {
    const Entry entry = first_of(rest);
    if (entry.element == element) return entry;
    rest.remove_prefix(entry.bytes.size());
  }
  return std::nullopt;
}

void FewCounters::read(const Entry& entry, SharedCounter* counter) const {
  const uint8_t* at = bytes_of(entry.element) + entry.element.size();
  StampCode stamps;
  at = (entry.head & kIsEarly) != 0 ? StampCode{origin_}.read_distance(at, &stamps.near)
                                    : read_after(at, origin_, &stamps.near);
  stamps.latest = stamps.near;
  if ((entry.head & kHasLatest) != 0) at = read_after(at, stamps.near, &stamps.latest);
  uint64_t sum_or_size;
  at = read_varint(at, &sum_or_size);
  if ((entry.head & kIsPlain) == 0) return CounterBytes::read(at, stamps, counter);
  counter->clear();
  (void)counter->add_total({.actor = actor_,
                            .generation = stamps.near,
                            .stamp = stamps.latest,
                            .sum = {.whole = unzigzag(sum_or_size)}});
}

std::optional<SharedCounter> FewCounters::read(std::string_view name) const {
  const std::optional<Entry> entry = find(name);
  if (!entry) return std::nullopt;
  SharedCounter counter(type_);
  read(*entry, &counter);
  return counter;
}

std::optional<SharedCounter> FewCounters::take(std::string_view name) {
  const std::optional<Entry> entry = find(name);
  if (!entry) return std::nullopt;
  SharedCounter counter(type_);
  read(*entry, &counter);
  entries_.erase(static_cast<size_t>(entry->bytes.data() - entries_.data()), entry->bytes.size());
  --count_;
  return counter;
}

bool FewCounters::is_plain(const SharedCounter& counter) const {
  if (counter.totals().size() != 1 || !counter.observed().empty() || counter.is_settling() ||
      counter.base() != SharedCounter::Base{}) {
    return false;
  }
  const Total& total = counter.totals().front();
  return total.actor == actor_ && total.sum.whole == static_cast<int64_t>(total.sum.whole) &&
         !total.sum.has_part();
}

bool FewCounters::add(std::string_view name, const SharedCounter& counter) {
  const StampCode stamps = CounterBytes::references_of(counter);
  if (empty()) {
    type_ = counter.type();
    origin_ = stamps.near;
    actor_ = counter.totals().empty() ? 0 : counter.totals().front().actor;
  }
  const std::string_view element = ElementName::element_of(name);
  if (counter.type() != type_ || element.size() > kEntriesBytesMax) return false;
  const uint64_t head = element.size() << kSizeShift | (is_plain(counter) ? kIsPlain : 0) |
                        (stamps.near < origin_ ? kIsEarly : 0) |
                        (stamps.latest != stamps.near ? kHasLatest : 0);
  std::array<uint8_t, 4 * kVarintBytesMax + kEntriesBytesMax> bytes;
  uint8_t* at = write_varint(bytes.data(), head);
  at = std::copy(element.begin(), element.end(), at);
  at = (head & kIsEarly) != 0 ? StampCode{origin_}.write_distance(at, stamps.near)
                              : write_after(at, origin_, stamps.near);
  if ((head & kHasLatest) != 0) at = write_after(at, stamps.near, stamps.latest);
  std::array<uint8_t, CounterBytes::kBytesMax> whole;
  std::string_view rest;
  if ((head & kIsPlain) != 0) {
    at = write_varint(at, zigzag(static_cast<int64_t>(counter.totals().front().sum.whole)));
  } else {
    rest = text_of(whole.data(), CounterBytes::write(whole.data(), counter, stamps));
    at = write_varint(at, rest.size());
  }
  const std::string_view start = text_of(bytes.data(), at);
  if (entries_.size() + start.size() + rest.size() > kEntriesBytesMax) return false;
  entries_.append(start).append(rest);
  ++count_;
  return true;
}

void FewCounters::for_each(
    const std::function<void(std::string_view, const SharedCounter&)>& visit) const {
  SharedCounter counter(type_);
  for (std::string_view rest = entries_; !rest.empty();) {
    const Entry entry = first_of(rest);
    read(entry, &counter);
    visit(ElementName(type_, entry.element), counter);
    rest.remove_prefix(entry.bytes.size());
  }
}

uint8_t* FewCounters::write(uint8_t* at, Stamp latest) const {
  *at++ = count_;
  at = write_varint(at, entries_.size());
  std::memcpy(at, &actor_, sizeof(actor_));
  at = StampCode{latest}.write_distance(at + sizeof(actor_), origin_);
  return std::copy_n(bytes_of(entries_), entries_.size(), at);
}

const uint8_t* FewCounters::read(const uint8_t* at, Type type, Stamp latest) {
  type_ = type;
  count_ = *at++;
  uint64_t size;
  at = read_varint(at, &size);
  std::memcpy(&actor_, at, sizeof(actor_));
  at = StampCode{latest}.read_distance(at + sizeof(actor_), &origin_);
  entries_.reserve(size + kSpareBytes);
  entries_.assign(text_of(at, at + size));
  return at + size;
}

}  // namespace dyno
