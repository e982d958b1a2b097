// SPDX-License-Identifier: Apache-2.0
#include "engine/replica/key_prefetch.h"

#include <algorithm>
#include <mutex>
#include <utility>

#include "engine/base/prefetch.h"
#include "engine/keyspace/value.h"
#include "engine/memory/memory.h"
#include "engine/replica/delta/delta_kinds.h"
#include "engine/replica/key_state.h"
#include "engine/types/shared/element_prefetch.h"

namespace dyno {
namespace {

// Where a write looks for its element.
struct Lookup {
  RecordTables tables;
  uint64_t hash;      // Among the stamps.
  uint32_t position;  // Among counters and tombstones, if there are any.
};

Lookup lookup_of(const Replica& replica, const RecordTables& tables, uint64_t key_hash,
                 std::string_view element) {
  const bool has_names = tables.counters != nullptr || tables.gone != nullptr;
  return {tables, replica.element_hash(key_hash, element),
          has_names ? element_position(ElementName(tables.type, element)) : 0};
}

// This and the next are inlined: see table.h.
[[gnu::always_inline]] inline void prefetch_indexes(std::span<const Lookup> lookups) {
  for (const auto& [tables, hash, position] : lookups) {
    if (tables.stamps != nullptr) tables.stamps->prefetch(hash);
    if (tables.counters != nullptr) tables.counters->table().prefetch_group(position);
    if (tables.gone != nullptr) tables.gone->table().prefetch_group(position);
  }
}

// Follows what prefetch_indexes() has fetched.
[[gnu::always_inline]] inline void prefetch_rows(std::span<const Lookup> lookups) {
  for (const auto& [tables, hash, position] : lookups) {
    if (tables.stamps != nullptr) tables.stamps->prefetch_block(hash);
    if (tables.counters != nullptr) tables.counters->table().prefetch_node(position);
    if (tables.gone != nullptr) tables.gone->table().prefetch_node(position);
  }
}

// What the write of an element needs beyond the beginning of the key's record.
RecordTables prefetch_parts(uint64_t word) {
  RecordTables tables{};
  if (ReplicaSlot::is_record(word)) {
    const KeyRecord& record = *ReplicaSlot::record(word);
    tables = {record.type, record.stamps.as_map(), record.counters.get(), record.gone.get()};
    prefetch_bytes(record.shelved_deadlines.get(), sizeof(ShelvedDeadlines));
    prefetch_bytes(record.list.get(), sizeof(ListRecord));
  } else if (ReplicaSlot::is_brief(word)) {
    const BriefRecord* brief = ReplicaSlot::brief(word);
    if (brief->has_counters()) prefetch_bytes(brief, memory::usable_bytes(brief));
    tables = brief->prefetch_stamps();
  }
  prefetch_bytes(tables.counters, sizeof(CounterMap));
  prefetch_bytes(tables.gone, sizeof(GoneElements));
  return tables;
}

// Each loop follows the pointers that the one before has fetched.
[[gnu::always_inline]] inline void prefetch_lists(std::span<const ListRecord* const> lists) {
  for (const ListRecord* list : lists) {
    for (const ItemIds* ids : {&list->ids, &list->dead, &list->dying}) ids->prefetch_chunks();
  }
  for (const ListRecord* list : lists) {
    for (const ItemIds* ids : {&list->ids, &list->dead, &list->dying}) ids->prefetch_ends();
  }
}

// Takes a varint off the front; 0 if there is none.
uint64_t take_varint(std::string_view* bytes) {
  constexpr unsigned kBits = 7;
  uint64_t value = 0;
  for (unsigned shift = 0; !bytes->empty() && shift < 64; shift += kBits) {
    auto byte = static_cast<uint8_t>(bytes->front());
    bytes->remove_prefix(1);
    value |= uint64_t{byte & 0x7fU} << shift;
    if (byte < 0x80) return value;
  }
  return 0;
}

std::string_view take_bytes(std::string_view* bytes) {
  const size_t size = take_varint(bytes);
  const std::string_view taken = bytes->substr(0, size);
  bytes->remove_prefix(taken.size());
  return taken;
}

// The element of a delta's first fact, if it has one. `rest` is what follows the key.
std::string_view first_element(std::string_view rest) {
  take_varint(&rest);  // The count.
  const uint64_t kind = take_varint(&rest);
  if (kind == 0 || kind > kFactKindLast) return {};
  const uint16_t parts = row_of(static_cast<FactKind>(kind)).parts;
  if ((parts & kPartElement) == 0 || (parts & kPartBorn) != 0) return {};
  take_varint(&rest);  // The age.
  if ((parts & kPartType) != 0) take_varint(&rest);
  if ((parts & kPartPrev) != 0 && take_varint(&rest) != 0) take_varint(&rest);
  return take_bytes(&rest);
}

struct FirstKey {
  int db = 0;
  std::string_view name;
  std::string_view rest;  // Of the frame.
};

FirstKey take_unchecked(std::string_view* frames) {
  constexpr size_t kBeforeSize = 7;
  frames->remove_prefix(std::min(kBeforeSize, frames->size()));
  std::string_view body = take_bytes(frames);
  const int db = take_database(&body).value_or(0);
  if (body.size() < sizeof(Stamp)) return {};
  body.remove_prefix(sizeof(Stamp));
  const std::string_view name = take_bytes(&body);
  return {db, name, body};
}

}  // namespace

std::string_view take_first_key(std::string_view* frames) {
  return take_unchecked(frames).name;
}

size_t prefetch_merges(Replica& replica, std::span<const std::string_view> texts) {
  KeyPrefetch prefetch(replica);
  size_t taken = 0;
  // Ends with a text, and adds the next one only while there are few keys.
  for (size_t frames = 0; frames < KeyPrefetch::kKeysMax / 2 && taken < texts.size(); ++taken) {
    std::string_view rest = texts[taken];
    for (size_t i = 0; i < KeyPrefetch::kKeysMax && !rest.empty(); ++i) {
      if (prefetch.room() == 0) prefetch.finish();
      const FirstKey key = take_unchecked(&rest);
      prefetch.add(key.db, key.name, replica.keyspace().hash(key.name), first_element(key.rest));
      ++frames;
    }
  }
  prefetch.finish();
  return taken;
}

void KeyPrefetch::add(int db, std::string_view name, KeyHash hash, std::string_view element) {
  if (room() == 0 || db >= kDatabaseCount) return;
  Keyspace& keyspace = replica_.keyspace();
  db = keyspace.physical_db(db);
  const uint64_t key_hash = replica_.key_hash(db, name);
  const bool repeats = count_ != 0 && looks_[count_ - 1].key_hash == key_hash;
  if (!repeats || run_.count == kKeysMax) finish_run();
  if (!element.empty()) run_.elements[run_.count++] = element;
  if (repeats) return;
  run_.slot = hash.slot();
  // One by one: copying a whole that was just written in parts stalls.
  Look& look = looks_[count_++];
  look.slot = &keyspace.slot(hash.slot());
  look.replica_slot = &replica_.slot(hash.slot());
  look.position = position_in_slot(hash.inner, db);
  look.db = db;
  look.key_hash = key_hash;
  look.name = name;
  look.element = element;
  __builtin_prefetch(look.slot);
  look.replica_slot->prefetch();
}

const Entry* KeyPrefetch::large_entry(const Look& look) {
  const uint64_t* word = look.slot->table.find(look.position, {look.name, look.db});
  const Entry* entry = word == nullptr ? nullptr : EntryTable::node(*word);
  return entry != nullptr && entry->encoding() == Encoding::kLarge ? entry : nullptr;
}

void KeyPrefetch::finish_run() {
  // For fewer, waiting for the key itself costs more than it saves.
  constexpr size_t kElementsMin = 4;
  const std::span<const std::string_view> elements(run_.elements.data(),
                                                   std::exchange(run_.count, 0));
  if (elements.size() < kElementsMin) return;
  const Look& look = looks_[count_ - 1];
  const std::unique_lock lock(look.slot->lock, std::try_to_lock);
  if (!lock) return;
  const Entry* entry = large_entry(look);
  if (entry == nullptr) return;
  KeyState state(replica_, run_.slot, look.db, look.name);
  const RecordTables tables{state->type, &state->stamps.pack(), state->counters.get(),
                            state->gone.get()};
  std::array<Lookup, kKeysMax> lookups;
  for (size_t i = 0; i < elements.size(); ++i) {
    lookups[i] = lookup_of(replica_, tables, look.key_hash, elements[i]);
  }
  prefetch_indexes({lookups.data(), elements.size()});
  if (const auto prefetch = value_ops(entry).prefetch) prefetch(entry, elements);
  prefetch_rows({lookups.data(), elements.size()});
}

// Keys with one hash tag have one lock.
std::span<KeyPrefetch::Look> KeyPrefetch::lock(std::span<Look> looks) {
  auto end = looks.begin();
  for (Look& look : looks) {
    look.has_lock = look.slot->lock.try_lock();
    if (look.has_lock || std::ranges::find(looks.begin(), end, look.slot, &Look::slot) != end) {
      *end++ = look;
    }
  }
  return {looks.begin(), end};
}

void KeyPrefetch::finish() {
  finish_run();
  std::span<Look> looks(looks_.data(), std::exchange(count_, 0));
  if (looks.size() < 2) return;
  looks = lock(looks);
  // Each loop follows the pointers that the one before has fetched.
  for (const Look& look : looks) {
    look.slot->table.prefetch_group(look.position);
    look.replica_slot->prefetch(look.key_hash);
  }
  for (const Look& look : looks) {
    look.slot->table.prefetch_node(look.position);
    look.replica_slot->keys().prefetch_block(look.key_hash);
  }
  if (replica_.counts().records.load(std::memory_order_relaxed) != 0) prefetch_records(looks);
  for (const Look& look : looks) {
    if (look.has_lock) look.slot->lock.unlock();
  }
}

void KeyPrefetch::prefetch_records(std::span<const Look> looks) const {
  std::array<uint64_t, kKeysMax> words;
  for (size_t i = 0; i < looks.size(); ++i) {
    const uint64_t word = words[i] = looks[i].replica_slot->find(looks[i].key_hash);
    if (ReplicaSlot::is_brief(word)) prefetch_bytes(ReplicaSlot::brief(word), kCacheLineBytes + 1);
    if (ReplicaSlot::is_record(word)) prefetch_bytes(ReplicaSlot::record(word), sizeof(KeyRecord));
  }
  std::array<Lookup, kKeysMax> lookups;
  std::array<const Look*, kKeysMax> looking;
  std::array<const ListRecord*, kKeysMax> lists;
  size_t count = 0;
  size_t list_count = 0;
  for (size_t i = 0; i < looks.size(); ++i) {
    const std::string_view element = looks[i].element;
    const RecordTables tables = prefetch_parts(words[i]);
    if (ReplicaSlot::is_record(words[i]) && ReplicaSlot::record(words[i])->list != nullptr)
      lists[list_count++] = ReplicaSlot::record(words[i])->list.get();
    if (element.empty() || tables.empty()) continue;
    looking[count] = &looks[i];
    lookups[count++] = lookup_of(replica_, tables, looks[i].key_hash, element);
  }
  prefetch_indexes({lookups.data(), count});
  prefetch_lists({lists.data(), list_count});
  for (const Look* look : std::span(looking).first(count)) {
    const Entry* entry = large_entry(*look);
    if (entry == nullptr) continue;
    if (const auto prefetch = value_ops(entry).prefetch) prefetch(entry, {&look->element, 1});
  }
  prefetch_rows({lookups.data(), count});
}

}  // namespace dyno
