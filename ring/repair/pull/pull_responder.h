// SPDX-License-Identifier: Apache-2.0
//
// Anti-entropy's answering side: what a node tells a peer that pulls from it. All that it remembers
// of a pull is the state that it sends in pieces (state_pieces.h), so any node can ask at any time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "protocol/peer_message.h"
#include "ring/core/machine.h"
#include "ring/core/slot_store.h"
#include "ring/repair/pull/anti_entropy_options.h"

namespace dyno {

class PullResponder {
 public:
  // `next_id` numbers the states that are sent in pieces.
  PullResponder(const AntiEntropyOptions& options, SlotStore& store, uint64_t& next_id)
      : options_(options), store_(store), next_id_(next_id) {}

  [[nodiscard]] static bool may_be_asked(const Ranges& ranges);
  // A long command has the slot: questions for its keys have to wait.
  [[nodiscard]] bool must_await(SlotIndex slot) { return store_.must_await(slot); }
  [[nodiscard]] DigestsAnswer answer(const Ranges& ranges, std::vector<KnownNode> known);
  [[nodiscard]] DigestsAnswer answer(const Digests& digests, std::vector<KnownNode> known);
  // The answers' views point into `bytes`.
  [[nodiscard]] ListAnswer answer(const ListKeys& list, std::string* bytes);
  // False: not yet.
  [[nodiscard]] bool answer(Now now, NodeIndex from, const Pull& pull, PullAnswer* answer,
                            std::string* bytes);
  // For a pull that waits behind another: has its first values read. Returns for how many keys.
  size_t ask_ahead(const Pull& pull);
  // Drops the states whose next piece nobody has asked for.
  void handle_timeout(Now now);

  // How many of the peer's pulls were answered.
  [[nodiscard]] uint64_t answers_to(NodeIndex node) const {
    const auto found = answers_.find(node);
    return found == answers_.end() ? 0 : found->second;
  }
  void reset_answers(NodeIndex node) { answers_.erase(node); }

 private:
  // A state that another node pulls in pieces.
  struct Kept {
    uint64_t state = 0;
    std::string bytes;
    size_t count = 0;  // Of the keys that are complete with it.
    std::string part;  // Where the next key's state continues.
    int64_t asked_us = 0;
  };

  const AntiEntropyOptions& options_;
  SlotStore& store_;
  uint64_t& next_id_;
  std::map<NodeIndex, Kept> kept_;
  std::map<NodeIndex, uint64_t> answers_;
};

}  // namespace dyno
