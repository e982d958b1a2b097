// SPDX-License-Identifier: Apache-2.0
//
// What the stages of a pull need: node 0 pulls from node 1, and both own all keys.
#pragma once

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "ring/repair/pull/pull_budget.h"
#include "ring/repair/pull/pull_questions.h"
#include "ring/repair/pull/pull_throttle.h"
#include "tests/support/changing_ring.h"
#include "tests/support/sent_messages.h"

namespace dyno {

struct PullParts : SentMessages {
  // The questions since the last call, as if they had been answered.
  std::vector<Message> asked() {
    while (!questions.empty()) questions.pop();
    return take(outbox.to_nodes[1]);
  }

  Topology topology = ChangingRing({{0}, {0}}).topology();
  AntiEntropyOptions options;
  AntiEntropyCounts counts;
  Outbox outbox;
  uint64_t next_id = 1;
  Now now;
  PullQuestions questions{1, options.age.answer_max_us, next_id, outbox};
  PullBudget budget{topology, 0, 1, options};
  PullThrottle throttle{budget};
};

template <class Body>
std::string extension_of(uint8_t tag, Body body) {
  std::string bytes;
  append_extension(tag, body, &bytes);
  return bytes;
}

template <class Body>
Body extension_in(std::string_view extensions, uint8_t tag) {
  Body body;
  REQUIRE(read_extension(extensions, tag, &body));
  return body;
}

}  // namespace dyno
