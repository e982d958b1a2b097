// SPDX-License-Identifier: Apache-2.0
//
// The part of the store (store.h) that records how complete the data is, and drops what is stale
// (ring/repair/completeness/completeness.h).
#pragma once

#include <algorithm>
#include <bitset>
#include <cstdint>

#include "engine/replica/delta/stamp.h"
#include "protocol/link_messages.h"
#include "ring/core/slot_set.h"

namespace dyno {

// What peers may lack of the writes of some data centers (rule 9 of
// ring/repair/completeness/gaps.h).
struct Parting {
  Stamp after = UINT64_MAX;  // They may lack later writes,
  std::bitset<256> known =
      std::bitset<256>().set();  // but for those of the racks with these numbers.

  void add(const Parting& other) {
    after = std::min(after, other.after);
    known &= other.known;
  }
  bool operator==(const Parting&) const = default;
};

// How much a stale node drops. A key with a write that this node alone may have keeps all that is
// later than the bound of such writes.
struct DropLimits {
  Stamp limit = 0;  // For all other keys.
  Stamp unlogged_after = UINT64_MAX;
  Parting parting = {};

  [[nodiscard]] Stamp least() const { return std::min({limit, unlogged_after, parting.after}); }
  bool operator==(const DropLimits&) const = default;
};

class LineageStore {
 public:
  virtual ~LineageStore() = default;

  // Saves with the data that this node knows every write up to `known`, and that tombstones
  // up to `horizon`, which is not larger, may be dropped. Returns up to which stamp the node would
  // know every write after a restart; `known`, if no data outlives the process.
  virtual Stamp keep_known(Stamp known, Stamp /*horizon*/) { return known; }
  // Saves that, too. A restart that finds what keep_known() is told next also finds this, and
  // one that misses what drop_until() drops next finds `dropped`.
  virtual void keep_lineage(const Lineage& /*lineage*/) {}
  // Increments up to `until` may count as those of the rack's actor for data of this birth.
  virtual void lease_actor(Stamp /*born*/, Stamp /*until*/) {}
  // Drops everything up to the limits, including tombstones, and nothing later or in the slots
  // `spared`. Called repeatedly until it returns true: everything is dropped.
  virtual bool drop_until(const DropLimits& limits, const SlotSet& spared) = 0;
};

}  // namespace dyno
