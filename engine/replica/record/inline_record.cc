// SPDX-License-Identifier: Apache-2.0
#include "engine/replica/record/inline_record.h"

#include <optional>
#include <tuple>

namespace dyno {
namespace {

constexpr uint64_t kIsUncleared = 8;
constexpr uint64_t kIsRewritten = 16;
constexpr unsigned kElementsShift = 5;

// A key that was cleared when it was made needs no other fact to say that it has no deadline.
Stamp deadline_stamp_of(const KeyRecord& record, Stamp decided, bool is_timed) {
  return record.clear == decided && !is_timed ? 0 : decided;
}

// When the key was cleared, or got a deadline or none, if its value is later than that; else 0.
Stamp before_rewrite(const KeyRecord& record) {
  const Stamp made = record.clear != 0 ? record.clear : record.deadline_stamp;
  return record.type_stamp == record.latest && made < record.latest ? made : 0;
}

// Nothing unless the items are all those that one command pushed at `made`.
std::optional<uint64_t> inline_items(const ListRecord& list, Stamp made) {
  if (list.ids.empty() || !list.changed.empty() || !list.dead.empty() || !list.dying.empty()) {
    return std::nullopt;
  }
  const auto last = static_cast<uint32_t>(list.ids.size() - 1);
  const ItemId front = list.ids.at(0);
  const bool head = front.head;
  if (front != ItemId{head, head ? last : 0, made}) return std::nullopt;
  if (list.ids.at(last) != ItemId{head, head ? 0 : last, made}) return std::nullopt;
  return list.ids.size() * 2 + (head ? 1 : 0);
}

std::optional<uint64_t> elements_of(const KeyRecord& record) {
  if (record.type == Type::kList) {
    return record.list == nullptr ? std::nullopt : inline_items(*record.list, record.type_stamp);
  }
  if (record.list != nullptr || record.base != record.type_stamp) return std::nullopt;
  return record.type == Type::kString ? 0 : record.unlisted;
}

}  // namespace

bool InlineRecord::has_more(const KeyRecord& record) {
  return !record.is_live || !fits(record.latest) || record.lapsed || record.awaits_collection ||
         record.keeps_digest || record.other_stamp != 0 || !record.stamps.empty() ||
         record.gone != nullptr || record.sketch != nullptr || record.field_deadlines != nullptr ||
         record.shelved_deadlines != nullptr || record.parts != nullptr || is_added(record.type) ||
         record.is_blessed;
}

InlineRecord InlineRecord::of(const KeyRecord& record) {
  const Stamp before = before_rewrite(record);
  const bool is_rewritten = before != 0;
  const Stamp made = is_rewritten ? before : record.type_stamp;
  const bool is_timed = record.deadline_ms >= 0;
  if (has_more(record) || record.counters != nullptr || stamp_rack(made) == 0) return {};
  if (record.clear != 0 && record.clear != made) return {};
  const Stamp decided = is_rewritten ? made : record.latest;
  if (record.deadline_stamp != deadline_stamp_of(record, decided, is_timed)) return {};
  const std::optional<uint64_t> elements = elements_of(record);
  if (!elements) return {};
  const uint64_t word = word_of(record);
  const uint64_t shape = static_cast<uint64_t>(record.type) |
                         (record.clear == 0 ? kIsUncleared : 0) |
                         (is_rewritten ? kIsRewritten : 0) | *elements << kElementsShift;
  if (made == record.latest) return {word, {shape}};
  const auto age_ms = static_cast<uint64_t>(stamp_ms(record.latest) - stamp_ms(made));
  return {word, {shape, age_ms, stamp_logical(made), stamp_rack(made)}};
}

void InlineRecord::read(KeyRecord* record) const {
  const auto [shape, age_ms, logical, rack] = std::tie(notes[0], notes[1], notes[2], notes[3]);
  const Stamp made = rack == 0
                         ? latest()
                         : make_stamp(stamp_ms(latest()) - static_cast<int64_t>(age_ms),
                                      static_cast<uint32_t>(logical), static_cast<uint8_t>(rack));
  const auto elements = static_cast<uint32_t>(shape >> kElementsShift);
  const bool is_rewritten = (shape & kIsRewritten) != 0;
  const Stamp written = is_rewritten ? latest() : made;
  record->is_live = true;
  record->type = static_cast<Type>(shape & kTypeMask);
  record->latest = latest();
  record->type_stamp = written;
  record->clear = (shape & kIsUncleared) != 0 ? 0 : made;
  record->deadline_stamp = deadline_stamp_of(*record, is_rewritten ? made : latest(), is_timed());
  if (record->type == Type::kList) {
    (void)record->make_list().ids.insert({elements % 2 != 0, 0, written}, elements / 2);
  } else {
    record->base = written;
    record->unlisted = static_cast<uint8_t>(elements);
  }
}

}  // namespace dyno
