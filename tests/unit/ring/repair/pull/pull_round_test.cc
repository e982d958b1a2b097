// SPDX-License-Identifier: Apache-2.0
//
// How one pull goes through its stages, and what fails it.
#include "ring/repair/pull/pull_round.h"

#include <doctest/doctest.h>

#include "tests/support/finds.h"
#include "tests/support/pull_parts.h"
#include "tests/support/small_ring.h"

namespace dyno::pull_round_test {
namespace {

using State = PullRound::State;

const Token kHash = token_of("key", 0);
const SlotIndex kSlot = slot_of(kHash);

struct Example : PullParts {
  explicit Example(SlotSet PullDemand::*demanded = &PullDemand::slots) {
    PullDemand demand;
    (demand.*demanded).insert(kSlot);
    round.emplace(
        PullRound::Context{topology, 0, options, store, store, outbox, next_id, damage, counts}, 1,
        budget, demand, std::span<const SlotIndex>());
    round->handle_timeout(now);
  }
  uint64_t question(MessageKind kind) {
    const std::vector<Message> sent = asked();
    REQUIRE(sent.size() == 1);
    REQUIRE(sent[0].kind == kind);
    return sent[0].id;
  }

  RegisterStore store{1};
  PeerDamage damage;
  std::optional<PullRound> round;
};

TEST_CASE_FIXTURE(Example, "a pull compares, lists and merges") {
  const uint64_t id = question(MessageKind::kDigests);
  round->handle_digests(now, id + 1, {});
  round->handle_list(now, id, {});
  CHECK(!round->known());
  round->handle_digests(now, id, {.differ = {kSlot}});
  CHECK(round->known());
  round->handle_list(now, question(MessageKind::kList), {{{kHash, 256, 0}}});
  CHECK(round->slots_left() == 1);
  CHECK(round->handle_pull(now, question(MessageKind::kPull), {1, "key=v@256;"}) == Handled::kDone);
  CHECK(round->state() == State::kEnded);
  CHECK(store.registers.at("key").value == "v");
}

TEST_CASE_FIXTURE(Example, "a late answer fails the pull, as does none, and shrinks the budget") {
  now.mono_us = round->next_timeout();
  SUBCASE("late") {
    round->handle_digests(now, question(MessageKind::kDigests), {});
    CHECK(counts.late_answers == 1);
  }
  SUBCASE("none") {
    round->handle_timeout(now);
  }
  CHECK(round->state() == State::kFailed);
  CHECK(budget.flight_bytes() < PullLimits::kFlightBytes);
}

TEST_CASE("a peer's damage raises doubts about a demanded slot, but not about a fetched one" *
          Finds{PlantedFault::kTrustsDamaged}) {
  const std::string damaged = extension_of(kDamagedTag, Damaged{.is_damaged = true});
  for (const bool is_fetch : {false, true}) {
    Example example(is_fetch ? &PullDemand::fetched : &PullDemand::slots);
    PullRound& round = example.round.value();
    if (!is_fetch) {
      round.handle_digests({}, example.question(MessageKind::kDigests), {.differ = {kSlot}});
    }
    round.handle_list({}, example.question(MessageKind::kList), {{}, damaged});
    CHECK(example.damage.reported.contains(kSlot));
    CHECK(example.damage.doubted.empty() == is_fetch);
    CHECK(round.has_doubts() != is_fetch);
  }
}

TEST_CASE("an earlier demand adds its slots, but does not replace later news of a stream") {
  PullDemand later;
  later.dirty[0].epoch = 2;
  PullDemand earlier{.all = true};
  earlier.dirty[0].epoch = earlier.dirty[1].epoch = 1;
  earlier.fetched.insert(3);
  later.add_earlier(earlier);
  CHECK((later.all && later.fetched.contains(3)));
  CHECK((later.dirty.at(0).epoch == 2 && later.dirty.at(1).epoch == 1));
}

}  // namespace
}  // namespace dyno::pull_round_test
