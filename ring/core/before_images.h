// SPDX-License-Identifier: Apache-2.0
//
// What a transaction has overwritten on this node, kept until its outcome is known
// (engine/replica/undo_log.h). EntryStore makes them, and rolls them back. Thread-safe.
#pragma once

#include <span>
#include <string_view>

#include "protocol/token_range.h"

namespace dyno {

class BeforeImages {
 public:
  virtual ~BeforeImages() = default;

  // From now on the calling thread's commands are the transaction's, or no longer.
  virtual void listen(bool listens) = 0;
  // Gives the disk frames that were kept from it, since they are committed.
  virtual void store(std::string_view frames) = 0;
  // Those with these tokens are no longer needed.
  virtual void release(std::span<const TokenRange> ranges) = 0;
  // Some write has gone to the disk or to other nodes already, so they no longer suffice.
  virtual void give_up() = 0;
};

}  // namespace dyno
