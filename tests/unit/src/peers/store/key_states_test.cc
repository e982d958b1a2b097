// SPDX-License-Identifier: Apache-2.0
//
// How far a node counts as having the history of a large key.
#include "src/peers/store/key_states.h"

#include <doctest/doctest.h>

#include "tests/support/store_node.h"

namespace dyno::key_states_test {
namespace {

TEST_CASE("the writes of a key that was dropped here do not show that it is complete") {
  StoreNode f;
  f.node.replica.history_limits.elements_copied = 1;
  const RequestKey key{0, f.key("k", true), f.token(f.key("k", true))};
  RingStore store = f.store();
  f.node("SADD " + key.name + " a b");
  CHECK(store.keys.may_await(key));
  f.node.locked(key.name, [&] { f.node.replica.forget_key(slot_of(key.token), 0, key.name); });
  f.node("SADD " + key.name + " c d");
  CHECK_FALSE(store.keys.may_await(key));
}

TEST_CASE("an answer to an earlier question does not undo the place that a pull has brought") {
  StoreNode f;
  f.node.replica.history_limits.elements_least = 1;
  const RequestKey key{0, f.key("k", true), f.token(f.key("k", true))};
  RingStore store = f.store();
  f.node("SADD " + key.name + " a b");
  const HistoryPlace pulled{7, 5};
  (void)store.keys.apply_rest(key, 2, pulled, store.keys.losses(), {});
  CHECK_FALSE(store.keys.has_had(key, 2, HistoryPlace{7, 6}.postponed(true), {}));
  CHECK(store.keys.had_from(2, key) == pulled);
}

}  // namespace
}  // namespace dyno::key_states_test
