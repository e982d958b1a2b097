// SPDX-License-Identifier: Apache-2.0
//
// A client's command that runs inline on this node as the leader of its keys, from its routing to
// its end (src/routing/requests/held_replies.h).
#pragma once

#include <vector>

#include "ring/consensus/held_publications.h"
#include "ring/core/request.h"

namespace dyno {

struct LedCommand {
  [[nodiscard]] Receipt* receipt_if_on() { return is_on ? &receipt : nullptr; }

  bool is_on = false;  // The rest is for the client's present command.
  bool only_reads = false;
  bool is_speculative = false;  // It is the last of the client's SpeculativeReads.
  Level level = Level::kDcQuorum;
  std::vector<Token> tokens;  // None: it may use any key.
  Receipt receipt;
  HeldPublications* messages = nullptr;
};

}  // namespace dyno
