// SPDX-License-Identifier: Apache-2.0
//
// What streams carry: the frames of delta.h, with the tokens that determine their receivers.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "engine/replica/delta/stamp.h"
#include "protocol/token.h"

namespace dyno {

// What one command or transaction made true, or several joined ones, in the form in which it is
// sent. Shared by the streams to all peers.
struct Frame {
  Stamp stamp = 0;            // The smallest stamp in it.
  std::vector<Token> tokens;  // Of its keys; none: the frame is for every node.
  std::string bytes;
  uint16_t owner_set = 0;     // Of all its tokens (topology.h); 0: they may differ.
  bool is_eviction = false;   // It has made room for a command, and is no part of it.
  bool is_in_log = false;     // The members of its group get it from there.
  mutable uint16_t logs = 0;  // How many streams hold it; all are of one thread.
};
using SharedFrame = std::shared_ptr<const Frame>;

// `order` numbers a lane's frames across its streams: equal orders mean the same frame.
struct OrderedFrame {
  uint64_t order = 0;
  SharedFrame frame;
};

}  // namespace dyno
