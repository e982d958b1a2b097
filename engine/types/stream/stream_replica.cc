// SPDX-License-Identifier: Apache-2.0
#include "engine/types/stream/stream_replica.h"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "engine/types/stream/rack_position.h"
#include "engine/types/stream/stream.h"
#include "engine/types/stream/stream_merge.h"
#include "engine/types/stream/stream_write.h"
#include "protocol/check.h"

namespace dyno {

namespace {

// The steps of a cursor: the entries from the ID {first, second} on, then the other parts from the
// position `first` on.
enum Step : uint32_t { kEntries, kOthers };

bool is_valid(const KeyPart& part) {
  return part.is_gone ? is_stream_part_name(part.name) : is_stream_part(part.name, part.value);
}

void write_effect(PartWrite& write, const Effect& effect) {
  StreamWrite stream(write);
  effect.kind == EffectKind::kPart ? stream.put(effect) : stream.erase(effect);
}

// Only entries have rivals. Every XADD writes the head, and what two racks say of a group is as
// good from one as from the other.
void merge_part(PartMerge& merge, const KeyPart& told) {
  const StreamPart part = *StreamPart::read(told.name);
  const bool is_entry = part.kind == StreamPart::Kind::kEntry;
  auto* record = merge.find<StreamRecord>();
  const StreamRecord::Row old =
      record == nullptr ? StreamRecord::Row{} : record->find(part, told.name);
  const Stamp gone = merge.gone(told.name);
  const auto is_larger = [&] {
    if (!is_entry) return told.value > old.value;
    return told.value > part_value(*stream_of(merge.key().entry()).find(part.id));
  };
  if (told.stamp < std::max(old.stamp, gone)) {
    merge.lose(is_entry && old.stamp > told.stamp ? old.stamp : 0);
  } else if (told.stamp > old.stamp || is_larger()) {
    if (is_entry && old.stamp != 0) merge.count_conflict(old.stamp);
    if (gone != 0) merge.unbury(told.name);
    StreamMerge(merge).put(part, told.name, told.value, old.stamp, told.stamp);
    merge.changed();
  }
  record = merge.find<StreamRecord>();
  if (is_entry && record != nullptr) record->seen.add_since(told.prev, told.stamp);
}

bool erase_part(PartMerge& merge, const KeyPart& tombstone) {
  const StreamPart part = *StreamPart::read(tombstone.name);
  const Stamp old = merge.find<StreamRecord>()->find(part, tombstone.name).stamp;
  if (tombstone.stamp < old) merge.lose(0);
  // With equal stamps, an existing part wins over a removal.
  if (tombstone.stamp <= old) return false;
  if (old != 0) {
    StreamMerge(merge).erase(part, tombstone.name, old);
    merge.changed();
  }
  return true;
}

void purge_parts(PartMerge& merge, Stamp floor) {
  std::vector<std::pair<std::string, Stamp>> victims;
  merge.find<StreamRecord>()->for_each([&](std::string_view name, Stamp stamp) {
    if (stamp < floor) victims.emplace_back(name, stamp);
  });
  for (const auto& [name, stamp] : victims) {
    StreamMerge(merge).erase(*StreamPart::read(name), name, stamp);
    merge.changed();
  }
}

void retract_part(PartMerge& merge, std::string_view name) {
  const StreamPart part = *StreamPart::read(name);
  const Stamp stamp = merge.find<StreamRecord>()->find(part, name).stamp;
  if (stamp != 0) StreamMerge(merge).erase(part, name, stamp);
}

void tell_one(PartTeller& teller, std::string_view name) {
  const std::optional<StreamPart> part = StreamPart::read(name);
  if (!part) return;
  const StreamRecord::Row row = teller.find<StreamRecord>()->find(*part, name);
  if (row.stamp == 0) return;
  if (part->kind != StreamPart::Kind::kEntry) return teller.tell({name, row.value, row.stamp});
  teller.tell({name, part_value(*stream_of(teller.key().entry()).find(part->id)), row.stamp});
}

// Entries that were added after the first answer are left to the writes themselves: the stream may
// grow faster than it is pulled.
bool tell_entries(PartTeller& teller, PartCursor* cursor) {
  const StreamRecord& record = *teller.find<StreamRecord>();
  const StreamData& data = stream_of(teller.key().entry());
  IdRange rest{{cursor->first, cursor->second}};
  const IdRange in_memory = data.in_memory_from(rest.first);
  DYNO_CHECK(!in_memory.empty());
  std::array<Stamp, UINT8_MAX + 1> previous{};  // By rack.
  std::vector<Stamp> stamps;                    // Of a stretch, the first one last.
  bool has_room = true;
  const auto tell = [&](const IdLog::Item& entry) {
    const Stamp stamp = stamps.back();
    stamps.pop_back();
    const Stamp before = std::exchange(previous[stamp_rack(stamp)], stamp);
    rest = IdRange::after(entry.id);
    if (!teller.wants(stamp)) return true;
    const bool follows = before != 0 && before < stamp &&
                         record.seen.covers(StampSet::place_of(before), StampSet::place_of(stamp));
    const std::string name = StreamPart{.kind = StreamPart::Kind::kEntry, .id = entry.id}.name();
    const std::string value = part_value(entry);
    teller.tell({.name = name, .value = value, .stamp = stamp, .prev = follows ? before : 0});
    return has_room = !teller.is_full();
  };
  while (has_room && !rest.empty()) {
    const IdLog::Stretch stretch = data.entries().first_stretch({rest.first, in_memory.last});
    if (stretch.count == 0) {
      rest = IdRange::after(in_memory.last);
      break;
    }
    record.for_each_entry(stretch.ids, [&](StreamId, Stamp stamp) {
      stamps.push_back(stamp);
      return true;
    });
    DYNO_CHECK(stamps.size() == stretch.count);
    std::ranges::reverse(stamps);
    data.entries().for_each(stretch.ids, tell);
  }
  *cursor = {kEntries, rest.first.ms, rest.first.seq};
  return rest.empty() || rest.first > data.last_entry_id();
}

bool tell_all(PartTeller& teller, PartCursor* cursor) {
  if (cursor->step == kEntries) {
    if (!tell_entries(teller, cursor)) return false;
    *cursor = {kOthers};
  }
  const auto tell = [&](std::string_view name, const StreamRecord::Row& row) {
    teller.tell({name, row.value, row.stamp});
  };
  const StreamRecord& record = *teller.find<StreamRecord>();
  do {
    cursor->first = record.scan_others(static_cast<uint32_t>(cursor->first), 1, tell);
  } while (cursor->first != 0 && !teller.is_full());
  return cursor->first == 0;
}

void for_each_term(PartState& state, const PartOps::VisitTerm& visit) {
  state.find<StreamRecord>()->for_each(
      [&](std::string_view name, Stamp stamp) { visit(name, stamp, 0); });
}

}  // namespace

const PartFormat kStreamFormat = {is_valid};

const PartOps kStreamPartOps = {write_effect, merge_part,    erase_part, purge_parts,
                                tell_all,     for_each_term, tell_one,   /*collect=*/nullptr,
                                retract_part};

std::optional<Boundary> place_of_stream_cursor(const PartCursor& cursor) {
  if (cursor.step != kEntries) return std::nullopt;
  return StreamData::boundary_at({cursor.first, cursor.second});
}

}  // namespace dyno
