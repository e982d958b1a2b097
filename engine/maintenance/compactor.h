// SPDX-License-Identifier: Apache-2.0
//
// Moves keys, their elements, their tables and the replicated state beside them out of spans that
// have lost many of their objects, so that the spans can be given back. Growing objects leave such
// spans behind, and so do random deletions.
//
// Each compactor belongs to one thread and one range of slots. It locks a slot for some tens of
// microseconds at a time, however many keys the slot has, and however large they are.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "engine/keyspace/keyspace.h"

namespace dyno {

class Replica;

class Compactor {
 public:
  Compactor(Keyspace& keyspace, uint32_t begin_slot, uint32_t end_slot);

  // To be called every 10 ms or so, with no slot locked. Works only after choose() has chosen
  // spans: for a fifth of a millisecond, or for a whole one while much memory is to be gained.
  // `replica` is null on a node that has no replicated state.
  void run(Replica* replica);
  // To be called every 100 ms or so by one thread: chooses the spans to empty, for all compactors.
  // After a choice that found few spans, or none whose objects can move, the next choices follow
  // ever more rarely, since writes always leave some spans behind. While the data set grows, it
  // chooses only if much is unused.
  static void choose();

 private:
  // What is left to do in a slot: its keys, then their records. Large values and records that these
  // walks come across are finished first, in steps of their own. They are looked up for each step,
  // since commands run in between.
  struct Walk {
    struct Value {
      int db;
      std::string name;
    };

    [[nodiscard]] bool is_done() const {
      return has_seen_keys && has_seen_records && values.empty() && records.empty();
    }

    uint32_t position = 0;  // In the slot's table, then in its records.
    bool has_seen_keys = false;
    bool has_seen_records = false;
    std::vector<Value> values;
    std::vector<uint64_t> records;  // Hashes of keys.
    uint64_t cursor = 0;            // In the last of either.
    uint32_t refusals = 0;          // Calls in a row that found the slot locked.
  };

  // One step of the walk. The slot is locked, here and below.
  void step(Slot& slot, Replica* replica);
  void step_keys(Slot& slot);
  void step_value();

  Keyspace& keyspace_;
  const uint32_t begin_;
  const uint32_t end_;
  uint32_t next_;  // The slot of `walk_`.
  Walk walk_;
  uint32_t left_ = 0;  // Slots to visit before all have been seen since the last choice.
  uint64_t seen_choice_ = 0;
};

}  // namespace dyno
