// SPDX-License-Identifier: Apache-2.0
//
// The part of KeyState that looks at the key's value, so that the record can be smaller. See
// key_state.h.
#include <bit>
#include <utility>
#include <vector>

#include "engine/execution/live_key.h"
#include "engine/keyspace/value.h"
#include "engine/replica/element_walk.h"
#include "engine/replica/key_state.h"
#include "engine/replica/part_ops.h"
#include "engine/replica/record/element_stamps.h"
#include "engine/replica/replica_sketch.h"
#include "engine/types/string/string.h"
#include "protocol/check.h"

namespace dyno {
namespace {

// A counter has to be unpacked to compute a version.
constexpr size_t kElementsPerCounter = 5;
// Listing so many elements anew takes about a millisecond.
constexpr size_t kRelistedMax = 8192;

}  // namespace

std::optional<size_t> KeyState::length() const {
  Keyspace& keyspace = replica_.keyspace();
  const uint64_t* word = keyspace.find_word(keyspace.hash(name_), record_->db, name_);
  if (word == nullptr) return 0;
  if ((EntryTable::flags(*word) & kWordCold) != 0) return std::nullopt;
  const Entry* entry = EntryTable::node(*word);
  return value_ops(entry).length(entry);
}

Digest KeyState::version() {
  if (!std::exchange(knows_version_, true)) record_->digest = recomputed_version();
  return record_->digest;
}

void KeyState::keep_version() {
  (void)version();
  record_->keeps_digest = record_->is_live && record_->is_collection();
}

// Only a write that adds elements or counters may end cheapness: the expiry of a field is recorded,
// and its state closed, while the value still has the field.
void KeyState::settle_version() {
  const KeyRecord& record = *record_;
  const bool is_list = record.type == Type::kList && record.list != nullptr;
  const size_t count = is_list ? record.list->ids.size() : ElementStamps(*record_).count();
  const size_t counters = record.counters == nullptr ? 0 : record.counters->size();
  const bool is_cheap = !has_parts(record.type) &&
                        count + kElementsPerCounter * counters <= kFewElements &&
                        slot_.history(hash_) == nullptr;
  if (!is_cheap) keep_version();
}

Digest KeyState::recomputed_version() {
  const KeyRecord& record = *record_;
  Digest sum = deadline_term();
  if (record.type == Type::kString) {
    // It may have replaced a collection with a million counters.
    if (record.counters != nullptr) {
      const auto counter = record.counters->read(ElementName(Type::kString, {}));
      if (counter) sum += counter_terms({}, *counter);
    }
    return record.base == 0 ? sum : sum + element_term(element_hash({}).shared, record.base);
  }
  auto add_field_deadline = [&](ElementHash hash) {
    const Stamp deadline = field_deadline_stamp(hash);
    if (deadline != 0) sum += field_deadline_term(hash, deadline);
  };
  if (record.counters != nullptr) {
    // The field of a spent counter may still have its deadline, while the key is being removed.
    record.counters->for_each([&](std::string_view name, const SharedCounter& counter) {
      if (counter.type() != record.type) return;
      sum += counter_terms(ElementName::element_of(name), counter);
      add_field_deadline(element_hash(ElementName::element_of(name)));
    });
  }
  if (record.type == Type::kList) {
    for (size_t i = 0; record.list != nullptr && i < record.list->ids.size(); ++i) {
      const ItemId id = record.list->ids.at(i);
      sum += item_term(id, item_stamp(id));
    }
    return sum;
  }
  if (record.parts != nullptr) {
    PartState reading(replica_, *this, record.type, nullptr);
    part_ops(record.type).for_each_term(reading, [&](auto name, Stamp stamp, uint64_t detail) {
      sum += part_term(name, stamp, detail);
    });
    return sum;
  }
  LiveKey live(replica_.executor(), record.db, name_, INT64_MIN);
  Key& key = live.key();
  if (!record.is_live || !key.exists()) return sum;
  DYNO_CHECK(!key.is_cold() && key.is(record.is_collection() ? record.type : Type::kString));
  if (record.type == kSketchType) {
    String::Buffer buffer;
    return sum + sketch_term(hash_of_registers(String(key).view(&buffer)));
  }
  for_each_element(key, [&](std::string_view element, bool) {
    if (record.has_counter(record.type, element)) return;
    const ElementHash hash = element_hash(element);
    sum += element_term(hash.shared, element_stamp(hash));
    add_field_deadline(hash);
  });
  return sum;
}

// Each time that the listed elements have doubled: if few are unlisted, listing those too costs
// less than the whole hashes that they force on all others (element_stamps.h).
void KeyState::shorten_stamps() {
  ElementStamps stamps(*record_);
  const size_t listed = record_->stamps.size();
  if (std::bit_width(listed) == std::bit_width(listed_before_) || listed < kFewElements ||
      listed > kRelistedMax || !stamps.needs_whole_hashes() || record_->counters != nullptr) {
    return;
  }
  LiveKey live(replica_.executor(), record_->db, name_, INT64_MIN);
  Key& key = live.key();
  if (key.is_cold() || value_ops(key.entry()).length(key.entry()) > listed + listed / 4) return;
  std::vector<std::pair<uint64_t, Stamp>> elements;
  for_each_element(key, [&](std::string_view element, bool) {
    const uint64_t hash = replica_.element_hash(hash_, element);
    elements.emplace_back(hash, stamps.get(hash));
  });
  stamps.relist(elements);
}

}  // namespace dyno
