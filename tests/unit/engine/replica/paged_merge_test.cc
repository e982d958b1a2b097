// SPDX-License-Identifier: Apache-2.0
//
// Replicas whose collections are paged: they converge as others do, their logs hold what they have,
// and a write of another replica reads only the pages that it changes.
#include <doctest/doctest.h>

#include <string>

#include "tests/support/cold_values.h"
#include "tests/support/replica_node.h"
#include "tests/support/replica_storm.h"

namespace dyno::paged_merge_test {
namespace {

struct Pair {
  Pair() {
    there.bring_back = [this] { cold.bring_back_wanted(); };
    for (int i = 0; i < 1000; ++i) {
      const std::string n = std::to_string(i);
      here("HSET hash f" + n + " " + n);
      here("SADD set m" + n);
      here("ZADD zset " + n + " m" + n);
      here("RPUSH list " + n);
    }
    tell();
    for (const char* key : {"hash", "set", "zset", "list"}) REQUIRE(cold.page(key));
  }

  void tell() {
    for (const ReplicaNode::Written& each : here.written) {
      REQUIRE(there.receive(each.frame).refused.empty());
    }
    here.written.clear();
  }
  // How many pages the other replica reads for the write, when all are away.
  uint64_t pages_for(std::string_view line) {
    REQUIRE(cold.page_out().empty());
    const uint64_t before = cold.pager.figures().read;
    there.client.now_ms = ++here.client.now_ms;
    here(line);
    tell();
    return cold.pager.figures().read - before;
  }
  // Brings back the pages that the next part of the key needs.
  void prepare_part(const std::string& key, const std::string& place) {
    while (there.locked(
        key, [&] { return ask_for_part(there.replica, 0, key, place) == Presence::kComing; })) {
      cold.bring_back_wanted();
    }
  }
  void send_part(const std::string& key, std::string* place, ReplicaNode& to) {
    FrameWriter frame;
    const int64_t now_ms = there.client.now_ms;
    there.locked(key, [&] { export_part(there.replica, 0, key, now_ms, 2000, place, &frame); });
    REQUIRE(to.receive(frame.finish(), FrameOrigin::kState).refused.empty());
  }
  void check_equal() {
    cold.warm_all();
    CHECK(there.describe() == here.describe());
    CHECK(there.digest() == here.digest());
    CHECK(there.damaged_slot() == -1);
  }

  ReplicaNode here{1};
  ReplicaNode there{2, 1, table_of(engine_families_and_scripts())};
  Pager::Options options{.page = {.elements = 8}, .stay_us = 0, .loaded_bytes_min = 0};
  ColdValues cold{there.client, &there.replica, options};
};

}  // namespace

TEST_CASE("a write of another replica reads only the pages that it changes") {
  Pair pair;
  for (const char* line : {"HSET hash f7 other", "HDEL hash f8", "HINCRBY hash f9 5",
                           "HINCRBY hash new 5", "SADD set new", "SREM set m7", "ZREM zset m500",
                           "ZINCRBY zset 700 m7", "LSET list 500 other", "LPOP list"}) {
    CAPTURE(std::string(line));
    CHECK(pair.pages_for(line) == 1);
  }
  for (const char* line : {"RPUSH list new", "LPUSH list new", "ZADD zset 500.5 new",
                           "EXPIRE set 100", "PERSIST set"}) {
    CAPTURE(std::string(line));
    CHECK(pair.pages_for(line) == 0);
  }
  CHECK(pair.cold.pager.figures().values == 4);
  CHECK(pair.pages_for("DEL set") == 0);
  pair.check_equal();
}

TEST_CASE("pages of a list that another replica trims away are not read") {
  Pair pair;
  CHECK(pair.pages_for("LTRIM list 101 -102") == 2);
  (void)pair.pages_for("LINSERT list BEFORE 500 inserted");
  CHECK(pair.pages_for("LTRIM list -10 -1") == 1);
  pair.check_equal();
}

TEST_CASE("a paged value is not read only to expire") {
  Pair pair;
  ++pair.here.client.now_ms;
  for (const std::string key : {"hash", "set", "zset", "list"}) pair.here("PEXPIRE " + key + " 50");
  SUBCASE("when the deadline arrives late") {}
  SUBCASE("when a write arrives after it") {
    pair.tell();
    pair.here("SADD set in-time");
    pair.here("RPUSH list in-time");
  }
  REQUIRE(pair.cold.page_out().empty());
  const uint64_t before = pair.cold.pager.figures().read;
  pair.there.client.now_ms = pair.here.client.now_ms += 100;
  pair.tell();
  CHECK(pair.cold.pager.figures().read == before);
  for (ReplicaNode* node : {&pair.here, &pair.there}) {
    CHECK((*node)("DEL hash set zset list") == ":0\r\n");
  }
  pair.check_equal();
}

TEST_CASE("increments that a removal had not seen survive in a paged value, which is not read") {
  for (const char* removal : {"DEL hash", "FLUSHALL"}) {
    CAPTURE(std::string(removal));
    Pair pair;
    (void)pair.pages_for("HINCRBY hash seen 1");
    CHECK(pair.there("HINCRBY hash f7 5") == ":12\r\n");
    CHECK(pair.pages_for(removal) == 0);
    CHECK(pair.there("HGETALL hash") == "*2\r\n" + bulk_reply("f7") + bulk_reply("5"));
    for (const ReplicaNode::Written& each : pair.there.written) (void)pair.here.receive(each.frame);
    pair.check_equal();
  }
}

TEST_CASE("a flush reads no pages for counters with a deadline, if its node has values on disk") {
  Pair pair;
  (void)pair.pages_for("HINCRBY hash f7 1");
  (void)pair.pages_for("EXPIRE hash 100");
  ColdValues cold{pair.here.client, &pair.here.replica, pair.options};
  REQUIRE(cold.page("set"));
  CHECK(pair.pages_for("FLUSHALL") == 0);
  pair.check_equal();
}

TEST_CASE("a flush that is older than all of a paged value changes nothing") {
  Pair pair;
  ReplicaNode third{3};
  third.client.now_ms = pair.here.client.now_ms - 10;
  third("FLUSHALL");
  third.client.now_ms += 20;
  third("SADD set other");
  third("DEL set");
  pair.here.client.now_ms += 20;
  (void)pair.pages_for("SADD set later and another");
  (void)pair.there.receive(third.written.back().frame);
  REQUIRE(pair.cold.page("set"));
  REQUIRE(pair.cold.page_out().empty());
  (void)pair.there.receive(third.written.front().frame);
  CHECK(pair.there("SCARD set") == ":3\r\n");
}

TEST_CASE("a late flush ends a deadline that has passed, and spares the later part of a value") {
  Pair pair;
  (void)pair.pages_for("PEXPIRE set 100");
  ReplicaNode third{3};
  third.client.now_ms = pair.here.client.now_ms += 10;
  third("FLUSHALL");
  (void)pair.pages_for("SADD set later");
  REQUIRE(pair.cold.page_out().empty());
  pair.there.client.now_ms += 200;
  CHECK(pair.there.receive(third.written.front().frame).refused.empty());
  CHECK(pair.there("SMEMBERS set") == "*1\r\n" + bulk_reply("later"));
}

TEST_CASE("a node that has to drop a key with counters does not count anew in their place") {
  Pair pair;
  pair.there("HINCRBY hash count 5");
  REQUIRE(pair.cold.page_out().empty());
  pair.cold.pages.read_failure = "the disk is gone";
  (void)pair.pages_for("HSET hash f7 other");
  pair.cold.end_loss("hash");
  CHECK(pair.there("HINCRBY hash count 1") == ":1\r\n");
  for (const ReplicaNode::Written& each : pair.there.written) (void)pair.here.receive(each.frame);
  CHECK(pair.here("HGET hash count") == bulk_reply("6"));
}

TEST_CASE("a paged value is sent in parts of few pages, also if it is whole in between") {
  Pair pair;
  for (const char* line : {"HINCRBY hash f7 5", "HDEL hash f8", "ZINCRBY zset 500.5 m7"}) {
    (void)pair.pages_for(line);
  }
  for (const int whole_at : {-1, 0, 2}) {
    ReplicaNode third{3};
    for (const std::string key : {"hash", "set", "zset", "list"}) {
      CAPTURE(key);
      std::string place;
      int parts = 0;
      do {
        parts == whole_at ? pair.cold.warm(key) : static_cast<void>(pair.cold.page(key));
        REQUIRE(pair.cold.page_out().empty());
        const uint64_t before = pair.cold.pager.figures().read;
        pair.prepare_part(key, place);
        if (whole_at != 0) CHECK(pair.cold.pager.figures().read - before <= 32);
        pair.send_part(key, &place, third);
        ++parts;
      } while (!place.empty());
      CHECK(parts > 3);
      CHECK(third.version(key, false) == pair.here.version(key, false));
    }
    CHECK(third.describe() == pair.here.describe());
  }
}

TEST_CASE("a member whose score falls behind the parts of a paged set is in them all the same") {
  Pair pair;
  (void)pair.pages_for("ZINCRBY zset 5 m900");
  ReplicaNode third{3};
  std::string place;
  do {
    REQUIRE(pair.cold.page_out().empty());
    pair.prepare_part("zset", place);
    const bool is_first = place.empty();
    pair.send_part("zset", &place, third);
    if (is_first) (void)pair.pages_for("ZINCRBY zset -1000 m900");
  } while (!place.empty());
  CHECK(third("ZSCORE zset m900") == bulk_reply("-95"));
}

TEST_CASE("a replica that lags is sent the latest changes from their pages") {
  Pair pair;
  Replica& replica = pair.there.replica;
  for (const auto& [key, line] :
       {std::pair{"hash", "HSET hash f7 other"}, {"list", "LSET list 500 other"}}) {
    (void)pair.there.version(key);
    const SlotIndex slot = replica.keyspace().hash(key).slot();
    HistoryPlace place = replica.slot(slot).history(replica.key_hash(0, key))->end();
    pair.there.client.now_ms += 10;
    pair.there(line);
    REQUIRE(pair.cold.page_out().empty());
    const uint64_t before = pair.cold.pager.figures().read;
    const int64_t now_ms = pair.there.client.now_ms;
    const std::string name = key;
    while (pair.there.locked(
        name, [&] { return ask_for_rest(replica, 0, name, now_ms, place) == Presence::kComing; })) {
      pair.cold.bring_back_wanted();
    }
    CHECK(pair.cold.pager.figures().read - before == 1);
    FrameWriter frame;
    pair.there.locked(name, [&] { CHECK(export_rest(replica, 0, name, now_ms, &place, &frame)); });
    REQUIRE(pair.here.receive(frame.finish(), FrameOrigin::kState).refused.empty());
  }
  pair.check_equal();
}

TEST_CASE("a collection that is too large to be told whole is not read from disk for that") {
  Pair pair;
  Replica& replica = pair.there.replica;
  const int64_t now_ms = pair.there.client.now_ms;
  for (const std::string name : {"hash", "set", "zset", "list"}) {
    CAPTURE(name);
    REQUIRE(pair.cold.page_out().empty());
    replica.history_limits.whole_bytes_max = 2000;
    pair.there.locked(name, [&] {
      HistoryPlace place;
      FrameWriter frame;
      REQUIRE(ask_for_rest(replica, 0, name, now_ms, place) == Presence::kThere);
      CHECK(!export_rest(replica, 0, name, now_ms, &place, &frame));
    });
    replica.history_limits.whole_bytes_max = 1'000'000;
    CHECK(pair.there.locked(
        name, [&] { return ask_for_rest(replica, 0, name, now_ms, {}) == Presence::kComing; }));
  }
}

TEST_CASE("a value with replicated state does not grow beyond memory") {
  Pair pair;
  REQUIRE(pair.cold.page_out().empty());
  pair.there.client.limits().maxmemory_bytes = 1000;
  CHECK(pair.there("RPUSH list new").starts_with("-OOM on a ring"));
  CHECK(pair.there("LSET list 0 other") == "+OK\r\n");
  // Other replicas have taken their writes, so they are never refused.
  (void)pair.pages_for("RPUSH list new");
  CHECK(pair.there("LINDEX list -1") == bulk_reply("new"));
}

TEST_CASE("one long element does not make a value seem to be beyond that limit") {
  Pair pair;
  pair.there("ZADD skewed -1 " + std::string(1 << 20, 'x'));
  for (int i = 0; i < 5000; ++i) pair.there("ZADD skewed 1 " + std::to_string(i));
  REQUIRE(pair.cold.page("skewed"));
  pair.there.client.limits().maxmemory_bytes = 40 << 20;
  CHECK(pair.there("ZADD skewed 2 new") == ":1\r\n");
}

TEST_CASE("that limit stops no script or transaction half way") {
  Pair pair;
  REQUIRE(pair.cold.page_out().empty());
  auto& maxmemory = pair.there.client.limits().maxmemory_bytes;
  maxmemory = 1000;
  const auto run = [&](const char* script) {
    return pair.there.run({"EVAL", script, "2", "jobs", "list"});
  };
  pair.there("SADD jobs job");
  CHECK(run("return redis.call('RPUSH', KEYS[2], 'job')").starts_with("-OOM on a ring"));
  CHECK(run("return redis.call('RPUSH', KEYS[2], redis.call('SPOP', KEYS[1]))") == ":1001\r\n");

  while (pair.there("RPUSH list new").starts_with("-OOM")) maxmemory = maxmemory + 1000;
  pair.there("MULTI");
  for (int i = 0; i < 100; ++i) pair.there("RPUSH list " + std::string(100, 'v'));
  CHECK(pair.there("EXEC").find("OOM") == std::string::npos);
  CHECK(pair.there("RPUSH list new").starts_with("-OOM on a ring"));
}

TEST_CASE("a small set is read before the pages in which its members are looked up") {
  const std::string write = "EVAL \"redis.call('SET', 'a', 1) return redis.call('SINTERCARD', 2, ";
  for (const bool is_paged : {false, true}) {
    for (const std::string& line :
         {std::string("SINTERCARD 2 set few"), std::string("SINTERSTORE set set few"),
          write + "'set', 'few')\" 3 a set few", write + "'few', 'set')\" 3 a set few"}) {
      CAPTURE(line);
      Pair pair;
      pair.there("SADD few " + std::string(70, 'x') + " m1 m2 m3 m4 m5 m6 m7 m8 m9");
      REQUIRE((is_paged ? pair.cold.page("few") : pair.cold.chill("few")));
      REQUIRE(pair.cold.page_out().empty());
      CHECK(pair.there(line) == ":9\r\n");
      CHECK(pair.cold.pager.figures().read <= 12);
    }
  }
}

TEST_CASE("what is popped from a paged set leaves the other replica, too") {
  Pair pair;
  for (const char* line : {"SPOP set", "SPOP set 30"}) {
    REQUIRE(pair.cold.page_out().empty());
    pair.there(line);
  }
  CHECK(pair.cold.pager.figures().read <= 33);
  for (const ReplicaNode::Written& each : pair.there.written) {
    REQUIRE(pair.here.receive(each.frame).refused.empty());
  }
  CHECK(pair.here("SCARD set") == ":969\r\n");
  pair.check_equal();
}

TEST_CASE("a field that has expired is not drawn, if its deadline has come before it") {
  Pair pair;
  pair.here("HSET hash late value");
  pair.here("HPEXPIRE hash 5000 FIELDS 1 late");
  REQUIRE(pair.here.written.size() == 2);
  REQUIRE(pair.there.receive(pair.here.written[1].frame).refused.empty());
  (void)pair.cold.page("hash");
  REQUIRE(pair.cold.page_out().empty());
  REQUIRE(pair.there.receive(pair.here.written[0].frame).refused.empty());
  pair.there.client.now_ms += 6000;
  for (int i = 0; i < 50; ++i) {
    REQUIRE(pair.there("HRANDFIELD hash 300 WITHVALUES").find("late") == std::string::npos);
  }
}

TEST_CASE("replicas converge while their collections are paged") {
  uint64_t pages = 0;
  for (uint32_t seed = 1; seed <= 9; ++seed) {
    CAPTURE(seed);
    ReplicaStorm storm(seed, 1 + static_cast<int>(seed % 3));
    storm.keep_logs();
    storm.page_values();
    for (int i = 0; i < 600; ++i) storm.step();
    pages += storm.pages_read();
    REQUIRE(storm.finish() == "");
  }
  CHECK(pages > 200);
}

}  // namespace dyno::paged_merge_test
