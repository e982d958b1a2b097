// SPDX-License-Identifier: Apache-2.0
//
// The parts of KeyState, KeyMerge and KeyFacts that concern streams. For all three, a part of a
// stream (types/stream/stream_part.h) is an element like a field of a hash: the later of writing and
// removing it wins, and a removal leaves a tombstone.
#include <algorithm>
#include <array>
#include <string>
#include <utility>
#include <vector>

#include "engine/replica/key_facts.h"
#include "engine/replica/key_merge.h"
#include "engine/replica/key_state.h"
#include "engine/types/stream/stream.h"
#include "engine/types/stream/stream_merge.h"

namespace dyno {

// --- KeyState -----------------------------------------------------------------------------------

StreamRecord& KeyState::make_stream() {
  if (record_->stream == nullptr) {
    replica_.note_stream();
    record_->stream.reset(new StreamRecord);
  }
  return *record_->stream;
}

void KeyState::put_stream_part(const StreamPart& part, std::string_view name,
                               std::string_view value, Stamp old, Stamp stamp) {
  const uint64_t hash = replica_.hash().element(name);
  if (old != 0) subtract(element_term(hash, old));
  add(element_term(hash, stamp));
  make_stream().put(part, name, value, stamp);
  note(stamp);
}

void KeyState::drop_stream_term(std::string_view name, Stamp old) {
  subtract(element_term(replica_.hash().element(name), old));
}

void KeyState::drop_stream_part(const StreamPart& part, std::string_view name, Stamp old) {
  drop_stream_term(name, old);
  record_->stream->erase(part, name);
}

// --- KeyMerge -----------------------------------------------------------------------------------

// Only entries have rivals. Every XADD writes the head, and what two racks say of a group is as
// good from one as from the other.
void KeyMerge::put_stream_part(const Fact& fact) {
  if (!admits(fact, Type::kStream)) return;
  const StreamPart part = *StreamPart::read(fact.element);
  const bool is_entry = part.kind == StreamPart::Kind::kEntry;
  const StreamRecord::Row old =
      state_->stream == nullptr ? StreamRecord::Row{} : state_->stream->find(part, fact.element);
  const Stamp gone = state_->gone_stamp(Type::kStream, fact.element);
  const auto is_larger = [&] {
    if (!is_entry) return fact.value > old.value;
    return fact.value > part_value(*stream_of(key().entry()).find(part.id));
  };
  if (fact.stamp < std::max(old.stamp, gone)) {
    lose(fact, is_entry && old.stamp > fact.stamp ? old.stamp : 0);
  } else if (fact.stamp > old.stamp || is_larger()) {
    if (is_entry && old.stamp != 0 && origin_ == FrameOrigin::kWrite) {
      replica_.conflict(state_.name(), Type::kStream, old.stamp);
    }
    if (gone != 0) state_.unbury(Type::kStream, fact.element);
    StreamMerge(state_, key()).put(part, fact.element, fact.value, old.stamp, fact.stamp);
    changed_ = true;
  }
  if (is_entry && state_->stream != nullptr) state_->stream->seen.add_since(fact.prev, fact.stamp);
}

void KeyMerge::erase_stream_part(const Fact& fact) {
  replica_.note_stream();
  if (fact.stamp < floor()) return;
  const StreamPart part = *StreamPart::read(fact.element);
  const Stamp old = state_->stream == nullptr ? 0 : state_->stream->find(part, fact.element).stamp;
  // With equal stamps, an existing part wins over a removal.
  if (fact.stamp <= old) return fact.stamp < old ? lose(fact, 0) : void();
  if (old != 0) {
    StreamMerge(state_, key()).erase(part, fact.element, old);
    changed_ = true;
  }
  (void)state_.bury(Type::kStream, fact.element, fact.stamp);
}

void KeyMerge::purge_stream(Stamp floor) {
  std::vector<std::pair<std::string, Stamp>> victims;
  state_->stream->for_each([&](std::string_view name, Stamp stamp) {
    if (stamp < floor) victims.emplace_back(name, stamp);
  });
  for (const auto& [name, stamp] : victims) {
    StreamMerge(state_, key()).erase(*StreamPart::read(name), name, stamp);
    changed_ = true;
  }
}

// --- KeyFacts -----------------------------------------------------------------------------------

void KeyFacts::stream_part(std::string_view name) {
  const std::optional<StreamPart> part = StreamPart::read(name);
  const StreamRecord::Row row = part ? state_->stream->find(*part, name) : StreamRecord::Row{};
  if (row.stamp == 0) return;
  Fact fact{.kind = FactKind::kStreamPart, .stamp = row.stamp, .element = name, .value = row.value};
  std::string fields;
  if (part->kind == StreamPart::Kind::kEntry) {
    fact.value = fields = part_value(*stream_of(key().entry()).find(part->id));
  }
  add(fact);
}

bool KeyFacts::stream_parts(size_t bytes_max, StatePlace* place) {
  if (!place->is_head) {
    if (!stream_entries(bytes_max, place)) return false;
    *place = {.is_head = true};
  }
  const auto write = [this](std::string_view name, const StreamRecord::Row& row) {
    add({.kind = FactKind::kStreamPart, .stamp = row.stamp, .element = name, .value = row.value});
  };
  do {
    place->position = state_->stream->scan_others(static_cast<uint32_t>(place->position), 1, write);
  } while (place->position != 0 && frame_->byte_count() < bytes_max);
  return place->position == 0;
}

// Entries that were added after the first part are left to the writes themselves: the stream may
// grow faster than parts are pulled.
bool KeyFacts::stream_entries(size_t bytes_max, StatePlace* place) {
  const StreamRecord& record = *state_->stream;
  const StreamData& data = stream_of(key().entry());
  IdRange rest{{place->stamp, place->inserted}};
  const IdRange in_memory = data.in_memory_from(rest.first);
  DYNO_CHECK(!in_memory.empty());
  std::array<Stamp, UINT8_MAX + 1> previous{};  // By rack.
  std::vector<Stamp> stamps;                    // Of a stretch, the first one last.
  bool has_room = true;
  const auto write = [&](const IdLog::Item& entry) {
    const Stamp stamp = stamps.back();
    stamps.pop_back();
    const Stamp before = std::exchange(previous[stamp_rack(stamp)], stamp);
    rest = IdRange::after(entry.id);
    if (stamp <= since_ || stamp > until_) return true;
    const bool follows = before != 0 && before < stamp &&
                         record.seen.covers(StampSet::place_of(before), StampSet::place_of(stamp));
    const std::string name = StreamPart{.kind = StreamPart::Kind::kEntry, .id = entry.id}.name();
    const std::string value = part_value(entry);
    add({FactKind::kStreamPart, {}, stamp, follows ? before : 0, name, value});
    return has_room = frame_->byte_count() < bytes_max;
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
    data.entries().for_each(stretch.ids, write);
  }
  *place = {.position = 1, .stamp = rest.first.ms, .inserted = rest.first.seq};
  return rest.empty() || rest.first > data.last_entry_id();
}

}  // namespace dyno
