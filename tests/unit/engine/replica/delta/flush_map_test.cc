// SPDX-License-Identifier: Apache-2.0
//
// Flushes that cover some tokens: their map against a plain model, and replicas that merge them.
#include "engine/replica/delta/flush_map.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <random>
#include <string>
#include <vector>

#include "tests/support/replica_trio.h"

namespace dyno::flush_map_test {
namespace {

// The ends of the token space, and neighbours in between.
constexpr std::array<Token, 8> kFirsts = {0, 1, 2, 1000, 1001, 1 << 30, UINT32_MAX - 1, UINT32_MAX};

TokenRange cell(size_t i) {
  return {kFirsts[i], i + 1 == kFirsts.size() ? UINT32_MAX : kFirsts[i + 1] - 1};
}

TEST_CASE("each token has its latest flush, in whatever order they come") {
  std::mt19937 random(1);
  for (int round = 0; round < 300; ++round) {
    std::array<Stamp, kFirsts.size()> model{};
    std::vector<Flush> flushes;
    FlushMap map;
    for (int i = 0; i < 4; ++i) {
      Flush flush{.db = 3, .stamp = 1 + random() % 4, .ranges = {}};
      for (size_t each = 0; each < model.size(); ++each) {
        if (random() % 3 != 0) continue;
        flush.ranges.push_back(cell(each));
        model[each] = std::max(model[each], flush.stamp);
      }
      map.raise(flush);
      flushes.insert(flushes.begin(), flush);
    }
    std::array<Stamp, kFirsts.size()> found{};
    for (size_t each = 0; each < model.size(); ++each) {
      found[each] = map.least(3, std::array{cell(each)});
    }
    CHECK(found == model);
    CHECK(map.least(3, std::array{kAllTokens}) == *std::min_element(model.begin(), model.end()));
    FlushMap reversed;
    for (const Flush& flush : flushes) {
      FlushMap one;
      one.raise(flush);
      reversed.raise(one);
    }
    FlushMap read;
    CHECK(read.read(3, reversed.bytes(3)));
    CHECK(read.pieces(3, kAllTokens) == map.pieces(3, kAllTokens));
    CHECK(!map.was_flushed(2));
  }
}

TEST_CASE("a flush of all tokens is a bare stamp on disk, and damaged bytes are refused") {
  using namespace std::string_literals;
  const std::string stamp = "\7\0\0\0\0\0\0\0"s;
  FlushMap map;
  CHECK(map.read(0, stamp));
  CHECK(map.of_key(0, "k", 0) == 7);
  map.raise({.db = 0, .stamp = 9, .ranges = {{2, UINT32_MAX}}});
  CHECK(map.bytes(0) == stamp + "\2\0\0\0\11\0\0\0\0\0\0\0"s);
  CHECK(map.pieces(0, {1, 5}) == std::vector<FlushMap::Piece>{{{1, 1}, 7}, {{2, 5}, 9}});
  CHECK(!map.read(0, stamp + "x"));
  CHECK(!map.read(0, stamp + "\0\0\0\0"s + stamp));
}

TEST_CASE("the ranges of a flush ascend and lie apart") {
  const auto refusal = [](const std::vector<TokenRange>& ranges) {
    FrameWriter frame;
    write_flush({.db = 0, .stamp = 257, .ranges = ranges}, &frame);
    std::vector<Delta> deltas;
    const std::string refused = read_frame(frame.finish(), &deltas);
    return refused.empty() ? describe(deltas.front()) : refused;
  };
  CHECK(refusal({{0, 0}, {5, 9}}).starts_with("db=0 tokens=0..0,5..9 stamp="));
  for (const std::vector<TokenRange>& bad :
       {std::vector<TokenRange>{{2, 1}}, {{0, 5}, {5, 9}}, {{5, 9}, {0, 1}}}) {
    CHECK(refusal(bad).find("expected a flush whose key is ascending") != std::string::npos);
  }
}

// `a` and `b` are the two nodes of a rack, and `c` is alone in its own. The border between the
// first two runs through a slot, between the keys `low` and `high`.
struct Halves : Trio {
  Halves() {
    for (int i = 0; high.empty(); ++i) {
      const std::string name = "k" + std::to_string(i);
      if (slot_of(token(name)) == slot_of(token(low)) && token(name) > token(low)) high = name;
    }
    a.replica.set_ranges({{0, token(high) - 1}});
    b.replica.set_ranges({{token(high), UINT32_MAX}});
  }
  Token token(const std::string& name) { return c.client.keyspace().hash(name).token; }

  std::string low = "k";
  std::string high;
};

TEST_CASE("a node's flush spares what another node of its rack wrote after its own") {
  for (const char* flush : {"FLUSHALL", "FLUSHDB"}) {
    for (const std::string write : {"SET", "INCRBY", "SADD", "RPUSH"}) {
      CAPTURE(write);
      Halves ring;
      ring.a(write + " " + ring.low + " 1");
      ring.b(write + " " + ring.high + " 1");
      ring.advance(1);
      ring.a(flush);
      ring.a(write + " " + ring.low + " 2");
      ring.advance(1);
      ring.b(flush);
      const std::vector<std::string> of_a = Trio::take(ring.a);
      const std::vector<std::string> of_b = Trio::take(ring.b);
      Trio::tell(ring.c, of_a);
      Trio::tell(ring.c, of_b);
      ReplicaNode reversed(4);
      ReplicaNode filled(5);
      ReplicaNode copied(6);
      reversed.client.now_ms = filled.client.now_ms = copied.client.now_ms = ring.c.client.now_ms;
      Trio::tell(reversed, {of_b.rbegin(), of_b.rend()});
      Trio::tell(reversed, {of_a.rbegin(), of_a.rend()});
      filled.pull(ring.a);
      filled.pull(ring.b);
      copied.pull(ring.c);
      for (ReplicaNode* node : {&ring.c, &reversed, &filled, &copied}) {
        // What was flushed stays so.
        Trio::tell(*node, {of_a.front(), of_b.front()});
        CHECK((*node)("EXISTS " + ring.low) == ":1\r\n");
        CHECK(node->describe() == ring.a.describe());
        CHECK(node->digest() == ring.c.digest());
        CHECK(node->damaged_slot() == -1);
      }
    }
  }
}

TEST_CASE("a node keeps one stamp for a flush of its own tokens, and passes on only those") {
  Halves ring;
  ring.a("FLUSHALL");
  ReplicaNode twin(4);
  twin.replica.set_ranges(ring.a.replica.ranges());
  Trio::tell(twin, Trio::take(ring.a));
  CHECK(twin.replica.flushes().least(0, std::array{kAllTokens}) != 0);
  ring.c.pull(twin);
  CHECK(ring.c.replica.flushed(0, ring.low) != 0);
  CHECK(ring.c.replica.flushed(0, ring.high) == 0);
}

TEST_CASE("a further database has the later of its own flush and that of all") {
  const std::array all = {kAllTokens};
  std::vector<Flush> flushes = {{.db = Flush::kFirstDatabases, .stamp = 9},
                                {.db = Flush::kAllDatabases, .stamp = 5},
                                {.db = 16, .stamp = 4},
                                {.db = 300, .stamp = 7, .ranges = {cell(3)}}};
  const auto by_stamp = [](const Flush& a, const Flush& b) { return a.stamp < b.stamp; };
  std::ranges::sort(flushes, by_stamp);
  do {
    FlushMap raised;
    for (const Flush& flush : flushes) raised.raise(flush);
    FlushMap read;
    for (const int group : kFlushGroups) CHECK(read.read(group, raised.bytes(group)));
    CHECK(read.least(15, all) == 9);
    CHECK(read.least(16, all) == 5);
    CHECK(read.least(kDatabaseCount - 1, all) == 5);
    CHECK(read.least(300, all) == 5);
    CHECK(read.least(300, std::array{cell(3)}) == 7);
    CHECK(read.flushed_in(kFurtherDatabases) == std::vector{kFurtherDatabases, 300});
    CHECK(read.flushed_in(kFurtherDatabases, cell(2)) == std::vector{kFurtherDatabases});
    const std::string bytes = raised.bytes(kFurtherDatabases);
    CHECK(!read.read(kFurtherDatabases, bytes.substr(0, bytes.size() - 1)));
  } while (std::next_permutation(flushes.begin(), flushes.end(), by_stamp));
}

TEST_CASE("FLUSHALL names further databases only where they may be used") {
  Trio ring;
  const auto flush_all = [&] {
    ring.advance(1);
    ring.a("FLUSHALL");
    const std::vector<std::string> frames = Trio::take(ring.a);
    Trio::tell(ring.b, frames);
    std::vector<Delta> deltas;
    CHECK(read_frame(frames.at(0), &deltas).empty());
    return deltas.back().db;
  };
  ring.b.client.session().db = 1000;
  ring.b("SET k v");
  CHECK(flush_all() == 15);
  CHECK(ring.b("EXISTS k") == ":1\r\n");
  ring.a.client.limits().databases = 17;
  CHECK(flush_all() == kFurtherDatabases);
  CHECK(ring.b("EXISTS k") == ":0\r\n");
  // The write comes late to a replica that has only learnt of the flush by repair.
  ring.c.pull(ring.a);
  Trio::tell(ring.c, Trio::take(ring.b));
  ring.c.client.session().db = 1000;
  CHECK(ring.c("EXISTS k") == ":0\r\n");
}

}  // namespace
}  // namespace dyno::flush_map_test
