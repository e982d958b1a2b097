// SPDX-License-Identifier: Apache-2.0
//
// A compact KeyRecord in a single allocation. It fits keys that keep no tombstones of elements:
// counters, collections that several commands have written, and keys that were removed or evicted
// as a whole lately, whether they have been made anew or not. It is small because most of a key's
// stamps equal that of its last write.
//
//   brief   := head:u24 latest:u64 [waiting] [db:varint] [base] [type_stamp] [clear]
//              [deadline_stamp] [other_stamp] [deadline:varint] [contents] [unlisted:u8]
//              [stamps] [field deadlines] [list] [counters]
//   head    := db:4 type:3, the code of each optional stamp (stamp_code.h; near is the base), a bit
//              each for whether deadline, field deadlines and counters follow, two bits each for
//              stamps and list: none, small, object. From 15 on, db follows
//   waiting := notes:u8 size:u8 name distance{dead + dying} [few deadlines]
//   notes   := list:2 is_gone:1 more:1 dead:2 dying:2
//              more: a key that is gone has lapsed; of another, few deadlines follow
//   deadline := the time since deadline_stamp, modulo 2^63 ms: ms * 2, or seconds * 2 + 1
//   contents := keeps_digest:1 shape:7 [digest:byte[16]] [elements | items]
//              Of a collection. Stamps that fit here (few_stamps.h) need no `stamps` or `list`
//   stamps, field deadlines, list := address:u48; for a small list, size:varint follows
//   counters := few | 0 address:u48                       see few_counters.h
//              A string has its one counter instead, see counter_bytes.h; near is clear or, if
//              there is none, deadline_stamp
//
// A record that awaits collection has a fourth value in the head's bits for the list, and their
// real one in `notes`. It has the key's name, by which it is collected, and the stamps of the items
// that stand for evictions (origin.cc): one, unless several nodes have evicted the key at once.
// A hash may have a few shelved deadlines there (few_deadlines.h).
// Of a key that is gone there are no parts and no digest, but a string may still have its counter.
//
// `Small` means a map of one block or a list whose identities fit one chunk; the address is that of
// the block or chunk. The digest of a string is not kept, since it follows from the stamps.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "engine/replica/record/key_record.h"
#include "engine/replica/record/record_parts.h"

namespace dyno {

// The tables of a record in which elements are looked up. Each may be null.
struct RecordTables {
  [[nodiscard]] bool empty() const {
    return stamps == nullptr && counters == nullptr && gone == nullptr;
  }

  Type type;
  const StampMap* stamps;
  const CounterMap* counters;
  const GoneElements* gone;
};

// The object is its bytes. Only write() and release() create and release it.
class BriefRecord {
 public:
  // Whether a BriefRecord can hold all of the record of the key `name`, except a string's digest.
  [[nodiscard]] static bool can_tell(const KeyRecord& record, std::string_view name = {});
  // Takes over what `record` holds. Reuses or releases `old`, which may be null.
  [[nodiscard]] static BriefRecord* write(KeyRecord& record, BriefRecord* old,
                                          std::string_view name = {});
  // Hands over what it holds to `record`. Afterwards, it must be written again or released.
  void read(KeyRecord* record);
  // Copies a string's counter, and the rest of its record; false if this is anything else, or
  // awaits collection.
  [[nodiscard]] bool copy_counter(KeyRecord* record, SharedCounter* counter) const;
  // As write(), with a string's own counter, which is not in `record`; or null.
  [[nodiscard]] static BriefRecord* write(KeyRecord& record, const SharedCounter* counter,
                                          BriefRecord* old, std::string_view name);
  static void release(BriefRecord* brief);
  // Moves the record and its small parts out of thin spans (memory.h). Returns its new address.
  [[nodiscard]] static BriefRecord* leave_thin_spans(BriefRecord* brief);
  // The other parts.
  [[nodiscard]] RecordParts large_parts() const;
  // Prefetches the block or the map that has the stamps of its elements. Returns the tables that
  // take further steps, as far as they are found at little cost.
  [[nodiscard]] RecordTables prefetch_stamps() const;

  [[nodiscard]] int db() const;
  [[nodiscard]] Stamp latest() const;
  [[nodiscard]] bool has_counters() const;
  // The key does not exist: this is a tombstone of it.
  [[nodiscard]] bool is_gone() const;
  [[nodiscard]] bool awaits_collection() const;
  // REQUIRES: awaits_collection().
  [[nodiscard]] std::string_view name() const;
  // As KeyRecord::tombstone_count().
  [[nodiscard]] int64_t tombstone_count() const;
  // Whether any of these stands for an eviction.
  [[nodiscard]] bool has_evictions() const;
  // What the others take, which are shelved deadlines.
  [[nodiscard]] int64_t shelved_bytes() const;

 private:
  friend class BriefEdit;

  // Completes `bytes` with the head, and copies them to `old` or to a new allocation. `old` may be
  // null; its parts are not released.
  [[nodiscard]] static BriefRecord* store(std::span<uint8_t> bytes, uint32_t head,
                                          BriefRecord* old);
  // Where the number of a database begins that the head has no room for.
  [[nodiscard]] const uint8_t* db_begin(uint32_t head) const;
  // Where the optional stamps begin.
  [[nodiscard]] const uint8_t* stamps_begin(uint32_t head) const;
  // Where the parts that it owns begin. REQUIRES: !is_gone().
  [[nodiscard]] const uint8_t* parts_begin(uint32_t head) const;
  // Reads everything except the parts that it owns and the counter. Returns where those begin.
  [[nodiscard]] const uint8_t* read_numbers(KeyRecord* record) const;
  // Null if it has none.
  [[nodiscard]] const uint8_t* few_deadlines() const;
  // With the notes, if it has any.
  [[nodiscard]] uint32_t head() const;
  [[nodiscard]] const uint8_t* bytes() const { return reinterpret_cast<const uint8_t*>(this); }
  [[nodiscard]] uint8_t* bytes() { return reinterpret_cast<uint8_t*>(this); }
};

}  // namespace dyno
