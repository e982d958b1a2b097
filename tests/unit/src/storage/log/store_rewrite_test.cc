// SPDX-License-Identifier: Apache-2.0
//
// A store that is replaced while memory changes.
#include "src/storage/log/store_rewrite.h"

#include <doctest/doctest.h>

#include "tests/support/stored_node.h"

namespace dyno::store_rewrite_test {
namespace {

struct Rewritten : StoredNode {
  // A command changes a key after its slot was copied.
  void rewrite(bool is_only_copy) {
    node("MSET early 1 late 1");
    const StoreRewrite::Order order{.is_only_copy = is_only_copy};
    StoreRewrite job(order, node.replica, store, writer);
    job.run(0, [this] {
      node("SET late 2");
      StoreRewrite::Missed missed{.position = 1};
      missed.slots.add(slot_of_key("late"), /*erases=*/false);
      return missed;
    });
    REQUIRE(job.failure() == "");
  }
};

TEST_CASE_FIXTURE(Rewritten, "the only copy has what was written during the rewrite") {
  rewrite(/*is_only_copy=*/true);
  CHECK(stored("early") == "1");
  CHECK(stored("late") == "2");
}

TEST_CASE_FIXTURE(Rewritten, "a replica leaves that to the recovery") {
  rewrite(/*is_only_copy=*/false);
  CHECK(stored("early") == "1");
  CHECK(stored("late") == "1");
}

}  // namespace
}  // namespace dyno::store_rewrite_test
