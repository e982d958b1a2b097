// SPDX-License-Identifier: Apache-2.0
//
// Which change of a consistency level wins.
#include "ring/core/shared_level.h"

#include <doctest/doctest.h>

namespace dyno::shared_level_test {

TEST_CASE("a configured level is not passed on, and yields to any change") {
  SharedLevel configured;
  configured.set(Level::kDcSafeQuorum, 2000);
  configured.set_configured();
  CHECK(configured.change() == 0);
  CHECK(configured.merge(0));
  CHECK(configured.get() == Level::kDcSafeQuorum);
  SharedLevel changed;
  changed.set(Level::kDcOne, 1000);
  CHECK(configured.merge(changed.change()));
  CHECK(configured.get() == Level::kDcOne);
}

TEST_CASE("a change wins over those that its node knew, whatever the clocks say") {
  SharedLevel ahead;
  SharedLevel behind;
  ahead.set(Level::kDcQuorum, 9000);
  CHECK(behind.merge(ahead.change()));
  behind.set(Level::kDcOne, 1000);
  CHECK(behind.merge(ahead.change()));
  CHECK(ahead.merge(behind.change()));
  CHECK(ahead.get() == Level::kDcOne);
  CHECK(behind.get() == Level::kDcOne);
}

TEST_CASE("no peer brings a level that does not exist, or one that nothing could change") {
  SharedLevel level;
  CHECK_FALSE(level.merge(0x100 + kLevelCount));
  CHECK(level.merge(0xffff'ffff'ffff'ff01));
  CHECK(level.get() == Level::kDcOne);
}

TEST_CASE("a level is the default until somebody chooses one, here or at another node") {
  SharedLevel level;
  SharedLevel other;
  CHECK(level.merge(other.change()));
  CHECK_FALSE(level.is_chosen());
  other.set(Level::kDcOne, 1000);
  CHECK(level.merge(other.change()));
  CHECK((level.is_chosen() && other.is_chosen()));
}

}  // namespace dyno::shared_level_test
