// SPDX-License-Identifier: Apache-2.0
//
// In which order values come back from disk.
#include "src/storage/cold/read_queue.h"

#include <doctest/doctest.h>

#include <string>

namespace dyno::read_queue_test {
namespace {

std::string take_all(ReadQueue& queue) {
  std::string names;
  while (!queue.empty()) names += queue.take().text;
  return names;
}

TEST_CASE("an old turn comes first, but leaves every fourth read to others") {
  ReadQueue queue;
  uint64_t request = 10;
  for (const char* name : {"a", "b", "c", "d"}) {
    ++request;
    queue.add(request, request, {0, 0, name});
  }
  SUBCASE("without one, the order is that of the requests") {
    CHECK(take_all(queue) == "abcd");
  }
  SUBCASE("with values of its own") {
    for (const char* name : {"U", "V", "W", "X", "Y", "Z", "Q"})
      queue.add(++request, 1, {0, 0, name});
    CHECK(take_all(queue) == "UVWaXYZbQcd");
  }
  SUBCASE("with values that others have asked for") {
    queue.share(14, 1);
    queue.share(11, 20);
    queue.share(5, 1);
    CHECK(take_all(queue) == "dabc");
  }
}

}  // namespace
}  // namespace dyno::read_queue_test
