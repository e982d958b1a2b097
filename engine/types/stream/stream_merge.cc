// SPDX-License-Identifier: Apache-2.0
#include "engine/types/stream/stream_merge.h"

#include <algorithm>
#include <iterator>
#include <optional>

#include "engine/types/stream/stream.h"
#include "protocol/contains.h"

namespace dyno {

void put_stream_part(PartState& state, const StreamPart& part, std::string_view name,
                     std::string_view value, Stamp old, Stamp stamp) {
  if (old != 0) state.drop_term(name, old);
  state.add_term(name, stamp);
  state.make<StreamRecord>().put(part, name, value, stamp);
  using Kind = StreamPart::Kind;
  if (part.kind == Kind::kProducers || part.kind == Kind::kMessage ||
      (part.kind == Kind::kPending && read_pending_value(value)->is_released)) {
    state.note_later_part();
  }
}

void drop_stream_part(PartState& state, const StreamPart& part, std::string_view name, Stamp old) {
  state.drop_term(name, old);
  state.find<StreamRecord>()->erase(part, name);
}

void note_lateness(StreamRecord& record, StreamData& data, StreamId id, Stamp stamp) {
  for (auto& [name, positions] : record.groups()) {
    if (id > positions.position().last_id) continue;
    StreamGroup& group = *data.find_group(name);
    if (group.late.empty()) positions.late.clear();
    if (positions.is_late(id, stamp)) {
      group.late.insert(id);
      positions.late.emplace(StampSet::place_of(stamp), id);
    } else {
      group.late.erase(id);
    }
  }
}

StreamData& StreamMerge::data() {
  return stream_of(key_.entry());
}

StreamGroup& StreamMerge::group_of(const StreamPart& part) {
  if (StreamGroup* known = data().find_group(part.group)) return *known;
  StreamGroup& group = data().add_group(part.group);
  group.is_implied = true;
  return group;
}

StreamConsumer& StreamMerge::consumer_of(StreamGroup& group, std::string_view name) {
  if (StreamConsumer* known = group.find_consumer(name)) return *known;
  StreamConsumer& consumer = group.add_consumer(name, 0);
  consumer.is_implied = true;
  return consumer;
}

void StreamMerge::follow_head() {
  const StreamPart part;
  StreamHead head = read_stream_head(record().find(part, part.name()).value).value_or(StreamHead{});
  head.last_id = std::max(head.last_id, data().last_entry_id());
  head.entries_added = std::max(head.entries_added, data().length());
  data().head = head;
}

void StreamMerge::put(const StreamPart& part, std::string_view name, std::string_view value,
                      Stamp old, Stamp stamp) {
  if (!key_.exists()) Stream(key_).create();
  if (part.kind == StreamPart::Kind::kPosition) return put_position(part, name, value, old, stamp);
  put_stream_part(state_, part, name, value, old, stamp);
  if (part.kind == StreamPart::Kind::kHead) return follow_head();
  if (part.kind == StreamPart::Kind::kEntry) {
    FieldsBuilder fields;
    DYNO_CHECK(read_entry_fields(value, &fields));
    data().put(fields.item(part.id));
    StreamHead& head = data().head;
    head.last_id = std::max(head.last_id, part.id);
    head.entries_added = std::max(head.entries_added, data().length());
    return note_lateness(record(), data(), part.id, stamp);
  }
  if (part.kind == StreamPart::Kind::kProducers) {
    data().make_producers().head = *read_producer_head(value);
    return;
  }
  if (part.kind == StreamPart::Kind::kMessage) {
    return data().make_producers().put({part.group, part.consumer}, *read_message_id(value));
  }
  StreamGroup& group = group_of(part);
  if (part.kind == StreamPart::Kind::kConsumer) {
    const ConsumerTimes times = *read_consumer_times(value);
    StreamConsumer& consumer = consumer_of(group, part.consumer);
    consumer.is_implied = false;
    consumer.seen_ms = std::max(consumer.seen_ms, times.seen_ms);
    consumer.active_ms = std::max(consumer.active_ms, times.active_ms);
    return;
  }
  const PendingValue pending = *read_pending_value(value);
  StreamConsumer& consumer =
      pending.is_released ? group.nobody() : consumer_of(group, pending.consumer);
  consumer.seen_ms = std::max(consumer.seen_ms, pending.delivered_ms);
  consumer.active_ms = std::max(consumer.active_ms, pending.delivered_ms);
  tidy(group, group.put_pending(part.id, {&consumer, pending.delivered_ms, pending.deliveries}));
}

void StreamMerge::erase(const StreamPart& part, std::string_view name, Stamp old) {
  drop_stream_part(state_, part, name, old);
  if (record().empty()) return key_.drop();
  if (part.kind == StreamPart::Kind::kEntry) data().erase(part.id);
  if (part.kind == StreamPart::Kind::kEntry || part.kind == StreamPart::Kind::kHead) {
    return follow_head();
  }
  if (part.kind == StreamPart::Kind::kProducers) {
    data().make_producers().head = {};
    return;
  }
  if (part.kind == StreamPart::Kind::kMessage) {
    return data().make_producers().erase({part.group, part.consumer});
  }
  StreamGroup& group = *data().find_group(part.group);
  if (part.kind == StreamPart::Kind::kPending) return tidy(group, group.erase_pending(part.id));
  StreamConsumer* consumer = nullptr;
  if (part.kind == StreamPart::Kind::kConsumer) {
    consumer = group.find_consumer(part.consumer);
    consumer->is_implied = true;
  } else {
    renew_position(group);
  }
  tidy(group, consumer);
}

void StreamMerge::tidy(StreamGroup& group, StreamConsumer* consumer) {
  if (consumer != nullptr && consumer->is_implied && consumer->pending.empty()) {
    group.erase_consumer(*consumer);
  }
  if (group.is_implied && group.consumers().empty() && group.pending().empty())
    data().erase_group(group);
}

// --- Positions ----------------------------------------------------------------------------------

// As a rule a position only adds to what its rack has said before. Then there is no need to look at
// entries that the group had passed, unless they are late.
void StreamMerge::put_position(const StreamPart& part, std::string_view name,
                               std::string_view value, Stamp old, Stamp stamp) {
  StreamGroup& group = group_of(part);
  GroupRecord* positions =
      state_.find<StreamRecord>() == nullptr ? nullptr : record().find_group(part.group);
  if (positions == nullptr) {
    put_stream_part(state_, part, name, value, old, stamp);
    return renew_position(group);
  }
  const Stamp epoch = positions->epoch();
  const StreamId passed = positions->position().last_id;
  RackPosition before{.epoch = epoch};
  if (const RackPosition* had = positions->of(part.rack); had != nullptr && had->epoch == epoch) {
    before = *had;
  }
  put_stream_part(state_, part, name, value, old, stamp);
  const RackPosition& now = *positions->of(part.rack);
  if (now.epoch < epoch && before.passes.empty()) return;
  if (now.epoch != epoch || !now.covers(before)) return renew_position(group);
  group.position = positions->position();
  for (const RackPosition::Pass& pass : now.passes) {
    if (!group.late.empty() && !contains(before.passes, pass))
      end_lateness(*positions, group, pass);
  }
  if (group.late.empty()) positions->late.clear();
  find_late(*positions, group, {IdRange::after(passed).first, group.position.last_id});
}

void StreamMerge::find_late(GroupRecord& positions, StreamGroup& group, IdRange range) {
  record().for_each_entry(range, [&](StreamId id, Stamp stamp) {
    if (!positions.is_late(id, stamp)) return true;
    group.late.insert(group.late.end(), id);
    positions.late.emplace(StampSet::place_of(stamp), id);
    return true;
  });
}

void StreamMerge::renew_position(StreamGroup& group) {
  GroupRecord* positions = record().find_group(group.name);
  group.is_implied = positions == nullptr;
  group.position = group.is_implied ? GroupPosition{} : positions->position();
  group.late.clear();
  if (group.is_implied) return;
  positions->late.clear();
  find_late(*positions, group, {{}, group.position.last_id});
}

// After a partition there may be very many late entries, and as many passes. A rack that delivers
// them reaches few of their IDs with each pass; one that does not have them, none of their stamps.
void StreamMerge::end_lateness(GroupRecord& positions, StreamGroup& group,
                               const RackPosition::Pass& pass) {
  constexpr size_t kFewIds = 1024;
  // Returns whether the entry is still late.
  const auto look_at = [&](StreamId id) {
    const Stamp stamp = record().find({.kind = StreamPart::Kind::kEntry, .id = id}, {}).stamp;
    if (pass.covers(id, stamp)) group.late.erase(id);
    return group.late.contains(id);
  };
  auto next = group.late.begin();
  for (size_t i = 0; i < kFewIds && next != group.late.end() && *next <= pass.through; ++i) ++next;
  if (next == group.late.end() || *next > pass.through) {
    for (auto at = group.late.begin(); at != next;) look_at(*at++);
    return;
  }
  for (const auto& [first, last] : pass.entries.runs()) {
    auto at = positions.late.lower_bound(first);
    while (at != positions.late.end() && at->first <= last) {
      at = at->second > pass.through || look_at(at->second) ? std::next(at)
                                                            : positions.late.erase(at);
    }
  }
}

}  // namespace dyno
