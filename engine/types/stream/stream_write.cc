// SPDX-License-Identifier: Apache-2.0
#include "engine/types/stream/stream_write.h"

#include <algorithm>
#include <string>
#include <vector>

#include "engine/types/stream/stream.h"
#include "engine/types/stream/stream_merge.h"

namespace dyno {

void StreamWrite::put(const Effect& effect) {
  StreamPart part = *StreamPart::read(effect.element);
  const bool is_entry = part.kind == StreamPart::Kind::kEntry;
  const bool is_position = part.kind == StreamPart::Kind::kPosition;
  KeyPart told{.name = effect.element, .value = effect.value};
  std::string name;
  if (is_position) {
    part.rack = write_.rack();
    told.name = name = part.name();
  }

  StreamRecord* record = write_.find<StreamRecord>();
  const StreamRecord::Row old =
      record == nullptr ? StreamRecord::Row{} : record->find(part, told.name);
  if (part.kind == StreamPart::Kind::kHead && old.value == effect.value) return;
  write_.will_change(told.name);
  const Stamp gone = write_.gone(told.name);
  if (is_entry && record != nullptr) told.prev = record->last_added;
  const GroupRecord* group =
      is_position && record != nullptr ? record->find_group(part.group) : nullptr;
  told.stamp = write_.stamp_after(
      std::max({old.stamp, gone, told.prev, group == nullptr ? 0 : group->latest()}));
  write_.claim(told.stamp);
  if (gone != 0) write_.unbury(told.name);

  std::string value;
  if (is_entry || is_position) write_.make<StreamRecord>().seen.add_from(told.stamp);
  if (is_position) told.value = value = position_value(part, effect, told.stamp);
  put_stream_part(write_, part, told.name, told.value, old.stamp, told.stamp);
  if (is_entry) note_entry(part.id, told.stamp);
  write_.emit(told);
}

std::string StreamWrite::position_value(const StreamPart& part, const Effect& effect, Stamp stamp) {
  StreamRecord& record = *write_.find<StreamRecord>();
  const GroupRecord* group = record.find_group(part.group);
  const GroupPosition told = *read_group_position(effect.value);
  RackPosition position{.epoch = effect.is_new ? stamp : group == nullptr ? 0 : group->epoch()};
  const RackPosition* own = group == nullptr ? nullptr : group->of(part.rack);
  if (own != nullptr && own->epoch == position.epoch) position.passes = own->passes;
  position.entries_read = told.entries_read;
  // What has not come by the horizon was deleted, or was never written: a process does not know
  // where the one before it has ended.
  record.seen.close_gaps(write_.horizon());
  position.add({told.last_id, record.seen});
  return position.value();
}

// Another rack may have passed the ID.
void StreamWrite::note_entry(StreamId id, Stamp stamp) {
  StreamRecord& record = *write_.find<StreamRecord>();
  record.last_added = stamp;
  const auto has_passed = [id](const auto& each) { return id <= each.second.position().last_id; };
  if (std::ranges::none_of(record.groups(), has_passed)) return;
  note_lateness(record, stream_of(write_.key().entry()), id, stamp);
}

void StreamWrite::erase(const Effect& effect) {
  StreamPart part = *StreamPart::read(effect.element);
  StreamRecord& record = *write_.find<StreamRecord>();
  if (effect.kind == EffectKind::kPartTrim) {
    record.for_each_entry({{}, part.id}, [&](StreamId id, Stamp old) {
      const std::string name = StreamPart{.kind = part.kind, .id = id}.name();
      write_.drop_term(name, old);
      bury(name, old);
      return true;
    });
    return record.erase_entries({{}, part.id});
  }
  if (part.kind != StreamPart::Kind::kPosition) return erase_part(part);
  while (const GroupRecord* group = record.find_group(part.group)) {
    part.rack = group->racks().begin()->first;
    erase_part(part);
  }
}

void StreamWrite::erase_part(const StreamPart& part) {
  const std::string name = part.name();
  const Stamp old = write_.find<StreamRecord>()->find(part, name).stamp;
  // A consumer may be only implied.
  if (old == 0) return;
  write_.will_change(name);
  drop_stream_part(write_, part, name, old);
  bury(name, old);
}

void StreamWrite::bury(std::string_view name, Stamp old) {
  write_.emit({.name = name, .stamp = write_.stamp_after(old), .is_gone = true});
}

}  // namespace dyno
