// SPDX-License-Identifier: Apache-2.0
#include "engine/replica/record/few_counters.h"

#include <algorithm>
#include <array>
#include <cstring>

#include "engine/replica/delta/element_name.h"
#include "engine/replica/record/counter_bytes.h"
#include "engine/replica/record/stamp_code.h"

namespace dyno {
namespace {

// Bits of an entry's head.
constexpr uint64_t kIsPlain = 1;
constexpr uint64_t kIsEarly = 2;
constexpr uint64_t kEntryHasLatest = 4;
constexpr unsigned kSizeShift = 3;

constexpr size_t kEntryBytesMin = 3;
static_assert(FewCounters::kBodyBytesMax / kEntryBytesMin <= UINT8_MAX);
// An increment seldom adds more, so it seldom needs a second allocation.
constexpr size_t kCountersSpareBytes = 16;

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

void append_head(std::string* body, uint64_t head) {
  std::array<uint8_t, kVarintBytesMax> bytes;
  body->append(text_of(bytes.data(), write_varint(bytes.data(), head)));
}

}  // namespace

std::string_view FewCounters::Entry::suffix() const {
  const uint8_t* at = StampCode::skip_distance(bytes_of(rest));
  if ((head & kEntryHasLatest) != 0) at = StampCode::skip_distance(at);
  uint64_t sum_or_size;
  at = read_varint(at, &sum_or_size);
  if ((head & kIsPlain) == 0) at += sum_or_size;
  return text_of(at, bytes_of(rest) + rest.size());
}

inline FewCounters::Entry FewCounters::take_first(std::string_view* entries) {
  uint64_t head;
  const uint8_t* const rest = read_varint(bytes_of(*entries), &head);
  const uint8_t* const end = rest + (head >> kSizeShift);
  const Entry entry{head, text_of(bytes_of(*entries), end), text_of(rest, end)};
  entries->remove_prefix(entry.bytes.size());
  return entry;
}

std::optional<FewCounters::Entry> FewCounters::find(std::string_view name) const {
  const std::string_view element = ElementName::element_of(name);
  if (ElementName::type_of(name) != type_ || !element.starts_with(prefix())) return std::nullopt;
  const std::string_view suffix = element.substr(prefix_size_);
  for (std::string_view left = entries(); !left.empty();) {
    const Entry entry = take_first(&left);
    // The last byte tells most names apart, and is found without reading the numbers.
    if (!suffix.empty() && entry.rest.back() != suffix.back()) continue;
    if (entry.suffix() == suffix) return entry;
  }
  return std::nullopt;
}

void FewCounters::read(const Entry& entry, SharedCounter* counter) const {
  const uint8_t* at = bytes_of(entry.rest);
  StampCode stamps;
  at = (entry.head & kIsEarly) != 0 ? StampCode{origin_}.read_distance(at, &stamps.near)
                                    : read_after(at, origin_, &stamps.near);
  stamps.latest = stamps.near;
  if ((entry.head & kEntryHasLatest) != 0) at = read_after(at, stamps.near, &stamps.latest);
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

bool FewCounters::take(std::string_view name, SharedCounter* counter) {
  const std::optional<Entry> entry = find(name);
  if (!entry) return false;
  counter->set_type(type_);
  read(*entry, counter);
  body_.erase(static_cast<size_t>(entry->bytes.data() - body_.data()), entry->bytes.size());
  --count_;
  return true;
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

bool FewCounters::share_prefix(std::string_view element) {
  const std::string_view old = prefix();
  if (element.starts_with(old)) return true;
  const std::string_view moved(std::ranges::mismatch(old, element).in1, old.end());
  std::string body(old.begin(), moved.begin());
  for (std::string_view left = entries(); !left.empty();) {
    const Entry entry = take_first(&left);
    const std::string_view suffix = entry.suffix();
    append_head(&body, entry.head + (moved.size() << kSizeShift));
    body.append(entry.rest.begin(), suffix.begin()).append(moved).append(suffix);
    if (body.size() > kBodyBytesMax) return false;
  }
  prefix_size_ = static_cast<uint8_t>(old.size() - moved.size());
  body_ = std::move(body);
  return true;
}

bool FewCounters::add(std::string_view name, const SharedCounter& counter) {
  const StampCode stamps = CounterBytes::references_of(counter);
  const std::string_view element = ElementName::element_of(name);
  if (empty()) {
    type_ = counter.type();
    origin_ = stamps.near;
    actor_ = counter.totals().empty() ? 0 : counter.totals().front().actor;
    body_ = element.substr(0, UINT8_MAX);
    prefix_size_ = static_cast<uint8_t>(body_.size());
  }
  if (counter.type() != type_ || !share_prefix(element)) return false;
  const uint64_t flags = (is_plain(counter) ? kIsPlain : 0) |
                         (stamps.near < origin_ ? kIsEarly : 0) |
                         (stamps.latest != stamps.near ? kEntryHasLatest : 0);
  std::array<uint8_t, 3 * kVarintBytesMax + CounterBytes::kBytesMax> numbers;
  uint8_t* at = numbers.data();
  at = (flags & kIsEarly) != 0 ? StampCode{origin_}.write_distance(at, stamps.near)
                               : write_after(at, origin_, stamps.near);
  if ((flags & kEntryHasLatest) != 0) at = write_after(at, stamps.near, stamps.latest);
  if ((flags & kIsPlain) != 0) {
    at = write_varint(at, zigzag(static_cast<int64_t>(counter.totals().front().sum.whole)));
  } else {
    std::array<uint8_t, CounterBytes::kBytesMax> whole;
    uint8_t* const end = CounterBytes::write(whole.data(), counter, stamps);
    at = std::copy(whole.data(), end, write_varint(at, static_cast<uint64_t>(end - whole.data())));
  }
  const std::string_view suffix = element.substr(prefix_size_);
  const size_t size = static_cast<size_t>(at - numbers.data()) + suffix.size();
  const uint64_t head = size << kSizeShift | flags;
  if (body_.size() + varint_bytes(head) + size > kBodyBytesMax) return false;
  append_head(&body_, head);
  body_.append(text_of(numbers.data(), at)).append(suffix);
  ++count_;
  return true;
}

void FewCounters::for_each(
    const std::function<void(std::string_view, const SharedCounter&)>& visit) const {
  if (empty()) return;
  std::string name(ElementName(type_, prefix()));
  const size_t shared = name.size();
  SharedCounter counter(type_);
  for (std::string_view left = entries(); !left.empty();) {
    const Entry entry = take_first(&left);
    read(entry, &counter);
    visit(name.erase(shared).append(entry.suffix()), counter);
  }
}

uint8_t* FewCounters::write(uint8_t* at, Stamp latest) const {
  *at++ = count_;
  at = write_varint(at, body_.size());
  std::memcpy(at, &actor_, sizeof(actor_));
  at = StampCode{latest}.write_distance(at + sizeof(actor_), origin_);
  *at++ = prefix_size_;
  return std::copy_n(bytes_of(body_), body_.size(), at);
}

const uint8_t* FewCounters::read(const uint8_t* at, Type type, Stamp latest) {
  type_ = type;
  count_ = *at++;
  uint64_t size;
  at = read_varint(at, &size);
  std::memcpy(&actor_, at, sizeof(actor_));
  at = StampCode{latest}.read_distance(at + sizeof(actor_), &origin_);
  prefix_size_ = *at++;
  body_.reserve(size + kCountersSpareBytes);
  body_.assign(text_of(at, at + size));
  return at + size;
}

}  // namespace dyno
