// SPDX-License-Identifier: Apache-2.0
//
// Moves keys, slots' tables and the replicated state beside them out of spans that have lost most
// of their objects, so that the spans can be given back. Growing objects leave such spans behind,
// and so do random deletions.
//
// Entries move with the values inside them; the elements of large collections stay where they are,
// and so do their stamps.
// Each compactor belongs to one thread and one range of slots. It locks a slot for some tens of
// microseconds at a time, however many keys the slot has.
#pragma once

#include <cstdint>

#include "engine/keyspace/keyspace.h"

namespace dyno {

class Replica;

class Compactor {
 public:
  Compactor(Keyspace& keyspace, uint32_t begin_slot, uint32_t end_slot);

  // To be called every 10 ms or so, with no slot locked. Works for at most a fifth of a
  // millisecond, and only after choose() has chosen spans. `replica` is null on a node that has no
  // replicated state.
  void run(Replica* replica);
  // To be called every 100 ms or so by one thread: chooses the spans to empty, for all compactors.
  // After a choice that found few spans, or none whose objects can move (elements of large
  // collections cannot), the next choices follow ever more rarely, since writes always leave some
  // spans behind.
  static void choose();

 private:
  // Visits some keys of the next slot, or some of their replicated state; false when the slot is
  // done.
  bool visit(Replica* replica);

  Keyspace& keyspace_;
  const uint32_t begin_;
  const uint32_t end_;
  uint32_t next_;
  uint64_t position_ = 0;  // Where to continue in that slot's table: Table::scan().
  uint32_t part_ = 0;      // The same in its replicated state, which follows.
  uint32_t left_ = 0;      // Slots to visit before all have been seen since the last choice.
  uint64_t seen_choice_ = 0;
};

}  // namespace dyno
