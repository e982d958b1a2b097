// SPDX-License-Identifier: Apache-2.0
//
// Streams: a log of entries by ID, and groups of consumers that read it. stream_data.h has the
// layout.
//
// Concurrent writers on replicas: for each part, the later of writing and removing it wins. So a
// trim removes only the entries that its node had. types/stream/stream_merge.h has the rest.
#include "engine/types/stream/stream.h"

#include <algorithm>
#include <string>
#include <utility>

#include "engine/base/stats.h"
#include "engine/execution/before_change.h"
#include "engine/execution/blocking.h"
#include "engine/keyspace/value.h"
#include "engine/types/stream/stream_part.h"
#include "protocol/check.h"

namespace dyno {
namespace {

using PartKind = StreamPart::Kind;

constexpr KeyEvent kConsumerCreated{"xgroup-createconsumer", kStreamEvent};

size_t length(const Entry* entry) {
  return stream_of(entry).entries().size();
}

size_t value_bytes(const Entry*) {
  return sizeof(StreamData*);
}

void destroy(Entry* entry) {
  delete &stream_of(entry);
}

bool destroy_some(Entry* entry, size_t budget) {
  if (!stream_of(entry).destroy_some(budget)) return false;
  destroy(entry);
  return true;
}

Entry* copy(const Entry* entry, int db, std::string_view name) {
  Entry* copied =
      make_stream_entry(db, name, entry->has_deadline(), new StreamData(stream_of(entry)));
  if (entry->has_deadline()) copied->set_deadline(entry->deadline());
  return copied;
}

std::string_view encoding_name(const Entry*) {
  return "stream";
}

size_t memory_bytes(const Entry* entry, size_t /*samples*/) {
  return memory::usable_bytes(entry) + stream_of(entry).memory_bytes();
}

uint64_t compact(Entry* entry, uint64_t cursor) {
  return stream_of(entry).entries_to_move().leave_thin_spans(cursor, kCompactedAtOnce);
}

// Calls visit() with the effects that build the stream from nothing, without their key. Groups lose
// their late entries: see StreamGroup::position_before_late().
void for_each_effect(StreamData& data, const std::function<void(const Effect&)>& visit) {
  const auto put = [&](const StreamPart& part, const auto& value) {
    const std::string name = part.name();
    const std::string bytes = part_value(value);
    visit({.kind = EffectKind::kPart, .element = name, .value = bytes, .is_new = true});
    return true;
  };
  data.entries().for_each({}, [&](const IdLog::Item& entry) {
    return put({.kind = PartKind::kEntry, .id = entry.id}, entry);
  });
  put({}, data.head);
  for (auto& [name, group] : data.groups()) {
    group.position = group.position_before_late();
    group.late.clear();
    group.is_implied = false;
    put({PartKind::kPosition, name}, group.position);
    for (const auto& [consumer_name, consumer] : group.consumers()) {
      group.find_consumer(consumer_name)->is_implied = false;
      put({PartKind::kConsumer, name, consumer_name}, consumer);
    }
    for (const auto& [id, entry] : group.pending()) put({PartKind::kPending, name, {}, id}, entry);
  }
  if (!data.has_producers()) return;
  put({PartKind::kProducers}, data.producer_head());
  for (const auto& [id, name] : data.producers()->by_age()) {
    put({PartKind::kMessage, name.producer, name.message}, id);
  }
}

// Before so many entries in the range are removed. The record has the values of all other parts.
void will_erase(Key& key, IdRange range, uint64_t count) {
  BeforeChange* before = BeforeChange::of(key);
  if (before == nullptr) return;
  stream_of(key.entry()).entries().for_each(range, [&](const IdLog::Item& entry) {
    before->will_change_element(key, StreamPart{.kind = PartKind::kEntry, .id = entry.id}.name());
    return --count != 0;
  });
  // The others are on disk.
  if (count != 0) before->will_replace(key);
}

void record_whole(Key& key) {
  for_each_effect(stream_of(key.entry()), [&](const Effect& effect) { key.record(effect); });
  if (key.entry()->has_deadline()) {
    key.record(EffectKind::kDeadline, {}, {}, key.entry()->deadline());
  }
}

}  // namespace

const ValueOps kStreamOps = {
    length,        value_bytes,  destroy,      destroy_some,         copy,
    encoding_name, memory_bytes, record_whole, /*prefetch=*/nullptr, compact,
};

Entry* make_stream_entry(int db, std::string_view name, bool has_deadline, StreamData* data) {
  Entry* entry =
      Entry::make(Type::kStream, Encoding::kLarge, db, name, has_deadline, sizeof(StreamData*));
  entry->set_large(data);
  return entry;
}

template <class Value>
void Stream::record(const StreamPart& part, const Value& value) {
  if (key_.records()) key_.record(EffectKind::kPart, part.name(), part_value(value));
}

void Stream::record_erase(const StreamPart& part) {
  if (key_.records()) key_.record(EffectKind::kPartErase, part.name());
}

void Stream::create() {
  key_.put(make_stream_entry(key_.db(), key_.name(), false, new StreamData));
}

// --- Entries ------------------------------------------------------------------------------------

void Stream::add(StreamId id, Args fields) {
  static thread_local FieldsBuilder builder;
  for (size_t i = 0; i < fields.size(); i += 2) builder.add(fields[i], fields[i + 1]);
  data().put(builder.item(id));
  record({.kind = PartKind::kEntry, .id = id}, builder.item(id));
  builder.clear();
  const StreamHead& head = data().head;
  set_head({id, one_more(head.entries_added), head.max_deleted_id});
}

bool Stream::erase(StreamId id) {
  if (key_.records() && data().find(id)) will_erase(key_, {id, id}, 1);
  if (!data().erase(id)) return false;
  const StreamHead& head = data().head;
  set_head({head.last_id, head.entries_added, std::max(head.max_deleted_id, id)});
  record_erase({.kind = PartKind::kEntry, .id = id});
  return true;
}

uint64_t Stream::trim_unreferenced(const TrimRule& rule) {
  const TrimCandidates candidates = data().trim_candidates(rule);
  if (candidates.removed_max == 0) return 0;
  std::vector<StreamId> ids;
  data().entries().for_each(candidates.ids, [&](const IdLog::Item& entry) {
    if (!data().is_referenced(entry.id)) ids.push_back(entry.id);
    return ids.size() < candidates.removed_max;
  });
  // A replica's last ID may be known only from the entries that go.
  if (!ids.empty()) record({}, data().head);
  for (const StreamId id : ids) {
    will_erase(key_, {id, id}, 1);
    data().erase(id);
    record_erase({.kind = PartKind::kEntry, .id = id});
  }
  return ids.size();
}

void Stream::erase_references(StreamId last) {
  for (auto& [_, group] : data().groups()) {
    for (auto at = group.pending().begin(); at != group.pending().end() && at->first <= last;) {
      const StreamId id = (at++)->first;
      if (data().find(id)) erase_pending(group, id);
    }
  }
}

uint64_t Stream::trim(const TrimRule& rule) {
  if (data().trims_around_groups(rule)) return trim_unreferenced(rule);
  const TrimPlan plan = data().plan_trim(rule);
  DYNO_CHECK(!plan.lacking);
  if (plan.count == 0) return 0;
  if (rule.references == References::kDelete) erase_references(plan.last);
  will_erase(key_, {{}, plan.last}, plan.count);
  data().erase_through(plan.last);
  if (key_.records()) {
    // A replica's last ID may be known only from the entries that go.
    record({}, data().head);
    key_.record(EffectKind::kPartTrim,
                StreamPart{.kind = PartKind::kEntry, .id = plan.last}.name());
  }
  return plan.count;
}

void Stream::set_head(const StreamHead& head) {
  data().head = head;
  record({}, head);
}

// --- Groups -------------------------------------------------------------------------------------

void Stream::record_position(StreamGroup& group, const GroupPosition& position, bool is_new) {
  group.is_implied = false;
  if (!key_.records()) return;
  const std::string name = StreamPart{PartKind::kPosition, group.name}.name();
  const std::string value = part_value(position);
  key_.record({.kind = EffectKind::kPart, .element = name, .value = value, .is_new = is_new});
}

void Stream::set_position(StreamGroup& group, const GroupPosition& position) {
  group.position = position;
  group.late.clear();
  record({}, data().head);
  record_position(group, position, /*is_new=*/true);
}

void Stream::advance(StreamGroup& group, StreamId through, const GroupPosition& position) {
  group.position = position;
  if (!group.late.empty()) group.late.erase(group.late.begin(), group.late.upper_bound(through));
  record_position(group, {through, position.entries_read}, /*is_new=*/false);
}

void Stream::erase_group(StreamGroup& group) {
  if (key_.records()) {
    // On a replica the group may be all that is left of the stream.
    record({}, data().head);
    for (const auto& [id, _] : group.pending())
      record_erase({PartKind::kPending, group.name, {}, id});
    for (const auto& [name, _] : group.consumers()) {
      record_erase({PartKind::kConsumer, group.name, name});
    }
    record_erase({PartKind::kPosition, group.name});
  }
  data().erase_group(group);
}

void Stream::record_consumer(const StreamGroup& group, StreamConsumer& consumer) {
  consumer.is_implied = false;
  record({PartKind::kConsumer, group.name, consumer.name}, consumer);
}

StreamConsumer& Stream::see_consumer(StreamGroup& group, std::string_view name) {
  const int64_t now_ms = key_.context().now_ms;
  if (StreamConsumer* known = group.find_consumer(name)) {
    known->seen_ms = now_ms;
    return *known;
  }
  StreamConsumer& consumer = group.add_consumer(name, now_ms);
  record_consumer(group, consumer);
  key_.tell(kConsumerCreated);
  return consumer;
}

void Stream::note_active(const StreamGroup& group, StreamConsumer& consumer) {
  constexpr int64_t kMsPerSecond = 1000;
  const int64_t now_ms = key_.context().now_ms;
  const int64_t before_ms = std::exchange(consumer.active_ms, now_ms);
  if (before_ms / kMsPerSecond != now_ms / kMsPerSecond) record_consumer(group, consumer);
}

void Stream::erase_consumer(StreamGroup& group, StreamConsumer& consumer) {
  if (group.is_implied) record_position(group, group.position, /*is_new=*/false);
  while (!consumer.pending.empty()) erase_pending(group, *consumer.pending.begin());
  record_erase({PartKind::kConsumer, group.name, consumer.name});
  group.erase_consumer(consumer);
}

void Stream::put_pending(StreamGroup& group, StreamId id, const PendingEntry& entry) {
  StreamConsumer* const former = group.put_pending(id, entry);
  if (former != nullptr && former->is_implied) record_consumer(group, *former);
  record({PartKind::kPending, group.name, {}, id}, entry);
}

bool Stream::erase_pending(StreamGroup& group, StreamId id) {
  StreamConsumer* const former = group.erase_pending(id);
  if (former == nullptr) return false;
  if (former->is_nobody && group.is_implied)
    record_position(group, group.position, /*is_new=*/false);
  if (former->is_implied) record_consumer(group, *former);
  record_erase({PartKind::kPending, group.name, {}, id});
  return true;
}

// --- Idempotent producers -----------------------------------------------------------------------

std::optional<StreamId> Stream::find_message(MessageName name) const {
  const StreamProducers* producers = data().producers();
  const std::optional<StreamId> id = producers == nullptr ? std::nullopt : producers->find(name);
  return id && !producers->head.is_over(*id, key_.context().now_ms) ? id : std::nullopt;
}

void Stream::remember_message(MessageName name, StreamId id) {
  constexpr int kForgottenAtOnce = 16;
  StreamProducers& producers = data().make_producers();
  for (int i = 0; i < kForgottenAtOnce && !producers.by_age().empty(); ++i) {
    const auto [oldest, its_name] = *producers.by_age().begin();
    if (!producers.head.is_over(oldest, key_.context().now_ms)) break;
    forget_message(its_name);
  }
  producers.put(name, id);
  record({PartKind::kMessage, name.producer, name.message}, id);
  const StreamProducers::ByAge& own = producers.all().find(name.producer)->second.by_age;
  while (own.size() > producers.head.messages) forget_message(own.begin()->second);
  ProducerHead head = producers.head;
  head.added = one_more(head.added);
  set_producer_head(head);
}

void Stream::forget_message(MessageName name) {
  // On a replica the message may be all that is left of the stream.
  record({}, data().head);
  record_erase({PartKind::kMessage, name.producer, name.message});
  data().make_producers().erase(name);
}

void Stream::forget_messages() {
  const StreamProducers::ByAge& all = data().make_producers().by_age();
  while (!all.empty()) forget_message(all.begin()->second);
}

void Stream::set_producer_head(const ProducerHead& head) {
  data().make_producers().head = head;
  record({PartKind::kProducers}, head);
}

void Stream::changed_groups(bool wakes) {
  stats().changes.add();
  Keyspace& keyspace = key_.context().keyspace;
  if (keyspace.has_cold_keys()) keyspace.end_copy(key_.slot(), key_.word());
  if (wakes && key_.slot().side != nullptr) key_.slot().side->changed(key_.db(), key_.name());
}

}  // namespace dyno
