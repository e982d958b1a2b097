// SPDX-License-Identifier: Apache-2.0
//
// Effects: what a command changed, separate from how it came to that decision.
//
// A command reads, checks its conditions and draws its random numbers. Then it changes the data
// through its type's mutators, which report each change here as an absolute fact about one key.
// Effects contain no commands, conditions, relative times or random draws, so replaying a history
// of them on an empty keyspace gives the same data set.
//
// Removals are recorded just before they happen, everything else just after. The effects of a
// command come in the order of its changes. Each has the parts that its kind names below; the
// others are empty, 0 or false.
//
// A node without replicas has no recorder: the mutators then test one pointer and build nothing.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "engine/base/amount.h"
#include "engine/keyspace/entry.h"

namespace dyno {

enum class EffectKind : uint8_t {
  // --- Keys. Recorded before the change, except for kDeadline.

  // DEL and its kin, a deadline set in the past, or the start of a new value under this name, whose
  // effects follow (RENAME, COPY, MOVE, RESTORE, the STORE forms). A kErase precedes such a new
  // value even if the key does not exist.
  kErase = 1,
  // The key goes with its last element; the removal of every element was recorded before.
  kEmptied,
  kExpired,   // The key's deadline has passed.
  kEvicted,   // Removed to stay below maxmemory.
  kFlush,     // The database, or with db = -1 every one, is emptied. No key.
  kDeadline,  // position: ms of Unix time when the key expires, or -1: it does not.
  kBlessing,  // After: count is 1 if the key is now exempt from eviction, else 0.

  // --- Strings. Recorded after the change; they create the key if it is missing.

  // The key becomes a string, whatever it was: element = its bytes. is_new: the key did not exist.
  // The deadline stays unless a kDeadline follows; keeps_deadline: the command asked to keep it
  // (SET KEEPTTL), so that none follows.
  kString,
  // A counter changes: element = its new bytes, amount = what was added, is_new as for kString. The
  // deadline stays.
  kIncrement,
  // position: offset of the bytes that changed, element = those bytes, perhaps none. Zeros fill a
  // gap before them. Never for a HyperLogLog, whose encoding may differ between nodes: one that is
  // changed as a plain string is recorded as kString.
  kPatch,
  // Registers of a HyperLogLog have grown to at least these ranks: element = (index:u16
  // little-endian rank:u8)*, by ascending index; empty when the key was only created (is_new).
  kRegisters,

  // --- Hashes. element = field. is_new: the field did not exist.

  kField,           // After: value. Removes the field's deadline.
  kFieldIncrement,  // After: value = the result, amount = what was added. The deadline stays.
  kFieldErase,      // Before.
  kFieldExpired,    // Before: the field's deadline has passed.
  kFieldDeadline,   // After: position as for kDeadline.

  // --- Sets. element = member.

  kMember,          // After. Also for an existing member (not is_new); removes its deadline.
  kMemberErase,     // Before.
  kMemberExpired,   // Before: the member's deadline has passed.
  kMemberDeadline,  // After: position as for kDeadline.

  // --- Sorted sets. element = member.

  kScore,           // After: score, perhaps the same as before; is_new: the member did not exist.
  kScoreIncrement,  // After: score = the result, amount.part = what was added, is_new. All finite.
  kScoreErase,      // Before.

  // --- Lists. position: an index from the head, 0 first.

  // After: element was inserted before the one at `position` (0: head, size: tail). at_head: if the
  // list was empty, it was pushed at the head.
  kListInsert,
  kListSet,    // After: element replaced the one at `position`.
  kListErase,  // Before: the `count` elements from `position` on.

  // --- Streams and later types (replica/part_ops.h). They are recorded while the key exists, and
  // only its type reads them: it says what their fields mean.
  kPart,
  kPartErase,
  kPartTrim,  // Many parts are removed.
};

struct Effect {
  EffectKind kind{};
  int db = 0;  // Physical number.
  std::string_view key;
  std::string_view element;
  std::string_view value;
  int64_t position = 0;
  int64_t count = 0;
  double score = 0;
  bool is_new = false;
  bool keeps_deadline = false;
  bool at_head = false;
  Amount amount;
  // The value before a floating-point increment, unless is_new.
  std::string_view before;
  double score_before = 0;
  Type type{};  // The key's, from kPart on. Key::record() fills it in.
};

// Receives effects in the order in which they happen, under the lock of their slot. Views are valid
// during the call only. Any thread may call it, but only while it holds a slot's lock, except for
// now_ms() and refuses_swap().
class EffectRecorder {
 public:
  virtual ~EffectRecorder() = default;

  virtual void record(const Effect& effect) = 0;

  // The key is about to lose its value before that is recorded: by a kString, or by a kErase.
  virtual void will_overwrite(int /*db*/, std::string_view /*key*/) {}

  // The time at which a request or a background removal runs, given the machine's; asked once for
  // each. Deadlines are compared with it.
  [[nodiscard]] virtual int64_t now_ms(int64_t unix_ms) { return unix_ms; }

  // What this thread records from here on belongs to one command, which may record nothing: a
  // client's, one from EXEC's queue, a served waiter's, or a removal in the background.
  virtual void begin_command(int64_t now_ms) { static_cast<void>(now_ms); }

  // What this thread recorded since its last commit, perhaps nothing, is atomic: a command or a
  // whole EXEC with the waiters that it served, an eviction, a part of a sweep. All slots that it
  // changed are still locked.
  virtual void commit() {}

  // True when SWAPDB is refused: it records no effects, so replicas would not learn of it.
  [[nodiscard]] virtual bool refuses_swap() const { return false; }
  // The error for a command that would create a key that has parts; empty if it may.
  [[nodiscard]] virtual std::string type_refusal(Type /*type*/) const { return {}; }
  // The same for a command that would store `things` that need this version of the peer protocol.
  [[nodiscard]] virtual std::string version_refusal(uint16_t /*version*/,
                                                    std::string_view /*things*/) const {
    return {};
  }
  // The number of this node's rack if other racks may write the same keys, else 0.
  [[nodiscard]] virtual uint8_t ring_rack() const { return 0; }
};

}  // namespace dyno
