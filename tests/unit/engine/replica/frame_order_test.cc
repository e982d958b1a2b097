// SPDX-License-Identifier: Apache-2.0
//
// A write of several frames may end after any of them, when its node dies. What a replica has then
// is incomplete, but nothing has lost its deadline, and nothing that was to stay is gone.
#include <doctest/doctest.h>

#include <functional>
#include <string>
#include <utility>

#include "tests/support/replica_node.h"

namespace dyno::frame_order_test {
namespace {

struct Pair {
  // The other replica gets all that was written.
  void pass_on(const std::function<void()>& after_each = [] {}) {
    for (const auto& each : std::exchange(here.written, {})) {
      REQUIRE(there.receive(each.frame).refused.empty());
      after_each();
    }
  }
  // The same, with a check after each of several frames.
  void tell(const std::function<void()>& check) {
    REQUIRE(here.written.size() > 1);
    pass_on(check);
    CHECK(there.digest() == here.digest());
  }
  [[nodiscard]] int64_t number(const std::string& line) {
    return std::stoll(there(line).substr(1));
  }
  // A thousand of these take several frames.
  [[nodiscard]] static std::string name(int number, size_t bytes = 3000) {
    return std::to_string(number) + std::string(bytes, 'x');
  }

  ReplicaNode here{1};
  ReplicaNode there{2};
};

TEST_CASE_FIXTURE(Pair, "counters that are being removed keep their deadline") {
  for (int i = 0; i < 1000; ++i) here("ZINCRBY z 1 " + name(i));
  here("EXPIRE z 1000");
  pass_on();
  SUBCASE("by a deletion") {
    here("DEL z");
  }
  SUBCASE("by an eviction") {
    here.evict("z");
  }
  SUBCASE("by a flush") {
    here("FLUSHALL");
  }
  tell([&] { CHECK(number("TTL z") != -1); });
  CHECK(number("EXISTS z") == 0);
}

TEST_CASE_FIXTURE(Pair, "a write after a flush of its transaction follows the flush") {
  here("INCR k");
  here("EXPIRE k 1000");
  here("SADD {k}set old");
  pass_on();
  for (const char* line : {"MULTI", "FLUSHALL", "SADD {k}set new", "EXEC"}) here(line);
  tell([&] { CHECK(number("SCARD {k}set") < 2); });
}

TEST_CASE_FIXTURE(Pair, "the source of a RENAME goes last, also if it was written before") {
  for (int i = 0; i < 1000; ++i) here("SADD a " + name(i));
  pass_on();
  for (const char* line : {"MULTI", "EXPIRE a 1000", "RENAME a b", "EXEC"}) here(line);
  tell([&] { CHECK((number("SCARD a") == 1000 || number("SCARD b") == 1000)); });
}

TEST_CASE_FIXTURE(Pair, "items that an insertion renumbers are pushed before they are removed") {
  for (int i = 0; i < 2000; ++i) here("RPUSH l " + name(i));
  // Halves one gap until it is used up.
  std::string pivot = name(1000);
  for (int i = 0; i < 200; ++i) {
    pass_on();
    here(std::string("LINSERT l ") + (i % 2 == 0 ? "BEFORE " : "AFTER ") + pivot + " " +
         std::to_string(i));
    pivot = std::to_string(i);
    if (here.written.size() > 1) break;
  }
  tell([&] { CHECK(number("LLEN l") > 2000); });
}

TEST_CASE_FIXTURE(Pair, "no frame ends between a string and its deadline") {
  here("MULTI");
  for (int i = 0; i < 8; ++i)
    here.run({"SET", "{t}" + std::to_string(i), name(i, 600'000), "EX", "99"});
  here("EXEC");
  tell([&] {
    for (int i = 0; i < 8; ++i) CHECK(number("TTL {t}" + std::to_string(i)) != -1);
  });
}

TEST_CASE_FIXTURE(Pair,
                  "no frame ends between the increments that a write has seen and its value") {
  std::string write = "HSET h";
  for (int i = 0; i < 8; ++i) {
    here("HINCRBY h " + name(i, 400'000) + " 1");
    write += " " + name(i, 400'000) + " value";
  }
  pass_on();
  here(write);
  tell([&] { CHECK(number("HLEN h") == 8); });
}

TEST_CASE_FIXTURE(Pair, "deadlines alone do not make a frame of any size") {
  std::string fields;
  for (int i = 0; i < 1000; ++i) {
    here("HSET h " + name(i) + " v");
    fields += " " + name(i);
  }
  pass_on();
  here("HEXPIRE h 1000 FIELDS 1000" + fields);
  CHECK(here.written.size() == 3);
}

}  // namespace
}  // namespace dyno::frame_order_test
