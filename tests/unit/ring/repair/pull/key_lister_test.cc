// SPDX-License-Identifier: Apache-2.0
//
// Which keys of a peer's list are wanted, and how its pages follow each other.
#include "ring/repair/pull/key_lister.h"

#include <doctest/doctest.h>

#include "tests/support/pull_parts.h"
#include "tests/support/small_ring.h"

namespace dyno::key_lister_test {
namespace {

const Token kHash = token_of("key", 0);

struct ListedStore : RegisterStore {
  ListedStore() : RegisterStore(1) {}

  bool must_await(SlotIndex /*slot*/) override { return is_taken; }
  void list_same(SlotIndex, TokenRange, bool, std::span<const ListedKey>,
                 std::vector<KeyDigest>* keys) override {
    keys->push_back({kHash, {256, 0}, is_to_replace});
  }

  bool is_taken = false;
  bool is_to_replace = false;
};

struct Example : PullParts {
  Example() {
    lister.add({kAllTokens, {slot_of(kHash)}});
    CHECK(ask().keys_max == 100);
  }
  ListPage ask() {
    REQUIRE(lister.ask(now, {.questions = 4, .keys = 100}, questions));
    const std::vector<Message> sent = asked();
    return extension_in<ListPage>(sent.at(0).as<ListKeys>().extensions, kListPageTag);
  }

  ListedStore store;
  KeyLister lister{store};
};

TEST_CASE_FIXTURE(Example, "keys that are missing or have another version are wanted") {
  const ListAnswer answer{{{kHash, 256, 0}, {kHash, 512, 0}, {7, 256, 0}}};
  CHECK(lister.take(answer, true).value().hashes == std::vector<uint64_t>{kHash, 7});
  CHECK(lister.empty());
}

TEST_CASE("an unreadable key is wanted in the same version, but only of a peer that is sound") {
  for (const bool is_sound : {true, false}) {
    Example example;
    example.store.is_to_replace = true;
    CHECK(example.lister.take({{{kHash, 256, 0}}}, is_sound).value().hashes.empty() != is_sound);
  }
}

TEST_CASE_FIXTURE(Example, "pages go on where the peer says, but never backwards") {
  const std::string next = extension_of(kNextPageTag, NextPage{500});
  REQUIRE(lister.take({{}, next}, true));
  CHECK(ask().first_hash == 500);
  CHECK(!lister.take({{}, next}, true));
}

TEST_CASE_FIXTURE(Example, "a slot that a long command has is listed when it is free") {
  CHECK(!lister.defer_if_taken());
  store.is_taken = true;
  CHECK(lister.defer_if_taken());
  CHECK(!lister.ask(now, {.questions = 4, .keys = 100}, questions));
  CHECK(questions.empty());
  store.is_taken = false;
  CHECK(ask().first_hash == 0);
}

}  // namespace
}  // namespace dyno::key_lister_test
