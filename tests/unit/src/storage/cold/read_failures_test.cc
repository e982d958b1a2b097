// SPDX-License-Identifier: Apache-2.0
//
// When a value that cannot be read is given up.
#include "src/storage/cold/read_failures.h"

#include <doctest/doctest.h>

namespace dyno::read_failures_test {
namespace {

using enum ColdKeys::Verdict;

constexpr int64_t kSecondUs = 1'000'000;

struct Disk {
  // A read fails after so many seconds.
  ColdKeys::Verdict fail(int seconds, bool may_pass = true) {
    const int64_t began_us = std::exchange(now_us, now_us + seconds * kSecondUs);
    failures.add(name, {"why", may_pass, began_us, now_us});
    return judge();
  }
  ColdKeys::Verdict judge() { return failures.judge(name, now_us, 30 * kSecondUs); }

  ReadFailures failures;
  ColdName name{0, 0, "key"};
  int64_t now_us = 1000 * kSecondUs;
};

TEST_CASE_FIXTURE(Disk, "a damaged value is lost at once") {
  CHECK(judge() == kAsk);
  CHECK(fail(0, /*may_pass=*/false) == kLost);
  CHECK(failures.take(name, now_us) == "why");
  CHECK(failures.empty());
}

TEST_CASE_FIXTURE(Disk, "any other is read again after a pause") {
  CHECK(fail(0) == kWait);
  CHECK(failures.is_outage(now_us));
  now_us += kSecondUs / 10;
  CHECK(judge() == kAsk);
  CHECK(failures.empty());
}

TEST_CASE_FIXTURE(Disk, "all keys of an outage share its patience, however slow the reads are") {
  for (int i = 0; i < 3; ++i) CHECK(fail(10) == kWait);
  name.text = "other";
  CHECK(fail(10) == kAsk);
  CHECK(failures.waited_us(now_us) == 30 * kSecondUs);
  // Each is still tried a few times.
  CHECK(fail(0) == kAsk);
  CHECK(fail(0) == kAsk);
  CHECK(fail(0) == kLost);
  now_us += 10 * kSecondUs;
  CHECK(failures.waited_us(now_us) == 0);
  CHECK_FALSE(failures.is_outage(now_us));
  CHECK(fail(0) == kWait);
}

}  // namespace
}  // namespace dyno::read_failures_test
