// SPDX-License-Identifier: Apache-2.0
//
// Which of the machine's processor time counts as spare.
#include "src/os/spare_time.h"

#include <doctest/doctest.h>

#include <sstream>
#include <string>

namespace dyno::spare_time_test {
namespace {

// Columns: user, nice, system, idle, iowait, and those that do not matter.
const std::string kStat =
    "cpu  2100 600 21 6000 6 0 0 0 0 0\n"
    "cpu0 700 100 7 1000 1 0 0 0 0 0\n"
    "cpu1 700 200 7 2000 2 0 0 0 0 0\n"
    "cpu12 700 300 7 3000 3 0 0 0 0 0\n"
    "intr 1 2 3\n";

std::optional<uint64_t> ticks_of(const std::string& text, const SpareTime::Scope& scope) {
  std::istringstream stat(text);
  return spare_ticks(stat, scope);
}

TEST_CASE("niced work is spare time, but not for a process that is niced itself") {
  CHECK(ticks_of(kStat, {{0, 1, 12}, true}) == 6606);
  CHECK(ticks_of(kStat, {{0, 1, 12}, false}) == 6006);
}

TEST_CASE("processors outside the cpuset do not count") {
  CHECK(ticks_of(kStat, {{1}, true}) == 2202);
  CHECK(ticks_of(kStat, {{0, 12}, true}) == 4404);
}

TEST_CASE("a container's own list of processors counts whole, whatever its numbers") {
  CHECK(ticks_of(kStat, {{20, 21, 22}, true}) == 6606);
}

TEST_CASE("nothing is known without a sound line for each processor") {
  for (const char* text : {"", "cpu  1 2 3 4 5\nintr 1\n", "cpu0 1 2 three\n"}) {
    CHECK(!ticks_of(text, {{0}, true}));
  }
}

}  // namespace
}  // namespace dyno::spare_time_test
