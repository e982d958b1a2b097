// SPDX-License-Identifier: Apache-2.0
//
// Filters have Redis' bits, keep their error rate, and forget nothing when replicas merge.
#include <doctest/doctest.h>

#include <set>
#include <string>

#include "engine/types/bloom/dump_forms.h"
#include "tests/support/module_replicas.h"

namespace dyno::bloom::bloom_test {
namespace {

using namespace std::string_view_literals;

Filter filter_with(uint64_t capacity, double error, int items) {
  Filter filter;
  filter.make_layer({.shape = Shape::first(capacity, error, 2, true).value()});
  for (int i = 0; i < items; ++i) static_cast<void>(filter.add(ItemHash::of(std::to_string(i))));
  return filter;
}

}  // namespace

TEST_CASE("a growing filter stays below its error rate") {
  const Filter filter = filter_with(100, 0.01, 20000);
  CHECK(filter.layers().size() == 8);
  int wrong = 0;
  for (int i = 0; i < 20000; ++i) {
    REQUIRE(filter.has(ItemHash::of(std::to_string(i))));
    wrong += filter.has(ItemHash::of("x" + std::to_string(i))) ? 1 : 0;
  }
  CHECK(wrong < 20000 * 0.012);
}

TEST_CASE("a saved filter that is cut short is refused") {
  const Filter filter = filter_with(10, 0.01, 50);
  for (const bool is_exact : {false, true}) {
    std::string object;
    save_filter(filter, is_exact, &object);
    for (size_t size = 0; size <= object.size(); ++size) {
      std::string_view bytes(object.data(), size);
      const std::unique_ptr<Filter> loaded = load_filter(&bytes, UINT32_MAX);
      REQUIRE((loaded != nullptr) == (size == object.size()));
      if (loaded != nullptr) CHECK(loaded->fingerprint() == filter.fingerprint());
    }
  }
  const std::string header = header_of(filter);
  for (size_t size = 0; size <= header.size(); ++size) {
    REQUIRE((filter_of_header(header.substr(0, size)) != nullptr) == (size == header.size()));
  }
}

TEST_CASE("replicas converge, and without deletions no item is forgotten") {
  for (uint32_t seed = 1; seed <= 40; ++seed) {
    const bool deletes = seed % 2 == 0;
    std::set<std::string> added;
    const auto write = [&](std::mt19937& random, ModuleReplica& replica) {
      if (deletes && random() % 12 == 0) return void(replica(draw_key_command(random)));
      const std::string items[] = {std::to_string(random()), std::to_string(random())};
      replica("BF.INSERT k CAPACITY " + std::to_string(2 + random() % 3) + " ITEMS " + items[0] +
              " " + items[1]);
      if (!deletes) added.insert(std::begin(items), std::end(items));
    };
    check_history(seed, 60, write, [&](ModuleReplica& replica) {
      for (const std::string& item : added) REQUIRE(replica("BF.EXISTS k " + item) == ":1\r\n");
    });
  }
}

TEST_CASE("counts add up, and a deletion wins over additions that it had not seen") {
  ModuleReplica a(1);
  ModuleReplica b(2);
  a("BF.ADD k first");
  a.swap_writes(b);
  a("BF.MADD k one two");
  b("BF.ADD k three");
  a.swap_writes(b);
  CHECK(a("BF.CARD k") == ":4\r\n");
  a("DEL k");
  b.node.client.now_ms += 10;
  b("BF.ADD k late");
  a.swap_writes(b);
  CHECK(b("EXISTS k") == ":0\r\n");
}

TEST_CASE("an addition costs its item, and the disk keeps about the size of the filter") {
  ModuleReplica a(1);
  a("BF.RESERVE k 0.01 100000");
  a("BF.ADD k item");
  for (const std::string& frame : a.take()) CHECK(frame.size() < 100);
  CHECK(a.log.bytes() < 200);
  for (int i = 0; i < 100; ++i) {
    std::vector<std::string> words = {"BF.MADD", "k"};
    for (int j = 0; j < 500; ++j) words.push_back(std::to_string(i * 500 + j));
    a.node.run(words);
  }
  CHECK(a.log.bytes() < 150'000);
  a.check_restart();
  CHECK(a.check_repair(1000) > 4);
}

TEST_CASE("a large filter that holds little is renamed and copied in few bytes") {
  ModuleReplica a(1);
  ModuleReplica b(2);
  a("BF.RESERVE other 0.01 5000000");
  a("BF.MADD other one two three");
  b.receive(a.take());
  for (const char* line : {"RENAME other k", "COPY k other"}) {
    a(line);
    const std::vector<std::string> frames = a.take();
    size_t bytes = 0;
    for (const std::string& frame : frames) bytes += frame.size();
    CHECK(bytes < 32'000);
    b.receive(frames);
  }
  CHECK(b("BF.MEXISTS other one three four") == "*3\r\n:1\r\n:1\r\n:0\r\n");
  a.check_equal(b);
  a.check_restart();
}

}  // namespace dyno::bloom::bloom_test
