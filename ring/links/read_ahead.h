// SPDX-License-Identifier: Apache-2.0
//
// Requests from disk the values that held messages will need. Writes that come one by one have a
// batch each, reads an answer each, and repair a message for each slot. They would otherwise wait
// for the disk one after the other.
#pragma once

#include <cstddef>

#include "protocol/peer_message.h"
#include "ring/core/held_message.h"
#include "ring/core/merge_store.h"
#include "ring/repair/pull/pull_responder.h"

namespace dyno {

// What a relay has for its target with that index.
[[nodiscard]] Batch relayed_batch(const Relay& relay, size_t index);

class ReadAhead {
 public:
  // How many frames behind one that waits for the disk have their values requested, too.
  static constexpr size_t kFrames = 256;
  static constexpr size_t kAnswers = 32;  // The same for answers to pulls, which have several.

  // `pulls` is null for a lane that answers none.
  ReadAhead(NodeIndex self, MergeStore& store, PullResponder* pulls)
      : self_(self), store_(store), pulls_(pulls) {}

  void look_at(HeldMessages& held);

 private:
  // Returns for about how many frames.
  [[nodiscard]] size_t ask_for(const PeerMessage& message);

  const NodeIndex self_;
  MergeStore& store_;
  PullResponder* const pulls_;
};

}  // namespace dyno
