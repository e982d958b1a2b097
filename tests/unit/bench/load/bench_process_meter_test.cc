// SPDX-License-Identifier: Apache-2.0
// The CPU time of a process never decreases: the load tool shows its differences.
#include "bench/load/process_meter.h"

#include <doctest/doctest.h>
#include <unistd.h>

#include <thread>

namespace dyno::bench_process_meter_test {

using dyno::bench::own_cpu_ns;
using dyno::bench::process_cpu_ns;

TEST_CASE("the time of threads that have ended still counts") {
  uint64_t before = 0;
  for (int i = 0; i < 10; ++i) {
    std::thread([&] {
      const uint64_t until = own_cpu_ns() + 7'000'000;
      while (own_cpu_ns() < until) {
      }
      before = process_cpu_ns(getpid()).value();
    }).join();
    CHECK(process_cpu_ns(getpid()).value() >= before);
  }
}

TEST_CASE("a process that is not there has used nothing that could be told") {
  CHECK(!process_cpu_ns(1 << 22));  // One more than Linux gives out.
}

}  // namespace dyno::bench_process_meter_test
