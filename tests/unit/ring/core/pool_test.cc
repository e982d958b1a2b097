// SPDX-License-Identifier: Apache-2.0
//
// What a pool keeps of its objects.
#include "ring/core/pool.h"

#include <doctest/doctest.h>

#include <cstdint>
#include <vector>

namespace dyno::pool_test {
namespace {

struct Counted {
  Counted() { ++alive; }
  ~Counted() { --alive; }
  void reset() { value = 0; }

  static inline size_t alive = 0;
  uint64_t value = 0;
};

TEST_CASE("a burst leaves only some spares, and its ids find nothing") {
  Pool<Counted> pool;
  std::vector<uint64_t> ids(10 * Pool<Counted>::kSparesMax);
  for (uint64_t& id : ids) {
    id = pool.add();
    pool.find(id)->value = id;
  }
  const Counted* last = pool.find(ids.back());
  for (size_t i = 0; i + 1 < ids.size(); ++i) pool.erase(ids[i]);
  CHECK(Counted::alive == Pool<Counted>::kSparesMax + 1);
  CHECK(pool.find(ids.back()) == last);
  CHECK(last->value == ids.back());

  pool.erase(ids.back());
  const uint64_t next = pool.add();
  CHECK(pool.find(next) == last);
  CHECK(last->value == 0);
  for (uint64_t id : ids) CHECK(!pool.contains(id));
}

}  // namespace
}  // namespace dyno::pool_test
