// SPDX-License-Identifier: Apache-2.0
//
// A frame that is cut has the effect of the whole, and no node sends one that is much too large.
#include "engine/replica/delta/frame_cut.h"

#include <doctest/doctest.h>

#include <string>
#include <string_view>

#include "engine/maintenance/expirer.h"
#include "tests/support/replica_node.h"

namespace dyno::frame_cut_test {
namespace {

TEST_CASE("the parts of a state add up to it, and none shows half of a counter") {
  ReplicaNode one(1);
  ReplicaNode other(2);
  for (int i = 0; i < 300; ++i) {
    const std::string field = "h f" + std::to_string(i);
    for (const std::string& line : {"HINCRBY " + field + " 5", "HSET " + field + " 10",
                                    "HINCRBY " + field + " 1", "RPUSH list " + std::to_string(i)}) {
      one(line);
    }
  }
  for (const char* name : {"h", "list"}) {
    FrameWriter state;
    one.locked(name, [&] { export_key(one.replica, 0, name, one.client.now_ms, &state); });
    int parts = 0;
    auto take = [&](std::string_view part) {
      ++parts;
      CHECK(part.size() < 300);
      REQUIRE(other.receive(part, FrameOrigin::kState).refused == "");
      const std::string values = other("HVALS h");
      std::string_view rest = std::string_view(values).substr(values.find('\n') + 1);
      while (rest.starts_with("$2\r\n11\r\n")) rest.remove_prefix(8);
      CHECK(rest == "");
    };
    cut_frame(state.finish(), take, 100);
    CHECK(parts > 10);
  }
  CHECK(other.describe() == one.describe());
}

TEST_CASE("the expiry of very many counters is told in several frames") {
  ReplicaNode one(1);
  ReplicaNode other(2);
  const std::string field = "HINCRBY h " + std::string(1000, 'f');
  for (int i = 0; i < 3000; ++i) one(field + std::to_string(i) + " 1");
  one("PEXPIRE h 10");
  one.client.now_ms += 1000;
  other.client.now_ms = one.client.now_ms;
  SUBCASE("by the next write") {
    one("HINCRBY h new 1");
  }
  SUBCASE("by collection") {
    Expirer expirer(one.client.executor());
    while (expirer.run(0, kSlotCount, one.client.now_ms, 1'000'000)) {
    }
    one.collect(first_stamp_of(one.client.now_ms - 1));
  }
  REQUIRE(one.written.size() >= 3001 + 3);
  for (const auto& written : one.written) {
    CHECK(written.frame.size() < kFullFrameBytes + 4096);
    REQUIRE(other.receive(written.frame).refused == "");
  }
  CHECK(other("HGETALL h") == one("HGETALL h"));
}

}  // namespace
}  // namespace dyno::frame_cut_test
