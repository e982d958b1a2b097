// SPDX-License-Identifier: Apache-2.0
#include "engine/replica/record/inline_counter.h"

#include <algorithm>
#include <array>
#include <optional>
#include <string>

#include "protocol/contains.h"
#include "protocol/number.h"

namespace dyno {
namespace {

// The stamps that a place can name, in the order of their codes.
enum Place : size_t { kFirst, kLatest, kMiddle, kUnset };
using Stamps = std::array<Stamp, kUnset + 1>;

constexpr unsigned kCodeShift = 3;

// Bits of the form.
constexpr unsigned kInlineGenerationShift = 2;
constexpr unsigned kDeadlineShift = 4;
constexpr uint64_t kPlaceMask = 3;
constexpr uint64_t kIsCleared = 1U << 6;
constexpr uint64_t kHasBase = 1U << 7;
constexpr uint64_t kInlineExists = 1U << 8;
constexpr uint64_t kInlineIsEarly = 1U << 9;
constexpr uint64_t kWasSet = kIsCleared | kHasBase | kInlineExists;

constexpr uint64_t places(Place total, Place generation, Place deadline) {
  return total | generation << kInlineGenerationShift | deadline << kDeadlineShift;
}

// By the commands that leave them. A block is as wide as the largest number that it has.
constexpr std::array kUsualForms{
    places(kFirst, kFirst, kFirst),                               // INCR
    places(kLatest, kFirst, kFirst),                              // INCR ... INCR
    places(kFirst, kFirst, kLatest),                              // INCR EXPIRE
    places(kLatest, kLatest, kUnset) | kWasSet,                   // SET INCR
    places(kLatest, kFirst, kMiddle) | kInlineIsEarly,            // INCR EXPIRE ... INCR
    places(kLatest, kFirst, kMiddle),                             // INCR ... EXPIRE INCR
    places(kMiddle, kFirst, kLatest),                             // INCR ... INCR EXPIRE
    places(kMiddle, kFirst, kLatest) | kInlineIsEarly,            // INCR INCR ... EXPIRE
    places(kLatest, kMiddle, kUnset) | kWasSet | kInlineIsEarly,  // SET INCR ... INCR
    places(kLatest, kMiddle, kUnset) | kWasSet,                   // SET ... INCR INCR
    places(kLatest, kLatest, kFirst) | kWasSet,                   // SETEX INCR
    places(kLatest, kMiddle, kFirst) | kWasSet | kInlineIsEarly,  // SETEX INCR ... INCR
    places(kLatest, kMiddle, kFirst) | kWasSet,                   // SETEX ... INCR INCR
};

uint64_t shape_of(uint64_t form) {
  const auto usual = std::ranges::find(kUsualForms, form);
  const auto number = static_cast<uint64_t>(usual - kUsualForms.begin());
  const uint64_t code = usual != kUsualForms.end() ? number : number + form;
  return InlineRecord::kCounterType | code << kCodeShift;
}

uint64_t form_of(uint64_t shape) {
  const uint64_t code = shape >> kCodeShift;
  return code < kUsualForms.size() ? kUsualForms[code] : code - kUsualForms.size();
}

struct Distance {
  uint64_t ms;
  uint64_t rest;
};

Distance distance(Stamp earlier, Stamp later) {
  const Stamp both = earlier ^ later;
  return {static_cast<uint64_t>(stamp_ms(later) - stamp_ms(earlier)),
          uint64_t{stamp_rack(both)} << kStampLogicalBits | stamp_logical(both)};
}

// The stamp at a distance from `from`, in the direction of `sign`.
Stamp stamp_at(Stamp from, int64_t sign, Distance distance) {
  const uint64_t logical = distance.rest & ((1U << kStampLogicalBits) - 1);
  const Stamp moved = from + (static_cast<Stamp>(sign) * distance.ms << kStampMsShift);
  return moved ^ (logical << kStampRackBits | distance.rest >> kStampLogicalBits);
}

// Nothing if the number is too large for a note.
std::optional<uint64_t> note_of(__int128 number) {
  constexpr int64_t kLimit = int64_t{1} << (KeyMap::kNoteBits - 1);
  if (number < -kLimit || number >= kLimit) return std::nullopt;
  return zigzag(static_cast<int64_t>(number));
}

std::optional<uint64_t> note_of(const Amount& sum) {
  return sum.has_part() ? std::nullopt : note_of(sum.whole);
}

std::optional<uint64_t> note_of(const SharedCounter::Base& base) {
  if (base.score != 0 || (!base.exists && !base.text.empty())) return std::nullopt;
  const std::optional<int64_t> number = base.exists ? parse_int64(base.text) : 0;
  return number ? note_of(*number) : std::nullopt;
}

bool has_more(const KeyRecord& record, const SharedCounter& counter) {
  return InlineRecord::has_more(record) || record.type != Type::kString || record.base != 0 ||
         record.list != nullptr || counter.totals().size() != 1 || !counter.observed().empty() ||
         counter.is_settling() || record.type_stamp != counter.totals().front().stamp ||
         (counter.base().stamp != 0 && counter.base().stamp != record.clear);
}

// Nothing unless three are enough, and the clear is the first.
std::optional<Stamps> stamps_of(const KeyRecord& record, const Total& total) {
  const std::array used{total.stamp, total.generation, record.deadline_stamp, record.clear};
  Stamps stamps{record.latest, record.latest, 0, 0};
  for (Stamp stamp : used) {
    if (stamp > record.latest) return std::nullopt;
    if (stamp != 0) stamps[kFirst] = std::min(stamps[kFirst], stamp);
  }
  if (record.clear > stamps[kFirst]) return std::nullopt;
  for (Stamp stamp : used) {
    if (contains(stamps, stamp)) continue;
    if (stamps[kMiddle] != 0) return std::nullopt;
    stamps[kMiddle] = stamp;
  }
  return stamps;
}

struct CounterNotes {
  uint64_t actor;
  uint64_t total;
  uint64_t base;
};

// `form` is not early yet.
InlineRecord row_of(uint64_t word, uint64_t form, const Stamps& stamps, CounterNotes numbers) {
  const Distance first = distance(stamps[kFirst], stamps[kLatest]);
  Distance middle{};
  if (const Stamp stamp = stamps[kMiddle]; stamp != 0) {
    middle = distance(stamp, stamps[kLatest]);
    if (middle.ms > first.ms / 2) {
      form |= kInlineIsEarly;
      middle = distance(stamps[kFirst], stamp);
    }
  }
  return {word,
          {shape_of(form), first.ms, first.rest, numbers.actor, middle.ms, middle.rest,
           numbers.total, numbers.base}};
}

CounterNotes numbers_in(const InlineRecord& row) {
  return {row.notes[3], row.notes[6], row.notes[7]};
}

// The middle one is the latest if no place names it.
Stamps stamps_in(const InlineRecord& row, uint64_t form) {
  const Stamp first = stamp_at(row.latest(), -1, {row.notes[1], row.notes[2]});
  const Distance middle{row.notes[4], row.notes[5]};
  const bool is_early = (form & kInlineIsEarly) != 0;
  return {first, row.latest(),
          is_early ? stamp_at(first, 1, middle) : stamp_at(row.latest(), -1, middle), 0};
}

}  // namespace

InlineRecord InlineCounter::of(const KeyRecord& record, const SharedCounter& counter,
                               ActorNumbers& actors) {
  if (has_more(record, counter)) return {};
  const Total& total = counter.totals().front();
  const SharedCounter::Base& base = counter.base();
  const std::optional<Stamps> stamps = stamps_of(record, total);
  const std::optional<uint64_t> total_note = note_of(total.sum);
  const std::optional<uint64_t> base_note = note_of(base);
  if (!stamps || !total_note || !base_note) return {};
  const std::optional<uint32_t> actor = actors.number_of(total.actor);
  if (!actor) return {};

  const auto place = [&](Stamp stamp) {
    if (stamp == 0) return kUnset;
    return static_cast<Place>(std::ranges::find(*stamps, stamp) - stamps->begin());
  };
  const uint64_t form =
      places(place(total.stamp), place(total.generation), place(record.deadline_stamp)) |
      (record.clear != 0 ? kIsCleared : 0) | (base.stamp != 0 ? kHasBase : 0) |
      (base.exists ? kInlineExists : 0);
  return row_of(InlineRecord::word_of(record), form, *stamps, {*actor, *total_note, *base_note});
}

void InlineCounter::read(const InlineRecord& row, const ActorNumbers& actors, KeyRecord* record,
                         SharedCounter* counter) {
  const auto [actor, total, base] = numbers_in(row);
  const uint64_t form = form_of(row.notes[0]);
  const Stamps stamps = stamps_in(row, form);
  const Stamp first = stamps[kFirst];
  record->is_live = true;
  record->type = Type::kString;
  record->latest = row.latest();
  record->type_stamp = stamps[form & kPlaceMask];
  record->deadline_stamp = stamps[form >> kDeadlineShift & kPlaceMask];
  record->clear = (form & kIsCleared) != 0 ? first : 0;
  counter->clear();
  if ((form & (kHasBase | kInlineExists)) != 0) {
    const bool exists = (form & kInlineExists) != 0;
    (void)counter->set_base({.stamp = (form & kHasBase) != 0 ? first : 0,
                             .exists = exists,
                             .text = exists ? std::to_string(unzigzag(base)) : std::string()});
  }
  (void)counter->add_total({.actor = actors.actor(static_cast<uint32_t>(actor)),
                            .generation = stamps[form >> kInlineGenerationShift & kPlaceMask],
                            .stamp = record->type_stamp,
                            .sum = {.whole = unzigzag(total)}});
}

std::optional<RunningTotal> RunningTotal::of(const InlineRecord& row, const ActorNumbers& actors) {
  const uint64_t form = form_of(row.notes[0]);
  const uint64_t generation = form >> kInlineGenerationShift & kPlaceMask;
  if ((form & kPlaceMask) != kLatest || generation == kLatest ||
      (form >> kDeadlineShift & kPlaceMask) == kLatest ||
      (form & (kHasBase | kInlineExists)) == kInlineExists) {
    return std::nullopt;
  }
  const auto [actor, total, base] = numbers_in(row);
  const Stamps stamps = stamps_in(row, form);
  return RunningTotal{.actor = actors.actor(static_cast<uint32_t>(actor)),
                      .first = stamps[kFirst],
                      .generation = stamps[generation],
                      .sum = unzigzag(total),
                      .base = unzigzag(base)};
}

InlineRecord RunningTotal::advanced(const InlineRecord& row, Stamp stamp, __int128 sum) {
  const std::optional<uint64_t> total = note_of(sum);
  if (!total || !InlineRecord::fits(stamp)) return {};
  const uint64_t form = form_of(row.notes[0]);
  Stamps stamps = stamps_in(row, form);
  if (stamps[kMiddle] == stamps[kLatest]) stamps[kMiddle] = 0;
  stamps[kLatest] = stamp;
  CounterNotes numbers = numbers_in(row);
  numbers.total = *total;
  return row_of(stamp | (row.word & InlineRecord::kTimedMark), form & ~kInlineIsEarly, stamps,
                numbers);
}

}  // namespace dyno
