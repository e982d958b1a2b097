// SPDX-License-Identifier: Apache-2.0
//
// Commands and merges that name hundreds of fields of a packed hash: they find what one search for
// each field finds, and cost about as much as in a table.
#include <doctest/doctest.h>

#include <random>
#include <span>
#include <string>
#include <vector>

#include "tests/support/cpu_time.h"
#include "tests/support/replica_trio.h"

namespace dyno::field_search_test {
namespace {

using Words = std::vector<std::string>;

// Integers, short texts and long ones, since each is searched in its own way.
std::string field(size_t number) {
  const char* const prefixes[] = {"", "f", "a longer name "};
  return prefixes[number % 3] + std::to_string(number);
}

// With the limit that a server has by default.
struct PackingTrio : Trio {
  PackingTrio() {
    for (ReplicaNode* node : {&a, &b, &c}) node->client.limits().hash_packed_entries = 512;
  }
};

TEST_CASE("a series of searches finds what single ones do") {
  for (unsigned seed = 0; seed < 60; ++seed) {
    CAPTURE(seed);
    std::mt19937 random(seed);
    PackingTrio trio;
    ReplicaNode single(4);
    auto both = [&](const Words& words) { CHECK(trio.a.run(words) == single.run(words)); };
    // Some hashes outgrow their layout in the middle of a series.
    const size_t range = seed % 4 == 0 ? 700 : 200;
    for (int round = 0; round < 12; ++round) {
      Words write{"HSET", "h"};
      Words read{"HMGET", "h"};
      int added = 0;
      std::string values;
      for (size_t i = 0, next = 0, count = 1 + random() % 150; i < count; ++i) {
        next = random() % 3 == 0 ? random() % range : (next + 1) % range;
        write.insert(write.end(), {field(next), std::string(random() % 20, 'v')});
        added += single.run({"HSET", "h", field(next), write.back()}) == ":1\r\n";
        read.push_back(field(random() % range));
      }
      for (const std::string& name : std::span(read).subspan(2)) {
        values += single.run({"HGET", "h", name});
      }
      CHECK(trio.a.run(write) == ":" + std::to_string(added) + "\r\n");
      CHECK(trio.a.run(read) == "*" + std::to_string(read.size() - 2) + "\r\n" + values);
      both({"HDEL", "h", write[2], field(random() % range)});
      if (seed % 3 == 0) both({"HEXPIRE", "h", "100", "FIELDS", "1", field(random() % range)});
      both({"HLEN", "h"});
    }
    // One replica merges write by write, the other all of them at once.
    const Words frames = Trio::take(trio.a);
    Trio::tell(trio.b, frames);
    std::vector<Delta> all;
    for (const std::string& frame : frames) {
      std::vector<Delta> deltas;
      REQUIRE(read_frame(frame, &deltas) == "");
      all.insert(all.end(), deltas.begin(), deltas.end());
    }
    CHECK(merge(trio.c.replica, all, FrameOrigin::kWrite, trio.c.client.now_ms).refused == "");
    trio.check_equal();
  }
}

TEST_CASE("500 fields cost no more than twice as much in a packed hash as in a table") {
  PackingTrio trio;
  struct Cost {
    std::clock_t origin;
    std::clock_t replica;
  };
  // A long value makes the hash a table.
  auto cost_of = [&](const std::string& key, size_t first_value_bytes) {
    Words write{"HSET", key, "first", std::string(first_value_bytes, 'v')};
    for (size_t i = 0; i < 500; ++i) write.insert(write.end(), {field(i), "value"});
    const std::clock_t origin = cpu_of([&] {
      for (int i = 0; i < 100; ++i) {
        // Every other one finds its fields.
        write[1] = key + std::to_string(i / 2);
        CHECK(trio.a.run(write) == (i % 2 == 0 ? ":501\r\n" : ":0\r\n"));
      }
    });
    return Cost{origin, cpu_of([&] { Trio::tell(trio.b, Trio::take(trio.a)); })};
  };
  const Cost table = cost_of("table", 100);
  const Cost packed = cost_of("packed", 1);
  CHECK(trio.b("OBJECT ENCODING table0") == "$9\r\nhashtable\r\n");
  CHECK(trio.b("OBJECT ENCODING packed0") == "$8\r\nlistpack\r\n");
  CHECK(packed.origin < 2 * table.origin);
  CHECK(packed.replica < 2 * table.replica);
}

}  // namespace
}  // namespace dyno::field_search_test
