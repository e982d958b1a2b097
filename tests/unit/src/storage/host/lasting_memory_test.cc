// SPDX-License-Identifier: Apache-2.0
//
// Which memory counts as lasting, and when.
#include "src/storage/host/lasting_memory.h"

#include <doctest/doctest.h>

namespace dyno::lasting_memory_test {
namespace {

struct Process {
  // What counts after so many seconds with these facts.
  int64_t after(int seconds, const LastingMemory::Facts& facts) {
    for (int i = 0; i < 10 * seconds; ++i) memory.look(now_ms += 100, facts);
    return memory.bytes();
  }

  LastingMemory memory;
  int64_t now_ms = 1'000'000;
};

TEST_CASE_FIXTURE(Process, "more than is usual counts when it has lasted, less at once") {
  CHECK(after(1, {.bytes = 20, .usual_bytes = 25}) == 20);
  CHECK(after(4, {.bytes = 90, .usual_bytes = 25}) == 25);
  CHECK(after(2, {.bytes = 90, .usual_bytes = 25}) == 90);
  CHECK(after(1, {.bytes = 40, .usual_bytes = 25}) == 40);
}

TEST_CASE_FIXTURE(Process, "after a bulk change even a usual size counts only when it has lasted") {
  CHECK(after(10, {.bytes = 10, .usual_bytes = 100}) == 10);
  CHECK(after(4, {.bytes = 90, .usual_bytes = 100, .bulk_changes = 1}) == 10);
  CHECK(after(2, {.bytes = 90, .usual_bytes = 100, .bulk_changes = 2}) == 90);
  CHECK(after(5, {.bytes = 10, .usual_bytes = 100, .bulk_changes = 2}) == 10);
  CHECK(after(1, {.bytes = 95, .usual_bytes = 100, .bulk_changes = 2}) == 95);
}

TEST_CASE_FIXTURE(Process, "nothing is added during a surge, however long it takes") {
  CHECK(after(1, {.bytes = 10, .usual_bytes = 25}) == 10);
  CHECK(after(20, {.bytes = 90, .usual_bytes = 25, .surges = true}) == 10);
  CHECK(after(1, {.bytes = 90, .usual_bytes = 25}) == 90);
}

}  // namespace
}  // namespace dyno::lasting_memory_test
