// SPDX-License-Identifier: Apache-2.0
//
// How a type that is made of parts (delta/part.h) is replicated and stored. Generic code sees to
// deletions of the key, flushes, deadlines, eviction, writes of other types, and tombstones. The
// type sees to three things:
//
//   Convergence   Merging parts is commutative, associative and idempotent. A write here leaves
//                 the value and the record that merging its parts would have left.
//   Digest        Its terms are equal on replicas that show the same value, and differ if one of
//                 them lacks a write that shows. What does not show has no terms.
//   State         Merging what tell_all() tells gives what merging every write would have.
//
// The key's slot is locked in all calls, and its value is in memory unless a call says otherwise.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "engine/execution/context.h"
#include "engine/execution/live_key.h"
#include "engine/replica/delta/part.h"
#include "engine/replica/record/part_record.h"

namespace dyno {

class KeyState;
class Replica;

// One key's value and replicated state, for the length of a call.
class PartState {
 public:
  // `key` may be null: it is then looked up when it is needed.
  PartState(Replica& replica, KeyState& state, Type type, Key* key)
      : replica_(replica), state_(state), type_(type), key_(key) {}
  PartState(const PartState&) = delete;
  PartState& operator=(const PartState&) = delete;

  // Missing, or of the type. Its changes record no effects. A merge uses put(), moved() and drop(),
  // and leaves the deadline and changed() to generic code.
  [[nodiscard]] Key& key();

  // Null if the key has no record of this type.
  template <class Record>
  [[nodiscard]] Record* find() const {
    return static_cast<Record*>(record());
  }
  // Creates it if need be. In a write, only after claim().
  template <class Record>
  Record& make() {
    if (record() == nullptr) set_record(std::make_unique<Record>());
    return *find<Record>();
  }

  // The key's digest is the sum of its terms. A term is dropped with the arguments that added it.
  void add_term(std::string_view name, Stamp stamp, uint64_t detail = 0);
  void drop_term(std::string_view name, Stamp stamp, uint64_t detail = 0);

  // The timestamp of the tombstone of that name; 0 if there is none. Generic code tells tombstones
  // to other replicas, and drops them once all have them.
  [[nodiscard]] Stamp gone(std::string_view name) const;
  // For when a later part takes its place.
  void unbury(std::string_view name);

  // The key has a part that releases without the added types refuse. They must not open this disk.
  void note_later_part();

  // Has PartOps::collect() called, until that returns that nothing waits.
  void await_collection();
  // No write up to this timestamp is on its way.
  [[nodiscard]] Stamp horizon() const;

 protected:
  Replica& replica_;
  KeyState& state_;
  const Type type_;

 private:
  [[nodiscard]] PartRecord* record() const;
  void set_record(std::unique_ptr<PartRecord> record);

  Key* key_;
  std::optional<LiveKey> looked_up_;
};

// A command on this node has changed the value.
class PartWrite : public PartState {
 public:
  using PartState::PartState;

  // The command's timestamp or, if that is not later than `after`, a new one. When a node adopts
  // the data that it had before it was a replica, it is always the same.
  [[nodiscard]] virtual Stamp stamp_after(Stamp after) = 0;
  // To be called with birth() of a part that is no tombstone, before the record changes for it. If
  // the key was missing, that may delete the record.
  virtual void claim(Stamp birth) = 0;
  // Sends and stores a part, whose timestamp is from stamp_after(). A tombstone is also kept here.
  // A replica may get only the first parts of a command that has more than a megabyte of them.
  void emit(const KeyPart& part);
  // For a type with PartOps::retract: the record is about to change for the part of that name.
  virtual void will_change(std::string_view /*name*/) {}

  [[nodiscard]] uint8_t rack() const;
  // For running totals: no other process counts as this actor, and this one has all its totals.
  [[nodiscard]] Actor actor() const;

 protected:
  ~PartWrite() = default;

 private:
  virtual void send(const KeyPart& part) = 0;
};

// Parts arrive from another replica or from disk.
class PartMerge : public PartState {
 public:
  using PartState::PartState;

  // The part at hand has lost to a write at `winner`; 0 if that was no rival, or knew the part.
  virtual void lose(Stamp winner) = 0;
  // It replaces a write at `lost` that its writer had not seen. Only for statistics.
  virtual void count_conflict(Stamp lost) = 0;
  // What clients see has changed.
  virtual void changed() = 0;

 protected:
  ~PartMerge() = default;
};

// Another replica or the disk asks for the key's state.
class PartTeller : public PartState {
 public:
  using PartState::PartState;

  virtual void tell(const KeyPart& part) = 0;
  // The answer is long enough for now.
  [[nodiscard]] virtual bool is_full() const = 0;
  // Parts with other timestamps may be left out: the asker has them, or gets them as writes.
  [[nodiscard]] virtual bool wants(Stamp stamp) const = 0;

 protected:
  ~PartTeller() = default;
};

// Where PartOps::tell_all() goes on; all zero at first. The value may have changed since, and may
// have been of another type: any cursor must be safe.
struct PartCursor {
  uint32_t step = 0;
  uint64_t first = 0;
  uint64_t second = 0;
  std::string name;
};

struct PartsCollected {
  bool waits = false;   // Something is left to drop later.
  bool forgot = false;  // The disk is to get the key's state anew.
};

struct PartOps {
  using VisitTerm = std::function<void(std::string_view name, Stamp stamp, uint64_t detail)>;

  // Turns an effect that the type has recorded (kPart and after, effect.h) into parts, and brings
  // the record and the terms up to date.
  void (*write)(PartWrite& write, const Effect& effect);
  // Merges a part that is no tombstone. The key has the type, and the part is not below its floor.
  // Creates the key when something of it shows, and drops it when nothing does.
  void (*merge)(PartMerge& merge, const KeyPart& part);
  // Removes what a tombstone covers. Returns false if it has lost, and is not to be kept. Only
  // called if there is a record. Null for a type without tombstones.
  bool (*erase)(PartMerge& merge, const KeyPart& tombstone);
  // Removes all parts whose birth() is below the floor.
  void (*purge)(PartMerge& merge, Stamp floor);

  // Tells the record's parts from the cursor on, without tombstones, until the teller is full; but
  // at least one. Returns true at the end. The key is missing if all parts wait.
  bool (*tell_all)(PartTeller& teller, PartCursor* cursor);
  // Visits all terms, computed anew. For audits.
  void (*for_each_term)(PartState& state, const VisitTerm& visit);

  // Tells what is left of all writes of parts with this name, which may be any bytes. Null:
  // replicas that differ in a large key exchange all of it, and not only the latest changes.
  void (*tell_one)(PartTeller& teller, std::string_view name) = nullptr;
  // Drops what no longer matters when no write up to `horizon` is on its way. Changes neither the
  // value, which may be on disk, nor the terms.
  PartsCollected (*collect)(PartRecord& record, Stamp horizon) = nullptr;
  // Takes out a part as if it had never been written, so that a transaction can be undone: what
  // tell_one() said before the change is merged afterwards. It gets the names that the type has
  // given to PartWrite::will_change() or BeforeChange, the last first, and only if there is a
  // record. Null: a transaction keeps the whole state of each key that it writes.
  void (*retract)(PartMerge& merge, std::string_view name) = nullptr;
};

// REQUIRES: has_parts(type).
[[nodiscard]] const PartOps& part_ops(Type type);

}  // namespace dyno
