// SPDX-License-Identifier: Apache-2.0
//
// Deltas: what a write made true of one key, as absolute facts with stamps. The same bytes are sent
// to the other replicas, queued for a replica that is away, and stored on disk; the whole state of
// a key is just a large delta. Facts say what is, never what to do, so they may arrive twice, late
// and in any order (merge.h).
//
// A frame holds deltas of one command or transaction. A node applies all of it or nothing.
//
//   frame    := magic:u16 = 0x44f1  version:u8 = 1  checksum:u32  size:varint  body
//               checksum: low half of the XXH3 of the body; size: bytes of the body
//   body     := delta*
//   delta    := database stamp:u64 key:bytes count:varint fact{count}     protocol/database.h
//   fact     := kind:u8 age:svarint parts       the fact's stamp is the delta's minus age; the kind
//                                               determines the parts, in the order of its row
//   kind  1 clear           -
//   kind  2 deadline        at:svarint
//   kind  3 value           prev value:bytes
//   kind  4 patch           prev offset:varint value:bytes
//   kind  5 registers       prev value:bytes
//   kind  6 total           type:u8 element:bytes sum
//   kind  7 observed        type:u8 element:bytes sum
//   kind  8 field           prev element:bytes value:bytes
//   kind  9 field gone      element:bytes
//   kind 10 field deadline  element:bytes at:svarint
//   kind 11 member          element:bytes
//   kind 12 member gone     element:bytes
//   kind 13 score           prev element:bytes score:f64
//   kind 14 score gone      element:bytes
//   kind 15 item            item value:bytes
//   kind 16 item gone       item count:varint
//   kind 17 type            type:u8
//   kind 18 other type      -
//   kind 19 flush           -                   the delta's key names tokens (flush_map.h)
//   kind 20 part            prev element:bytes value:bytes      of a stream
//   kind 21 part gone       element:bytes
//   kind 22 typed part      type:u8 prev born element:bytes value:bytes    of any later type
//   kind 23 typed part gone type:u8 element:bytes
//   kind 24 blessed deadline  at:svarint        as 2, of a key that is exempt from eviction
//   kind 25 member deadline   element:bytes at:svarint          as 10, of a set
//   prev     := 0:u8 | 1:u8 age:svarint         none, or the delta's stamp minus the previous one
//   born     := as prev                         see part.h; not later than its fact
//   sum      := actor:u32 generation:u64 whole:i128 part:long_double       the fact's stamp is the
//                                                                          total's own
//   item     := side:u8 age:svarint index:varint [offset:svarint age:svarint]
//               side: 0 tail, 1 head; plus 2 for an inserted item, which has the last two
//   bytes    := size:varint byte[size]
//   varint   := as in entry.h, in its shortest form; svarint: zigzag varint, an age's of 65 bits.
//               Fixed-size numbers are little-endian; a long_double is sign_and_exponent:u16
//               mantissa:u64 of the x87 format.
//
// The first fact of a delta has the delta's stamp. A flush shares its delta with no other facts.
// Items are not later than their fact, and index plus count is below 2^32. An inserted item is
// later than its anchor, its offset is not 0, and its count is 1. A total's generation is not later
// than the total, and its element is a string's empty one, a field or a member with a score. Keys
// have at most 512 MB, and patches end within the first 512 MB.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/amount.h"
#include "engine/keyspace/entry.h"
#include "engine/replica/delta/stamp.h"
#include "protocol/byte_buffer.h"
#include "protocol/database.h"

namespace dyno {

enum class FactKind : uint8_t {
  kClear = 1,           // Everything older than the stamp is gone, of every type.
  kDeadline = 2,        // number: ms of Unix time when the key expires, or -1: never.
  kValue = 3,           // The key is a string: value.
  kPatch = 4,           // The string of stamp `prev` with the bytes `value` at `number`.
  kRegisters = 5,       // A HyperLogLog's registers are at least value: (index:u16 rank:u8)*.
  kTotal = 6,           // The sum of an actor's increments of a counter.
  kObserved = 7,        // A write that replaced the counter had seen this total of an actor.
  kField = 8,           // A hash's field `element` is `value`, and has no deadline older than this.
  kFieldGone = 9,       // element
  kFieldDeadline = 10,  // element, number as in kDeadline. Of a member if `type` is kSet.
  kMember = 11,         // A set has the member `element`.
  kMemberGone = 12,     // element
  kScore = 13,          // A sorted set's member `element` has `score`.
  kScoreGone = 14,      // element
  kItem = 15,           // A list's element `item` is `value`, as of the stamp.
  kItemGone = 16,       // `count` of a list's elements from `item` on, by ascending index.
  kType = 17,           // The stamp of the latest fact that gave the key this type.
  kOtherType = 18,      // The stamp of the latest fact of any other type.
  kFlush = 19,          // Everything with these tokens that is older than the stamp is gone.
  // A stream's part `element` is `value`. For an entry, `prev` is the stamp of an earlier entry of
  // the same rack, and all that the rack has added in between is gone.
  kStreamPart = 20,
  kStreamPartGone = 21,  // element
  // The same for any later `type` (part.h). `item.stamp` is KeyPart::born.
  kPart = 22,
  kPartGone = 23,
};

// The identity of a list's element, which also determines the order: elements pushed at the head
// come first, the latest foremost; then those pushed at the tail, the earliest foremost. `index`
// counts the elements of one command, in the order of its arguments.
//
// An element that was inserted between two others has the first three fields of a pushed one, its
// *anchor*, and lies at a distance before or after it: a dense order, as in Logoot (Weiss, Urso and
// Molli 2009), with one level. The anchor need not exist any longer, but a floor that covers the
// anchor covers this element too.
struct ItemId {
  static constexpr int64_t kOffsetMax = int64_t{1}
                                        << 55;  // Offsets are smaller, in both directions.

  bool head = false;
  uint32_t index = 0;
  Stamp stamp = 0;
  int64_t offset = 0;  // Negative: towards the head.
  Stamp inserted = 0;  // When; 0: it was pushed.

  [[nodiscard]] bool is_pushed() const { return inserted == 0; }
  [[nodiscard]] ItemId anchor() const { return {head, index, stamp}; }
  friend bool operator==(const ItemId&, const ItemId&) = default;
};
// True when `a` is nearer to the head than `b`.
[[nodiscard]] inline bool comes_before(const ItemId& a, const ItemId& b) {
  if (a.head != b.head) return a.head;
  const ItemId& earlier = a.head ? b : a;
  const ItemId& later = a.head ? a : b;
  if (earlier.stamp != later.stamp) return earlier.stamp < later.stamp;
  if (earlier.index != later.index) return earlier.index < later.index;
  return a.offset != b.offset ? a.offset < b.offset : a.inserted < b.inserted;
}

// Clients see a HyperLogLog as a string, but for replication it is a type of its own: its registers
// cannot be merged with the write of an ordinary string.
inline constexpr auto kSketchType = static_cast<Type>(5);

// What one actor has added to a counter. Totals of an actor are ordered by generation, then stamp.
// A generation is the stamp at which the actor began to count from nothing.
struct Total {
  Actor actor = 0;
  Stamp generation = 0;
  Stamp stamp = 0;
  Amount sum;

  friend bool operator==(const Total&, const Total&) = default;
};
[[nodiscard]] inline bool is_later(const Total& a, const Total& b) {
  return a.generation != b.generation ? a.generation > b.generation : a.stamp > b.stamp;
}

// One fact. Views point into the frame that it was read from, or to the writer's arguments.
struct Fact {
  FactKind kind{};
  Type type{};              // kTotal, kObserved, kType, kPart, kPartGone, kFieldDeadline
  bool is_blessed = false;  // kDeadline: the key is also exempt from eviction.
  Stamp stamp = 0;
  Stamp prev = 0;  // The stamp that the write replaced; 0: none, or unknown.
  std::string_view element = {};
  std::string_view value = {};
  int64_t number = 0;
  double score = 0;
  ItemId item = {};
  uint32_t count = 1;
  Total total;  // kTotal, kObserved; total.stamp equals `stamp`.

  friend bool operator==(const Fact&, const Fact&) = default;
};

// The deadline of a hash's field or a set's member.
[[nodiscard]] inline Fact deadline_fact(Type type, std::string_view element, Stamp stamp,
                                        int64_t at_ms) {
  return {.kind = FactKind::kFieldDeadline,
          .type = type == Type::kSet ? type : Type{},
          .stamp = stamp,
          .element = element,
          .number = at_ms};
}
// Which of the two it is.
[[nodiscard]] inline Type type_of_deadline(const Fact& fact) {
  return fact.type == Type::kSet ? Type::kSet : Type::kHash;
}

// All facts of one key in a frame.
struct Delta {
  int db = 0;
  Stamp stamp = 0;
  std::string_view key;
  std::vector<Fact> facts;

  friend bool operator==(const Delta&, const Delta&) = default;
};

// Only in the delta of a flush: all further databases.
inline constexpr int kFurtherDatabases = kDatabaseCount;

// Whether the delta flushes a database instead of changing a key.
[[nodiscard]] inline bool is_flush(const Delta& delta) {
  return !delta.facts.empty() && delta.facts[0].kind == FactKind::kFlush;
}

// Appends deltas to a frame. Not thread-safe; each thread reuses its own.
class FrameWriter {
 public:
  // Adds a fact of a key. Successive facts of one key go into one delta, whose stamp is that of its
  // first fact.
  void add(int db, std::string_view key, const Fact& fact);

  [[nodiscard]] bool empty() const { return fact_total_ == 0; }
  [[nodiscard]] size_t fact_count() const { return fact_total_; }
  // Approximate size so far. Callers must stay well below kFrameBytesMax: readers refuse larger
  // frames.
  [[nodiscard]] size_t byte_count() const { return body_.size(); }
  // Of the key of the last fact.
  [[nodiscard]] size_t key_bytes() const { return count_at_ - key_at_; }
  // Completes the frame and returns it. Valid until clear().
  [[nodiscard]] std::string_view finish();
  // Begins a new frame; keeps the memory unless it is large.
  void clear();
  // Releases unused memory, for when many frames wait.
  void fit() { body_.fit(); }

 private:
  [[nodiscard]] bool continues_delta(int db, std::string_view key, FactKind kind) const;
  void begin_delta(int db, std::string_view key, const Fact& first);
  void end_delta();
  void keep_head_room();
  // Makes room for the parts of a fact or the head of a delta, with that many bytes of variable
  // size.
  [[nodiscard]] uint8_t* reserve(size_t variable_bytes);

  ByteBuffer body_;  // Begins with room for the head, once there is a delta.
  // The delta being written, and the places of its key and its count in the body.
  int db_ = 0;
  Stamp stamp_ = 0;
  bool is_flush_ = false;
  size_t key_at_ = 0;
  size_t count_at_ = 0;
  size_t fact_count_ = 0;
  size_t fact_total_ = 0;
};

// RocksDB limits a record to 4 GB.
inline constexpr size_t kFrameBytesMax = size_t{3} << 30;
inline constexpr size_t kFrameHeadBytesMax = 16;

// Reads a frame, all of it or nothing; views of `deltas` point into `frame`. Returns the reason for
// a refusal, with the offset of the byte; empty on success. Takes memory in proportion to the
// frame. Accepts only stamps, types, numbers and sizes that a writer may have written.
[[nodiscard]] std::string read_frame(std::string_view frame, std::vector<Delta>* deltas);

// The same for a frame whose facts would take too much memory at once: visit() gets them in order,
// as deltas of at most `facts_max` facts, until it returns false. If the frame is refused later on,
// the facts that visit() got before are still valid.
using VisitPart = std::function<bool(const Delta&)>;
[[nodiscard]] std::string read_frame_in_parts(std::string_view frame, size_t facts_max,
                                              const VisitPart& visit);
inline constexpr size_t kPartFacts = 4096;  // The usual part, of less than a megabyte.

// The size of the frame that begins with `head`; 0 if it is not a frame. For streams of frames.
// REQUIRES: kFrameHeadBytesMax bytes, or the whole frame if it is shorter.
[[nodiscard]] size_t frame_bytes(std::string_view head);
// Removes the first of several frames, and returns it. If its end is unknown, so is the start of
// the next: then that is all of them, which read_frame() refuses.
[[nodiscard]] std::string_view take_frame(std::string_view* frames);

// The delta as text, one line for it and one per fact: `dyno-server --dump-delta FILE`.
[[nodiscard]] std::string describe(const Delta& delta);

}  // namespace dyno
