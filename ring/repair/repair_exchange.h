// SPDX-License-Identifier: Apache-2.0
//
// The messages of anti-entropy (anti_entropy.h): decodes and checks them, and encodes the answers.
// Both functions return kBroken for an invalid body, and for a message of another kind.
#pragma once

#include <string>

#include "protocol/peer_message.h"
#include "ring/core/held_message.h"
#include "ring/core/machine.h"
#include "ring/core/topology.h"
#include "ring/membership/peer_reports.h"
#include "ring/repair/anti_entropy.h"
#include "ring/repair/pull/pull_responder.h"

namespace dyno {

// Appends the answer to `out`.
[[nodiscard]] Handled answer_repair_question(Now now, NodeIndex from, const PeerMessage& message,
                                             PullResponder& responder, const PeerReports& reports,
                                             std::string* out);
[[nodiscard]] Handled take_repair_answer(Now now, NodeIndex from, const PeerMessage& message,
                                         AntiEntropy& anti_entropy);

}  // namespace dyno
