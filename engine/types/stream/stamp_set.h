// SPDX-License-Identifier: Apache-2.0
//
// A set of stamps as runs, each of one rack: which entries of a stream a node has had. An entry
// stands for all stamps of its rack since that rack's entry before it. So there is one run for each
// rack, unless entries are missing.
#pragma once

#include <bit>
#include <cstdint>

#include "engine/memory/containers.h"
#include "engine/replica/delta/stamp.h"

namespace dyno {

class StampSet {
 public:
  // A stamp's place in an order in which the stamps of one rack follow each other.
  using Place = uint64_t;
  // From the first place of each run to its last. Runs neither overlap nor touch.
  using Runs = memory::Map<Place, Place>;

  [[nodiscard]] static Place place_of(Stamp stamp) { return std::rotr(stamp, kStampRackBits); }

  [[nodiscard]] const Runs& runs() const { return runs_; }
  [[nodiscard]] bool contains(Stamp stamp) const {
    return covers(place_of(stamp), place_of(stamp));
  }
  [[nodiscard]] bool covers(Place first, Place last) const;
  [[nodiscard]] bool covers(const StampSet& other) const;

  // REQUIRES: first <= last.
  void add(Place first, Place last);
  // Adds `stamp` and, if `previous` is an earlier one of the same rack, all between the two.
  void add_since(Stamp previous, Stamp stamp);
  // Adds `stamp` and all later ones of its rack.
  void add_from(Stamp stamp);
  // Closes the gaps between the runs of a rack that end at the horizon or before it.
  void close_gaps(Stamp horizon);

  friend bool operator==(const StampSet&, const StampSet&) = default;

 private:
  Runs runs_;
};

}  // namespace dyno
