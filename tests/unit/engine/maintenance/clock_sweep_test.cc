// SPDX-License-Identifier: Apache-2.0
//
// Keys that are not used for months: their access clocks go on telling so.
#include "engine/maintenance/clock_sweep.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "engine/keyspace/access_clock.h"
#include "tests/support/engine_client.h"
#include "tests/support/engine_families.h"

namespace dyno::clock_sweep_test {
namespace {

constexpr int64_t kHourMs = 3600 * 1000;

struct Example {
  Example() { (void)sweep.run(limits(), client.now_ms); }

  Limits& limits() { return client.limits(); }
  void pass_hours(int hours) {
    for (int i = 0; i < hours; ++i) {
      client.now_ms += kHourMs;
      while (sweep.run(limits(), client.now_ms)) {
      }
    }
  }
  int64_t object(const char* what) {
    return std::stoll(client.run({"OBJECT", what, "k"}).substr(1));
  }

  EngineClient client{std::vector(std::begin(kEngineFamilies), std::end(kEngineFamilies))};
  ClockSweep sweep{client.executor().keyspace(), 0, kSlotCount};
};

TEST_CASE_FIXTURE(Example, "idle times are exact for eleven days, and stay that high") {
  client.run({"SET", "k", "v"});
  for (int day = 1; day <= 30; ++day) {
    pass_hours(24);
    if (day <= 11) CHECK(object("IDLETIME") == day * 24 * 3600);
    if (day > 11) CHECK(object("IDLETIME") >= kIdleSecondsMax);
  }
}

TEST_CASE_FIXTURE(Example, "a key that another thread has just used does not become old") {
  client.now_ms += ClockSweep::kPeriodMs;
  client.run({"SET", "k", "v"});
  while (sweep.run(limits(), client.now_ms - 2000)) {
  }
  CHECK(object("IDLETIME") == 0);
}

TEST_CASE_FIXTURE(Example, "a frequency decays to nothing, however slowly") {
  limits().maxmemory_policy = static_cast<int64_t>(EvictionPolicy::kAllKeysLfu);
  limits().lfu_decay_minutes = 24 * 60;
  limits().lfu_log_factor = 0;
  client.run({"SET", "k", "v"});
  for (int i = 0; i < 15; ++i) client.run({"GET", "k"});
  const int64_t first = object("FREQ");
  for (int day = 1; day <= 30; ++day) {
    pass_hours(24);
    CHECK(object("FREQ") == std::max<int64_t>(first - day, 0));
  }
}

}  // namespace
}  // namespace dyno::clock_sweep_test
