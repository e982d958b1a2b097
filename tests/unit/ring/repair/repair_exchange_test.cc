// SPDX-License-Identifier: Apache-2.0
//
// Which messages of anti-entropy are answered, and which break the link.
#include "ring/repair/repair_exchange.h"

#include <doctest/doctest.h>

#include "tests/support/repair_parts.h"

namespace dyno::repair_exchange_test {
namespace {

struct Example : RepairParts {
  template <class Body>
  Handled ask(MessageKind kind, Body body) {
    std::string bytes;
    write_message(kind, 7, body, &bytes);
    const PeerMessage message{kind, 0, 7, std::string_view(bytes).substr(kMessageHeadBytes)};
    return answer_repair_question(now, 1, message, repairs.anti_entropy.responder(),
                                  members.reports, &out);
  }

  std::string out;
};

TEST_CASE("digests are answered with the slots that differ, and the known processes") {
  Example node;
  node.members.reports.replace_process(2, {5, 0});
  const Digests digests{.last_token = UINT32_MAX,
                        .slots = {{.slot = 3}, {.slot = 4, .live_low = 1}}};
  REQUIRE(node.ask(MessageKind::kDigests, digests) == Handled::kDone);
  DigestsAnswer answer;
  REQUIRE(read_body(std::string_view(node.out).substr(kMessageHeadBytes), &answer));
  CHECK(answer.differ == std::vector<uint16_t>{4});
  REQUIRE(answer.known.size() == 2);
  CHECK(answer.known[1].incarnation == 5);
}

TEST_CASE("questions about slots that do not exist, or about too many, get no answer") {
  Example node;
  CHECK(node.ask(MessageKind::kList, ListKeys{.slot = kSlotCount}) == Handled::kBroken);
  CHECK(node.ask(MessageKind::kDigests, Digests{.slots = {{.slot = kSlotCount}}}) ==
        Handled::kBroken);
  CHECK(node.ask(MessageKind::kDigests, Digests{.slots = std::vector<SlotSums>(1025)}) ==
        Handled::kBroken);
  CHECK(node.out.empty());
}

TEST_CASE("an answer that cannot be read breaks the link") {
  Example node;
  for (const MessageKind kind : {MessageKind::kDigestsAnswer, MessageKind::kListAnswer,
                                 MessageKind::kPullAnswer, MessageKind::kHeartbeat}) {
    CHECK(take_repair_answer(node.now, 1, {kind, 0, 7, "\xff"}, node.repairs.anti_entropy) ==
          Handled::kBroken);
  }
}

}  // namespace
}  // namespace dyno::repair_exchange_test
