// SPDX-License-Identifier: Apache-2.0
//
// Collections that are paged answer as if they were in memory, and read only the pages that they
// need: the same commands run on two engines, in one of which pages leave again and again.
#include "engine/paging/pager.h"

#include <doctest/doctest.h>

#include <cstdlib>
#include <random>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/fixed_draws.h"
#include "engine/execution/blocking.h"
#include "engine/keyspace/reclaimer.h"
#include "engine/memory/memory.h"
#include "tests/support/cold_storm.h"
#include "tests/support/paged_collections.h"
#include "tests/support/random_command.h"

namespace dyno::pager_test {
namespace {

using Words = std::vector<std::string>;

// Random commands on both engines, also while the disk reads and writes.
class Storm {
 public:
  explicit Storm(uint32_t seed)
      : random_(seed),
        paged_({.page = {.elements = size_t{1} << draw_(4), .bytes = 200}, .stay_us = 0}) {
    fix_element_seed(1);
    paged_.cold.pack_less();
    plain_.limits().zset_packed_entries = 1;  // A packed set does not tell 0 from -0.
    for (const CommandSpec* spec : comparable_commands()) {
      if (!spec->name.starts_with("PF")) specs_.push_back(spec);
    }
  }

  void step() {
    if (draw_(3) == 0) page_out();
    if (draw_(4) == 0) grow();
    if (draw_(12) == 0) {
      same({"MULTI"});
      for (uint32_t n = draw_(8); n > 0; --n) same(command());
      same({"EXEC"});
    } else {
      same(command());
    }
    if (draw_(100) == 0) plain_.now_ms = paged_.client.now_ms = plain_.now_ms + draw_(2000);
  }

  Pager::Figures finish() {
    paged_.cold.warm_all();
    REQUIRE(CommandStorm::describe(paged_.client, plain_.now_ms) ==
            CommandStorm::describe(plain_, plain_.now_ms));
    CHECK(paged_.figures().values == 0);
    CHECK(paged_.figures().memory_bytes == 0);
    return paged_.figures();
  }

 private:
  Words command() {
    for (;;) {
      const CommandSpec& spec = *specs_[draw_(static_cast<uint32_t>(specs_.size()))];
      const bool is_typed = spec.group == CommandGroup::kStream ||
                            (spec.group >= CommandGroup::kHash && spec.group <= CommandGroup::kGeo);
      if (!is_typed && draw_(4) != 0) continue;
      Words words = RandomCommand(spec, plain_.now_ms, draw_).write();
      if (std::find(words.begin(), words.end(), "BYLEX") == words.end()) return words;
    }
  }

  void grow() {
    static const char* const kNames[] = {"HSET", "RPUSH", "LPUSH", "SADD", "ZADD", "XADD"};
    const CommandSpec& spec = *plain_.executor().commands().find_name(kNames[draw_(6)]);
    same(RandomCommand(spec, plain_.now_ms, draw_).write());
  }

  void same(const Words& words) {
    std::string text;
    for (const std::string& word : words) text += word.substr(0, 80) + " ";
    CAPTURE(text);
    const std::string found = paged_.run(words);
    const std::string expected = plain_.run(words);
    // Only tables that grew differently may differ in order.
    const bool has_order = words[0].starts_with('L') || words[0].starts_with('X') ||
                           words[0].find("RANGE") != std::string::npos;
    REQUIRE((has_order ? found == expected : leaves_of(found) == leaves_of(expected)));
  }

  void page_out() {
    for (uint32_t key = 0; key < 8 * 3; ++key) {
      (void)paged_.cold.page("k" + std::to_string(key / 3) + ":" + std::to_string(key % 3));
    }
    MapPageDisk& disk = paged_.cold.pages;
    disk.write_failure = draw_(20) == 0 ? "full" : "";
    // The pager holds no lock while it reads or writes.
    disk.meanwhile = [&] {
      if (std::exchange(is_busy_, true)) return;
      for (uint32_t n = draw_(4) == 0 ? draw_(8) : 0; n > 0; --n) same(command());
      is_busy_ = false;
    };
    (void)paged_.cold.page_out(draw_(2) == 0 ? 100'000 : draw_(1000));
    disk.meanwhile = {};
  }

  std::mt19937 random_;
  RandomCommand::Draw draw_ = [this](uint32_t n) { return n == 0 ? 0 : random_() % n; };
  EngineClient plain_{engine_families_and_scripts()};
  PagedEngine paged_;
  std::vector<const CommandSpec*> specs_;
  bool is_busy_ = false;
};

}  // namespace

// DYNO_PAGER_SEEDS sets the number of seeds, for longer runs.
TEST_CASE("any command finds the pages that it needs") {
  const char* seeds = std::getenv("DYNO_PAGER_SEEDS");  // NOLINT(concurrency-mt-unsafe)
  uint64_t read = 0;
  uint64_t read_under_lock = 0;
  for (uint32_t seed = 1; seed <= (seeds == nullptr ? 20 : std::stoul(seeds)); ++seed) {
    CAPTURE(seed);
    Storm storm(seed);
    for (int i = 0; i < 2000; ++i) storm.step();
    const Pager::Figures figures = storm.finish();
    read += figures.read;
    read_under_lock += figures.read_under_lock;
  }
  CHECK(read > 10'000);
  CHECK(read_under_lock > 0);
}

TEST_CASE("counts, pushes, new scores and what concerns only the key read nothing") {
  PagedCollections both;
  for (const char* line :
       {"HLEN hash", "SCARD set", "ZCARD zset", "LLEN list", "RPUSH list a b", "LPUSH list c",
        "ZADD zset 500.5 new", "ZSCORE zset nobody", "ZCOUNT zset -inf +inf", "ZLEXCOUNT words - +",
        "EXPIRE hash 100", "PERSIST hash", "OBJECT ENCODING zset", "GET hash", "LPOP set",
        "RENAME hash other", "RENAME other hash", "WATCH list", "UNWATCH"}) {
    CAPTURE(std::string(line));
    CHECK(both.pages_for(line) == 0);
  }
  CHECK(both.paged.figures().values == 5);
  both.check_equal();
}

TEST_CASE("elements and short ranges read only their pages") {
  PagedCollections both;
  for (const char* line :
       {"HGET hash f77", "HEXISTS hash none", "HSET hash f78 other", "HSETNX hash f79 other",
        "HDEL hash f80", "HINCRBY hash n 2", "SISMEMBER set m5", "SADD set new", "SREM set m6",
        "ZSCORE zset m1500", "ZRANK zset m1501", "ZREVRANK zset m7 WITHSCORE", "ZREM zset m9",
        "ZINCRBY zset 600 m10",

        "LINDEX list 1500", "LSET list -1500 other",

        "GEOPOS zset m20"}) {
    CAPTURE(std::string(line));
    CHECK(both.pages_for(line) <= 1);
  }
  for (const char* line :
       {"HMGET hash f1 f2", "LRANGE list 1000 1010", "LTRIM list 1003 -1003", "ZRANGE zset 700 710",
        "ZREVRANGE zset 5 15 WITHSCORES", "ZRANGEBYSCORE zset (500 503", "ZCOUNT zset 100 (900",
        "ZRANGE zset 900 100 BYSCORE REV LIMIT 1000 5", "ZREMRANGEBYSCORE zset 300 303",
        "ZRANGEBYLEX words [w150 (w151", "ZREVRANGEBYLEX words (w2 - LIMIT 3 4",
        "ZLEXCOUNT words (w1234 [w2345", "ZREMRANGEBYLEX words (w160 [w1605",
        "ZRANGE words [w17 + BYLEX LIMIT 0 5", "ZRANGESTORE some zset 50 60"}) {
    CAPTURE(std::string(line));
    const uint64_t pages = both.pages_for(line);
    CAPTURE(pages);
    CHECK((pages >= 1 && pages <= 5));
  }
  CHECK(both.paged.figures().values == 5);
  CHECK(both.paged.figures().read_under_lock == 0);
  both.check_equal();
}

TEST_CASE("a stream reads only the pages of the entries that a command returns") {
  PagedCollections both;
  for (int i = 1; i <= 3000; ++i) both.same("XADD stream " + std::to_string(i) + " f v");
  REQUIRE(both.paged.cold.page("stream"));
  for (const char* line :
       {"XLEN stream", "XADD stream 5000 f v", "XGROUP CREATE stream g 1000", "XINFO GROUPS stream",
        "XREAD STREAMS stream $", "XPENDING stream g", "XSETID stream 6000"}) {
    CAPTURE(std::string(line));
    CHECK(both.pages_for(line) == 0);
  }
  for (const char* line :
       {"XRANGE stream 700 + COUNT 5", "XREVRANGE stream 900 - COUNT 5", "XRANGE stream 20 25",
        "XREAD COUNT 3 STREAMS stream 77", "XREADGROUP GROUP g c COUNT 4 STREAMS stream >",
        "XREADGROUP GROUP g c STREAMS stream 0", "XCLAIM stream g d 0 1002", "XINFO STREAM stream",
        "XAUTOCLAIM stream g e 0 -", "XDEL stream 2000", "XTRIM stream MAXLEN 778"}) {
    CAPTURE(std::string(line));
    const uint64_t pages = both.pages_for(line);
    CAPTURE(pages);
    CHECK((pages >= 1 && pages <= 3));
  }
  CHECK(both.paged.figures().values == 6);
  both.same("XRANGE stream - +");
}

TEST_CASE("intersections and differences read the pages in which the small set's members lie") {
  PagedCollections both;
  both.same("SADD few m7 m2000 other");
  for (const char* line :
       {"SINTERCARD 2 set few", "SINTERCARD 3 few set set LIMIT 1", "SINTERSTORE to set few",
        "SDIFF few set", "SDIFF few none set", "SDIFFSTORE to few set",
        "ZINTER 2 zset few WITHSCORES", "ZINTERCARD 2 few set",
        "ZINTERSTORE to 2 few zset WEIGHTS 2 3", "ZDIFF 2 few zset", "ZDIFFSTORE to 2 few set"}) {
    CAPTURE(std::string(line));
    CHECK(both.pages_for(line) <= 3);
  }
  for (const char* line : {"SINTER set none", "SDIFF none set", "SINTER set list",
                           "ZINTER 2 zset list", "ZDIFF 2 none zset"}) {
    CHECK(both.pages_for(line) == 0);
  }
  CHECK(both.paged.figures().values == 5);
  CHECK(both.pages_for("SDIFFSTORE to set few") > 300);
  both.check_equal();
}

TEST_CASE("a search for places reads the cells around its centre") {
  PagedCollections both;
  for (int i = 0; i < 2500; ++i) {
    const std::string point = std::to_string(i / 50 - 25) + " " + std::to_string(i % 50 - 25);
    both.same("GEOADD places " + point + " p" + std::to_string(i));
  }
  REQUIRE(both.paged.cold.page("places"));
  for (const char* line :
       {"GEOSEARCH places FROMLONLAT 0 0 BYRADIUS 200 km WITHDIST",
        "GEOSEARCH places FROMMEMBER p1 FROMMEMBER p777 BYBOX 300 500 km ASC COUNT 7",
        "GEORADIUS_RO places 10 -10 150 km COUNT 3 ANY", "GEORADIUSBYMEMBER_RO places p60 120 km",
        "GEORADIUS places 20 20 150 km STORE zset", "GEORADIUSBYMEMBER places p9 1 m STOREDIST to",
        "GEOSEARCH places FROMMEMBER nobody BYRADIUS 1 km", "GEORADIUS_RO places 0 0 9 km STORE to",
        "GEOSEARCHSTORE places places FROMMEMBER p1200 BYRADIUS 250 km"}) {
    CAPTURE(std::string(line));
    CHECK(both.pages_for(line) < 30);
  }
  both.same("ZRANGE places 0 -1 WITHSCORES");
  std::string line = "GEOSEARCH words BYRADIUS 0 m COUNT 1";
  for (int i = 0; i < 100; ++i) line += " FROMMEMBER w" + std::to_string(i * 29);
  CHECK(both.pages_for(line) > 64);
  both.check_equal();
}

TEST_CASE("collections that are deleted while all their pages are away leave no memory behind") {
  auto make_and_delete = [] {
    PagedCollections both;
    both.same("DEL hash set zset words list");
    both.paged.client.keyspace().reclaimer().finish();
    both.plain.keyspace().reclaimer().finish();
  };
  make_and_delete();
  const int64_t before = memory::used_bytes();
  make_and_delete();
  CHECK(memory::used_bytes() == before);
}

TEST_CASE("pops read ahead") {
  PagedCollections both;
  for (const char* line :
       {"ZPOPMIN zset", "BZPOPMAX zset 0", "BZMPOP 0 1 zset MAX COUNT 9", "LPOP list",
        "BRPOP list 0", "RPOP list 9", "BLMPOP 0 1 list RIGHT COUNT 9",
        "BLMOVE list to LEFT RIGHT 0", "BRPOPLPUSH list to 0"}) {
    CAPTURE(std::string(line));
    const uint64_t pages = both.pages_for(line);
    CAPTURE(pages);
    CHECK((pages > 8 && pages < 70));
    const uint64_t before = both.paged.figures().read;
    for (int i = 0; i < 5; ++i) both.same(line);
    CHECK(both.paged.figures().read == before);
  }
  CHECK(both.paged.figures().values == 5);
  both.check_equal();
}

TEST_CASE("a scan sees every element once, a few pages at a time") {
  PagedCollections both;
  for (const auto& [command, step] :
       {std::pair{"HSCAN hash ", size_t{2}}, {"SSCAN set ", 1}, {"ZSCAN zset ", 2}}) {
    std::multiset<std::string> seen;
    std::string cursor = "0";
    do {
      REQUIRE(both.paged.cold.page_out().empty());
      const uint64_t before = both.paged.figures().read;
      const std::string reply = both.paged(command + cursor + " COUNT 20");
      REQUIRE(both.paged.figures().read - before < 60);
      ReplyReader reader(reply);
      cursor = reader.leaves()[0];
      for (size_t i = 1; i < reader.leaves().size(); i += step) seen.insert(reader.leaves()[i]);
    } while (cursor != "0");
    CHECK(seen.size() == PagedCollections::kCount);
    CHECK(std::set(seen.begin(), seen.end()).size() == seen.size());
  }
}

TEST_CASE("a page that was only read leaves without being written") {
  PagedCollections both;
  const uint64_t written = both.paged.figures().written;
  for (int i = 0; i < 2; ++i) CHECK(both.pages_for("LRANGE list 0 999") == 125);
  CHECK(both.paged.figures().written == written);
}

TEST_CASE("a page stays for the command that has waited for it") {
  PagedCollections both(/*stay_us=*/1'000'000);
  CHECK(both.pages_for("HGET hash f7") == 1);
  CHECK(both.pages_for("HGET hash f7") == 0);
}

TEST_CASE("pages keep their size while elements are removed, and their records go") {
  PagedCollections both;
  for (const char* key : {"set", "zset", "words"}) both.same("DEL " + std::string(key));
  both.same("LTRIM list 0 0");
  for (int i = 0; i < PagedCollections::kCount; ++i) {
    if (i % 30 != 0) both.same("HDEL hash f" + std::to_string(i));
    if (i % 100 == 99) REQUIRE(both.paged.cold.page_out().empty());
  }
  CHECK(both.paged.cold.pages.records.size() <= PagedCollections::kCount / 30 / 2);
  both.check_equal();
  REQUIRE(both.paged.cold.page_out().empty());
  CHECK(both.paged.cold.pages.records.empty());
}

TEST_CASE("a list that has become small is ordinary again, however much of it was in memory") {
  for (const bool pages_leave : {false, true}) {
    CAPTURE(pages_leave);
    PagedEngine paged({.stay_us = 0});
    const std::string item(2000, 'x');
    for (int i = 0; i < 30'000; ++i) paged.run({"RPUSH", "list", item});
    REQUIRE(paged.cold.page("list"));
    if (pages_leave) REQUIRE(paged.cold.page_out().empty());
    paged.cold.pager.end_small();
    CHECK(paged.figures().values == 1);
    paged("LTRIM list 5000 5049");
    paged.cold.pager.end_small();
    CHECK(paged.figures().values == 0);
    CHECK(paged("LLEN list") == ":50\r\n");
  }
}

TEST_CASE("a transaction or a script reads what turns out to be missing") {
  PagedCollections both;
  both.same("MULTI");
  both.same("LPOP list 100");
  both.same("HGET hash f7");
  both.same("EXEC");
  CHECK(both.paged.figures().read_under_lock == 0);
  both.same("MULTI");
  both.same("LPOP list 500");
  both.same("LPOP list 500");
  both.same("EXEC");
  const uint64_t by_transaction = both.paged.figures().read_under_lock;
  CHECK(by_transaction > 0);
  CHECK(both.pages_for("EVAL \"return redis.call('HGET', KEYS[1], 'f9')\" 1 hash") == 1);
  CHECK(both.paged.figures().read_under_lock == by_transaction);
  CHECK(both.pages_for("EVAL \"redis.call('RPUSH', KEYS[1], 'x') "
                       "return redis.call('LINDEX', KEYS[1], 1000)\" 1 list") == 1);
  both.same(
      "EVAL \"local n = 0 for i = 0, 999 do "
      "n = n + redis.call('SISMEMBER', KEYS[1], 'm' .. i) end return n\" 1 set");
  both.check_equal();
}

TEST_CASE("a command whose index moves on to another page whenever it has got one still runs") {
  PagedCollections both;
  Session pusher;
  pusher.authenticated = true;
  std::vector<std::string_view> push = {"LPUSH", "list"};
  push.resize(22, "pushed");
  int pushed = 0;
  std::string reply = both.paged.client("LINDEX list 2500");
  while (both.paged.client.session().awaits_disk) {
    both.paged.cold.bring_back_wanted();
    ByteBuffer out;
    Reply length(&out);
    both.paged.client.executor().run(pusher, push, length, both.paged.client.now_ms);
    pushed += 20;
    reply = both.paged.client("LINDEX list 2500");
  }
  CHECK(reply == bulk_reply(std::to_string(2500 - pushed)));
}

TEST_CASE("who waits is served from a paged list that gets the name") {
  PagedCollections both;
  Session waiting;
  waiting.wake = [](const std::shared_ptr<Waiter>&) {};
  const std::vector<std::string_view> words = {"BLPOP", "awaited", "0"};
  ByteBuffer out;
  Reply reply(&out);
  both.paged.client.executor().run(waiting, words, reply, both.plain.now_ms);
  REQUIRE(waiting.waiter != nullptr);
  CHECK(both.paged("RENAME list awaited") == "+OK\r\n");
  CHECK(waiting.waiter->reply.view() == "*2\r\n" + bulk_reply("awaited") + bulk_reply("0"));
}

TEST_CASE("what does not fit into memory is refused, and the rest goes on") {
  PagedCollections both;
  both.paged.client.limits().maxmemory_bytes = 5000;
  for (const char* line : {"HGETALL hash", "LRANGE list 0 -1", "SPOP set 2000", "DUMP zset"}) {
    CHECK(both.paged(line).starts_with("-OOM the command needs more of this value at once"));
  }
  both.same("HSET hash new value");
  both.same("LRANGE list 10 99");
  both.same("PEXPIRE set 1");
  both.plain.now_ms = ++both.paged.client.now_ms;
  both.same("SMEMBERS set");
}

TEST_CASE("a page that cannot be read fails its command, and nothing is lost") {
  PagedCollections both;
  MapPageDisk& disk = both.paged.cold.pages;
  const std::map<uint64_t, std::string> records = disk.records;
  auto check_refused = [&] {
    for (const char* line : {"HSET hash f7 x", "LPOP list", "ZREM zset m7", "SMEMBERS set"}) {
      CHECK(both.paged(line).starts_with("-MISCONF Errors reading from disk: "));
    }
    CHECK(
        both.paged("EVAL \"redis.call('SET', 'a', 1) return redis.call('LPOP', KEYS[1])\" 2 list a")
            .starts_with("-MISCONF Errors reading from disk: "));
  };
  disk.read_failure = "the disk is gone";
  check_refused();
  disk.read_failure.clear();
  for (auto& [_, bytes] : disk.records) bytes.pop_back();
  check_refused();
  disk.records.clear();
  check_refused();
  disk.records = records;
  both.check_equal();
}

}  // namespace dyno::pager_test
