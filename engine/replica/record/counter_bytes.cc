// SPDX-License-Identifier: Apache-2.0
#include "engine/replica/record/counter_bytes.h"

#include <algorithm>
#include <cstring>
#include <string>
#include <vector>

namespace dyno {
namespace {

// Bits of the heads.
constexpr unsigned kCountBits = 2;
constexpr uint32_t kCountMask = (1U << kCountBits) - 1;
constexpr unsigned kBaseShift = 2 * kCountBits;
constexpr uint32_t kExists = 1U << (kBaseShift + StampCode::kBits);
constexpr uint32_t kHasMany = kExists << 1;
static_assert(kHasMany == 1U << 7);
constexpr uint32_t kIsSettling = 1U << 7;
static_assert(CounterBytes::kTotalsMax < kIsSettling);
constexpr unsigned kGenerationShift = StampCode::kBits;
constexpr uint32_t kIsWide = 1U << (2 * StampCode::kBits);
constexpr uint32_t kHasPart = kIsWide << 1;

uint8_t* write_total(uint8_t* at, const Total& total, const StampCode& stamps) {
  uint32_t head = stamps.of(total.stamp) | stamps.of(total.generation) << kGenerationShift;
  auto narrow = static_cast<int64_t>(total.sum.whole);
  if (narrow != total.sum.whole) head |= kIsWide;
  if (total.sum.has_part()) head |= kHasPart;
  *at++ = static_cast<uint8_t>(head);
  std::memcpy(at, &total.actor, sizeof(total.actor));
  at = stamps.write(at + sizeof(total.actor), total.stamp);
  at = stamps.write(at, total.generation);
  if ((head & kIsWide) != 0) {
    std::memcpy(at, &total.sum.whole, sizeof(total.sum.whole));
    at += sizeof(total.sum.whole);
  } else {
    at = write_varint(at, zigzag(narrow));
  }
  if ((head & kHasPart) == 0) return at;
  const ExtendedBits part = Extended::bits(total.sum.part);
  std::memcpy(at, &part, sizeof(part));
  return at + sizeof(part);
}

const uint8_t* read_total(const uint8_t* at, const StampCode& stamps, Total* total) {
  const uint32_t head = *at++;
  std::memcpy(&total->actor, at, sizeof(total->actor));
  at = stamps.read(at + sizeof(total->actor), head, &total->stamp);
  at = stamps.read(at, head >> kGenerationShift, &total->generation);
  if ((head & kIsWide) != 0) {
    std::memcpy(&total->sum.whole, at, sizeof(total->sum.whole));
    at += sizeof(total->sum.whole);
  } else {
    uint64_t number;
    at = read_varint(at, &number);
    total->sum.whole = unzigzag(number);
  }
  if ((head & kHasPart) == 0) return at;
  ExtendedBits part;
  std::memcpy(&part, at, sizeof(part));
  total->sum.part = Extended::of(part);
  return at + sizeof(part);
}

}  // namespace

bool CounterBytes::can_tell(const SharedCounter& counter) {
  const SharedCounter::Base& base = counter.base();
  const bool is_score = base.exists && counter.type() == Type::kZSet;
  const size_t text_max = base.exists && !is_score ? kTextMax : 0;
  return counter.totals().size() <= kTotalsMax && counter.observed().size() <= kTotalsMax &&
         base.text.size() <= text_max && (is_score || base.score == 0);
}

StampCode CounterBytes::references_of(const SharedCounter& counter) {
  const std::vector<Total>& totals = counter.totals();
  return {counter.latest(), totals.empty() ? counter.base().stamp : totals.front().generation};
}

uint8_t* CounterBytes::write(uint8_t* at, const SharedCounter& counter, const StampCode& stamps) {
  const SharedCounter::Base& base = counter.base();
  const size_t totals = counter.totals().size();
  const size_t observed = counter.observed().size();
  const bool is_many = std::max(totals, observed) > kCountMask || counter.is_settling();
  uint32_t head = stamps.of(base.stamp) << kBaseShift | (base.exists ? kExists : 0);
  head |= is_many ? kHasMany : static_cast<uint32_t>(totals | observed << kCountBits);
  *at++ = static_cast<uint8_t>(head);
  if (is_many) {
    *at++ = static_cast<uint8_t>(totals | (counter.is_settling() ? kIsSettling : 0));
    *at++ = static_cast<uint8_t>(observed);
  }
  if (counter.is_settling()) {
    std::memcpy(at, &counter.settled_at_, sizeof(Stamp));
    at += sizeof(Stamp);
  }
  at = stamps.write(at, base.stamp);
  if (base.exists && counter.type() == Type::kZSet) {
    std::memcpy(at, &base.score, sizeof(base.score));
    at += sizeof(base.score);
  } else if (base.exists) {
    at = write_varint(at, base.text.size());
    std::memcpy(at, base.text.data(), base.text.size());
    at += base.text.size();
  }
  for (const Total& total : counter.totals()) at = write_total(at, total, stamps);
  for (const Total& total : counter.observed()) at = write_total(at, total, stamps);
  return at;
}

void CounterBytes::read(const uint8_t* at, const StampCode& stamps, SharedCounter* counter) {
  const uint32_t head = *at++;
  uint32_t totals = head & kCountMask;
  uint32_t observed = head >> kCountBits & kCountMask;
  if ((head & kHasMany) != 0) {
    totals = *at++;
    observed = *at++;
  }
  counter->settled_at_ = 0;
  if ((totals & kIsSettling) != 0) {
    totals &= ~kIsSettling;
    std::memcpy(&counter->settled_at_, at, sizeof(Stamp));
    at += sizeof(Stamp);
  }
  SharedCounter::Base& base = counter->base_ = {};
  base.exists = (head & kExists) != 0;
  at = stamps.read(at, head >> kBaseShift, &base.stamp);
  if (base.exists && counter->type() == Type::kZSet) {
    std::memcpy(&base.score, at, sizeof(base.score));
    at += sizeof(base.score);
  } else if (base.exists) {
    uint64_t size;
    at = read_varint(at, &size);
    base.text.assign(reinterpret_cast<const char*>(at), size);
    at += size;
  }
  counter->totals_.assign(totals, {});
  counter->observed_.assign(observed, {});
  for (Total& total : counter->totals_) at = read_total(at, stamps, &total);
  for (Total& total : counter->observed_) at = read_total(at, stamps, &total);
}

}  // namespace dyno
