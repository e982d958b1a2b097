// SPDX-License-Identifier: Apache-2.0
#include "engine/types/stream/stream_write.h"

#include <algorithm>
#include <string>
#include <vector>

#include "engine/execution/live_key.h"
#include "engine/types/stream/stream.h"
#include "engine/types/stream/stream_merge.h"

namespace dyno {

void StreamWrite::put(const Effect& effect, const std::function<void(Stamp)>& claim) {
  StreamPart part = *StreamPart::read(effect.element);
  const bool is_entry = part.kind == StreamPart::Kind::kEntry;
  const bool is_position = part.kind == StreamPart::Kind::kPosition;
  Fact fact{.kind = FactKind::kStreamPart, .element = effect.element, .value = effect.value};
  std::string name;
  if (is_position) {
    part.rack = replica_.clock().rack();
    fact.element = name = part.name();
  }

  StreamRecord* record = state_->stream.get();
  const StreamRecord::Row old =
      record == nullptr ? StreamRecord::Row{} : record->find(part, fact.element);
  if (part.kind == StreamPart::Kind::kHead && old.value == effect.value) return;
  const Stamp gone = state_->gone_stamp(Type::kStream, fact.element);
  if (is_entry && record != nullptr) fact.prev = record->last_added;
  const GroupRecord* group =
      is_position && record != nullptr ? record->find_group(part.group) : nullptr;
  fact.stamp =
      stamp_after_(std::max({old.stamp, gone, fact.prev, group == nullptr ? 0 : group->latest()}));
  claim(fact.stamp);
  if (gone != 0) state_.unbury(Type::kStream, fact.element);

  std::string value;
  if (is_entry || is_position) state_.make_stream().seen.add_from(fact.stamp);
  if (is_position) fact.value = value = position_value(part, effect, fact.stamp);
  state_.put_stream_part(part, fact.element, fact.value, old.stamp, fact.stamp);
  if (is_entry) note_entry(part.id, fact.stamp);
  tell_(fact);
}

std::string StreamWrite::position_value(const StreamPart& part, const Effect& effect, Stamp stamp) {
  StreamRecord& record = *state_->stream;
  const GroupRecord* group = record.find_group(part.group);
  const GroupPosition told = *read_group_position(effect.value);
  RackPosition position{.epoch = effect.is_new ? stamp : group == nullptr ? 0 : group->epoch()};
  const RackPosition* own = group == nullptr ? nullptr : group->of(part.rack);
  if (own != nullptr && own->epoch == position.epoch) position.passes = own->passes;
  position.entries_read = told.entries_read;
  // What has not come by the horizon was deleted, or was never written: a process does not know
  // where the one before it has ended.
  record.seen.close_gaps(replica_.horizon());
  position.add({told.last_id, record.seen});
  return position.value();
}

// Another rack may have passed the ID.
void StreamWrite::note_entry(StreamId id, Stamp stamp) {
  StreamRecord& record = *state_->stream;
  record.last_added = stamp;
  const auto has_passed = [id](const auto& each) { return id <= each.second.position().last_id; };
  if (std::ranges::none_of(record.groups(), has_passed)) return;
  LiveKey live(replica_.executor(), state_->db, state_.name(), INT64_MIN);
  note_lateness(record, stream_of(live.key().entry()), id, stamp);
}

void StreamWrite::erase(const Effect& effect) {
  StreamPart part = *StreamPart::read(effect.element);
  StreamRecord& record = *state_->stream;
  if (effect.kind == EffectKind::kStreamTrim) {
    record.for_each_entry({{}, part.id}, [&](StreamId id, Stamp old) {
      const std::string name = StreamPart{.kind = part.kind, .id = id}.name();
      state_.drop_stream_term(name, old);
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
  const Stamp old = state_->stream->find(part, name).stamp;
  // A consumer may be only implied.
  if (old == 0) return;
  state_.drop_stream_part(part, name, old);
  bury(name, old);
}

void StreamWrite::bury(std::string_view name, Stamp old) {
  const Stamp stamp = stamp_after_(old);
  state_.bury(Type::kStream, name, stamp);
  tell_({.kind = FactKind::kStreamPartGone, .stamp = stamp, .element = name});
}

}  // namespace dyno
