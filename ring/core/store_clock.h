// SPDX-License-Identifier: Apache-2.0
//
// The part of the store (store.h) that tells the time: the node's hybrid logical clock, and how far
// the ring has the writes of this thread.
#pragma once

#include "engine/replica/delta/stamp.h"

namespace dyno {

class StoreClock {
 public:
  virtual ~StoreClock() = default;

  // A stamp at or above that of every write of this lane's thread that was handed to the ring, and
  // below that of every other write that the thread has run, runs or will run. Advances with time
  // when nothing is written.
  virtual Stamp watermark() = 0;
  // Whether a command of this lane's thread that may have begun by this stamp is still running.
  [[nodiscard]] virtual bool runs_command_from(Stamp) const { return false; }
  // Takes note of a peer's clock. False if it is too far ahead.
  virtual bool observe(Stamp stamp) = 0;
  // The largest stamp drawn or seen so far, at least this node's time. Later stamps are larger.
  virtual Stamp clock() = 0;
};

}  // namespace dyno
