// SPDX-License-Identifier: Apache-2.0
//
// How long a key that could not be merged counts as lacking, and for whose writes.
#include "ring/coordinator/lacking_keys.h"

#include <doctest/doctest.h>

#include "tests/support/small_ring.h"

namespace dyno::lacking_keys_test {
namespace {

constexpr NodeIndex kWriter = 1;
constexpr NodeIndex kOther = 2;

struct Acceptor {
  void pull(const RequestKey& which) {
    keys.note_asked(kWriter, which);
    keys.note_pulled(kWriter, which);
  }

  LackingKeys keys{SmallRing::kNodes};
  const RequestKey key{0, "key", 7};
};

TEST_CASE_FIXTURE(Acceptor, "a pull covers the writes that came before it began") {
  CHECK(keys.add(kWriter, key, 10));
  CHECK(keys.take_due(kWriter) == key);
  CHECK(!keys.take_due(kWriter));
  keys.note_asked(kWriter, key);
  CHECK((keys.add(kWriter, key, 20) && keys.add(kWriter, key, 30)));
  CHECK(keys.oldest(kWriter) == 10);
  CHECK(keys.oldest(kOther) == LackingKeys::kNoWrite);
  keys.note_pulled(kWriter, key);
  CHECK(keys.oldest(kWriter) == 20);
  CHECK(keys.has_token(kWriter, key.token));
  pull(key);
  CHECK(keys.oldest(kWriter) == LackingKeys::kNoWrite);
  CHECK(!keys.has_token(kWriter, key.token));
}

TEST_CASE_FIXTURE(Acceptor, "a key that is set aside is lacking for its writer alone") {
  CHECK(keys.add(kWriter, key, 10));
  keys.note_asked(kWriter, key);
  keys.set_aside(kWriter, key);
  keys.note_pulled(kOther, key);
  CHECK((keys.contains(kWriter, key) && !keys.contains(kOther, key)));
  CHECK(!keys.take_due(kWriter));
  keys.note_returned(kWriter);
  CHECK(keys.take_due(kWriter) == key);
}

TEST_CASE_FIXTURE(Acceptor, "each writer has room of its own") {
  const RequestKey large{0, std::string(LackingKeys::kBytesMax, 'k'), 8};
  CHECK(keys.add(kWriter, large, 10));
  CHECK(!keys.add(kWriter, key, 20));
  CHECK(keys.add(kOther, key, 20));
  pull(large);
  CHECK(keys.add(kWriter, key, 30));
}

TEST_CASE_FIXTURE(SmallRing, "a pull that has taken too long is repeated") {
  stores[0]->patched = stores[kWriter]->away = stores[kOther]->away = {"a"};
  CHECK(ask(kWriter, "a=1", Level::kDcOne) == "0 OK");
  pass(40'000);
  CHECK(lacks_any(0, kWriter));
  bring_back(kWriter);
  pass(25'000);
  CHECK(!lacks_any(0, kWriter));
}

TEST_CASE_FIXTURE(SmallRing, "keys wait their turn when there are too many to pull at once") {
  constexpr size_t kCount = 10'500;
  hold(kWriter, 0);
  for (size_t i = 0; i < kCount; ++i) {
    stores[0]->patched.insert(std::to_string(i));
    begin(kWriter, std::to_string(i) + "=1", Level::kDcOne);
  }
  release();
  pass(50);
  const auto has_come = [](const auto& each) { return each.second.value == "1"; };
  CHECK(std::ranges::count_if(stores[0]->registers, has_come) == kCount);
  CHECK(!lacks_any(0, kWriter));
}

}  // namespace
}  // namespace dyno::lacking_keys_test
