// SPDX-License-Identifier: Apache-2.0
//
// When keys with a deadline are spared, and when that ends.
#include "src/storage/cold/sparing.h"

#include <doctest/doctest.h>

namespace dyno::sparing_test {
namespace {

constexpr int64_t kMemoryBytes = 1000;

TEST_CASE("an overflow counts until the node has caught up and has room") {
  Sparing sparing;
  Sparing::Facts facts{.maxmemory_bytes = kMemoryBytes, .is_volatile = true, .has_room = true};
  sparing.note_overflow();
  facts.is_catching_up = true;
  sparing.look(facts);
  CHECK(sparing.is_on());
  facts.is_catching_up = facts.has_room = false;
  sparing.look(facts);
  CHECK(sparing.is_on());
  facts.has_room = true;
  sparing.look(facts);
  CHECK(!sparing.is_on());
}

TEST_CASE("after an attempt in vain, the next waits for values that can move") {
  Sparing sparing;
  Sparing::Facts facts{.maxmemory_bytes = kMemoryBytes,
                       .is_volatile = true,
                       .moves_nothing = true,
                       .is_mostly_cold = true};
  sparing.look(facts);
  CHECK(!sparing.is_on());
  facts.moves_nothing = false;
  sparing.note_movable(1);
  sparing.look(facts);
  CHECK(!sparing.is_on());
  sparing.note_movable(kMemoryBytes / 10);
  sparing.look(facts);
  CHECK(sparing.is_on());
  facts.is_volatile = false;
  sparing.look(facts);
  CHECK(!sparing.is_on());
}

}  // namespace
}  // namespace dyno::sparing_test
