// SPDX-License-Identifier: Apache-2.0
//
// What a node with replicas knows about one key besides its value: the stamps that decide which of
// two writes wins, and the tombstones.
//
// The value itself lies in the keyspace, in the same encodings as on a node without replicas, which
// has no records at all. This is the form in which a record is changed. Between changes most are
// smaller: those of keys that one command made are a row of the slot's map (inline_record.h), and
// others without tombstones of elements a few dozen bytes (brief_record.h).
//
//   type rule   The latest fact that gives the key a type decides its type. Elements no later than
//               the latest fact of any other type are gone: writing another type is a deletion, in
//               the order of stamps.
//   floor       Everything older than clear, the database's flush, other_stamp or the time at which
//               the key expired is gone.
//   element     Its stamp is the one in `stamps`, else `base`. Counters hold their own stamps.
//   deadline    Of a key: once due, it hides everything older than its time. Of a field: the latest
//               one applies if it is not older than the field's value; once due, it hides the value
//               and increments older than its time. It only hides, since a later deadline that was
//               set in time may still be on its way; then the hidden data is requested from another
//               replica. The bytes are dropped here at once, the deadline only when every replica
//               knows of it. A member's deadline is like a field's.
//   blessing    Part of the key's deadline, even of "none": the latest write of either has both.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "engine/keyspace/entry.h"
#include "engine/replica/delta/element_name.h"
#include "engine/replica/delta/stamp.h"
#include "engine/replica/record/counter_map.h"
#include "engine/replica/record/gone_elements.h"
#include "engine/replica/record/item_ids.h"
#include "engine/replica/record/listed_stamps.h"
#include "engine/replica/record/part_record.h"
#include "engine/replica/record/shared_counter.h"
#include "engine/replica/record/shelved_deadlines.h"
#include "engine/replica/record/slot_digest.h"
#include "engine/replica/record/stamp_map.h"

namespace dyno {

// A list's replicated state, beside its elements.
struct ListRecord {
  ItemIds ids;       // Identities of the elements, in order.
  StampMap changed;  // Stamps of elements that LSET replaced, by DigestHash::item.
  // Identities of removed elements, in two generations: `dying` holds those that were already gone,
  // no later than dying_stamp, when it was last emptied; `dead` holds those removed since.
  ItemIds dead;
  ItemIds dying;
  Stamp dead_stamp = 0;
  Stamp dying_stamp = 0;
  struct Gone {
    Stamp floor;
    Digest digest;
  };
  std::unique_ptr<Gone> gone;  // Of both, if it has been asked for (gone_items.h).
};

// A HyperLogLog's replicated state, beside its value: the registers that were raised lately. A
// clear that is still on its way removes those that are older than it.
struct SketchRecord {
  struct Raised {
    Stamp stamp;
    uint16_t index;
    uint8_t rank;
  };
  std::vector<Raised> recent;  // By stamp, then by index.
  // The stamp of all other registers: that of the write which made the sketch, or the latest that
  // has left `recent`. None in `recent` is older, so no clear can remove those and spare these.
  Stamp folded = 0;
  uint64_t registers_hash = 0;
};

struct KeyRecord {
  int db = 0;
  Type type = Type::kString;
  bool is_live = false;
  // The deadline has passed, and everything older than it was dropped here.
  bool lapsed = false;
  bool awaits_collection = false;
  // `digest` is valid although the key exists. See KeyState::version().
  bool keeps_digest = false;
  bool is_blessed = false;
  uint8_t unlisted = 0;  // The elements that have `base`: see element_stamps.h.
  // What was collected here and is still in the log (key_collect.cc); may be too low.
  uint32_t log_waste = 0;

  Stamp clear = 0;
  Stamp deadline_stamp = 0;
  int64_t deadline_ms = -1;
  Stamp type_stamp = 0;
  Stamp other_stamp = 0;
  Stamp base = 0;
  Stamp latest = 0;
  Digest digest;  // The key's share of the slot's digest.
  std::string name;

  ListedStamps stamps;
  // When fields and members were removed, by ElementName. The counters have the same keys.
  std::unique_ptr<GoneElements> gone;
  std::unique_ptr<CounterMap> counters;
  // Stamps of the deadlines of existing fields or members that will expire, by
  // Replica::element_hash(). The times themselves are in the value.
  std::unique_ptr<StampMap> field_deadlines;
  // All other deadlines of fields: of fields that don't exist; those that say "no deadline"; and
  // those that `lapsed`, whose time has come, so that they hide what they cover. By ShelfName.
  using FieldDeadline = ShelvedDeadlines::Deadline;
  std::unique_ptr<ShelvedDeadlines> shelved_deadlines;
  std::unique_ptr<ListRecord> list;
  std::unique_ptr<SketchRecord> sketch;
  // Of `type`. The key need not exist: its parts may wait for others.
  std::unique_ptr<PartRecord> parts;

  [[nodiscard]] Stamp gone_stamp(Type element_type, std::string_view element) const {
    return gone == nullptr ? 0 : gone->find(ElementName(element_type, element));
  }
  [[nodiscard]] SharedCounter* counter(Type of, std::string_view element) const {
    return counters == nullptr ? nullptr : counters->find(ElementName(of, element));
  }
  // The counter of a string that has no others; else null.
  [[nodiscard]] const SharedCounter* only_counter() const {
    const bool has_one = type == Type::kString && counters != nullptr && counters->size() == 1;
    return has_one ? counter(Type::kString, {}) : nullptr;
  }
  [[nodiscard]] bool has_counter(Type of, std::string_view element) const {
    return counters != nullptr && counters->has(ElementName(of, element));
  }
  // Creates an empty counter if there is none.
  SharedCounter& add_counter(Type of, std::string_view element) {
    if (counters == nullptr) counters = std::make_unique<CounterMap>();
    return counters->add(ElementName(of, element));
  }
  // The number of tombstones, as counted by Replica::Counts::tombstones.
  [[nodiscard]] int64_t tombstone_count() const {
    size_t count = gone == nullptr ? 0 : gone->size();
    if (shelved_deadlines != nullptr) count += shelved_deadlines->size();
    return static_cast<int64_t>(count) + gone_item_count();
  }
  // With the counters, whose elements may be gone as well: what a whole state has besides values.
  [[nodiscard]] size_t litter_count() const {
    return static_cast<size_t>(tombstone_count()) + (counters == nullptr ? 0 : counters->size());
  }
  // The memory of the tombstones of elements, as far as it is exempt from maxmemory.
  // Long names are not: the last seconds of a queue of large jobs could exceed any limit.
  [[nodiscard]] int64_t tombstone_bytes() const {
    const auto bytes_of = [](const auto& all) -> size_t {
      constexpr size_t kBytesEachMax = 100;
      return all == nullptr ? 0 : std::min(all->memory_bytes(), all->size() * kBytesEachMax);
    };
    const size_t items =
        list == nullptr ? 0 : list->dead.estimated_bytes() + list->dying.estimated_bytes();
    return static_cast<int64_t>(bytes_of(gone) + bytes_of(shelved_deadlines) + items);
  }
  // The tombstones of list items.
  [[nodiscard]] int64_t gone_item_count() const {
    return list == nullptr ? 0 : static_cast<int64_t>(list->dead.size() + list->dying.size());
  }
  // The memory of a record without elements, rather too much than too little: it does not count
  // towards maxmemory, and each eviction must lower what does.
  [[nodiscard]] int64_t estimated_bytes() const {
    constexpr size_t kPartBytes = 96;  // Of a counter, a first chunk or table, or lost by rounding.
    size_t bytes = sizeof(KeyRecord) + name.size() + kPartBytes;
    if (list != nullptr) bytes += sizeof(ListRecord) + kPartBytes;
    if (counters != nullptr) {
      // Long names count: see tombstone_bytes().
      bytes += sizeof(CounterMap) + kPartBytes +
               std::min(counters->memory_bytes() * 5 / 4, counters->size() * kPartBytes);
    }
    return static_cast<int64_t>(bytes);
  }
  [[nodiscard]] ListRecord& make_list() {
    if (list == nullptr) list = std::make_unique<ListRecord>();
    return *list;
  }
  // A string last written as a whole, perhaps with its deadline: its stamp implies that everything
  // older is gone.
  [[nodiscard]] bool is_whole() const {
    return is_live && type == Type::kString && base != 0 && base == latest && clear == base &&
           type_stamp == base && other_stamp == 0 && !lapsed && gone == nullptr &&
           counters == nullptr && sketch == nullptr && list == nullptr &&
           shelved_deadlines == nullptr && !is_blessed;
  }
  // A string that was written since the stamp, perhaps by patching one from before.
  [[nodiscard]] bool may_build_on_older(Stamp stamp) const {
    return is_live && type == Type::kString && latest >= stamp && clear < stamp;
  }
  [[nodiscard]] bool is_collection() const { return type != Type::kString && type != kSketchType; }
};

}  // namespace dyno
