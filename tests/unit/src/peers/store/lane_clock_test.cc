// SPDX-License-Identifier: Apache-2.0
//
// How long commands hold a lane's watermark back.
#include "src/peers/store/lane_clock.h"

#include <doctest/doctest.h>

#include "tests/support/store_node.h"

namespace dyno::lane_clock_test {
namespace {

TEST_CASE("holds that overlap do not stop the watermark") {
  StoreNode f;
  RingStore store = f.store();
  const Stamp first = store.clock.watermark();
  const Stamp older = store.clock.hold_watermark();
  REQUIRE(store.clock.observe(first_stamp_of(f.node.client.now_ms + 1)));
  const Stamp second = store.clock.clock();
  CHECK(store.clock.watermark() == first);
  const Stamp newer = store.clock.hold_watermark();
  REQUIRE(store.clock.observe(first_stamp_of(f.node.client.now_ms + 2)));
  store.clock.release_watermark(older);
  CHECK(store.clock.watermark() == second);
  store.clock.release_watermark(newer);
  CHECK(store.clock.watermark() > second);
}

}  // namespace
}  // namespace dyno::lane_clock_test
