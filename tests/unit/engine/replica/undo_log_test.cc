// SPDX-License-Identifier: Apache-2.0
//
// A rollback leaves a replica equal to one that has never heard of the transaction.
#include "engine/replica/undo_log.h"

#include <doctest/doctest.h>

#include <random>
#include <sstream>

#include "engine/maintenance/expirer.h"
#include "tests/support/module_replicas.h"
#include "tests/support/quick_run.h"
#include "tests/support/replica_storm.h"

namespace dyno::undo_log_test {
namespace {

using Rollback = UndoLog::Rollback;
using Words = std::vector<std::string>;

// A leader, a follower that gets only what is committed, and a node of another datacenter.
struct Nodes {
  explicit Nodes(const Words& names) : keys(names) {
    std::set<SlotIndex> slots;
    for (const std::string& key : keys) slots.insert(leader.client.keyspace().hash(key).slot());
    for (ReplicaNode* node : {&leader, &follower, &far}) node->slots = {slots.begin(), slots.end()};
    leader.bring_back = [this] { cold.bring_back_wanted(); };
  }

  void pass(int64_t ms) {
    for (ReplicaNode* node : {&leader, &follower, &far}) node->client.now_ms += ms;
  }
  // What one of two nodes cannot merge, both pull, so that they stay equal.
  static void send(ReplicaNode& from, ReplicaNode& first, ReplicaNode& second) {
    for (const auto& each : std::exchange(from.written, {})) {
      auto lacking = first.receive(each.frame).to_pull;
      std::ranges::copy(second.receive(each.frame).to_pull, std::back_inserter(lacking));
      for (const auto& [db, name] : lacking) {
        first.pull_key(from, db, name);
        second.pull_key(from, db, name);
      }
    }
  }
  std::string commit(std::string_view line) {
    std::string reply = leader(line);
    send(leader, follower, far);
    return reply;
  }
  template <class Command>
  std::string intent(const Command& run) {
    if (undo == nullptr) undo = std::make_shared<UndoLog>(leader.replica);
    undo->listen(true);
    std::string reply = run();
    undo->listen(false);
    leader.written.clear();
    return reply;
  }
  std::string intent_line(std::string_view line) {
    return intent([&] { return leader(line); });
  }
  Rollback roll_back() {
    for (turns = 1;; ++turns) {
      const Rollback rollback = undo->roll_back({&kAllTokens, 1}, {}, leader.client.now_ms);
      cold.bring_back_wanted();
      if (rollback == Rollback::kGoesOn) continue;
      undo = nullptr;
      return rollback;
    }
  }
  std::string difference() {
    cold.warm_all();
    // The transaction has removed what had expired, and the follower has yet to.
    for (ReplicaNode* node : {&leader, &follower}) {
      Expirer expirer(node->client.executor());
      while (expirer.run(0, kSlotCount, node->client.now_ms, 1'000'000)) {
      }
    }
    send(leader, follower, far);
    send(follower, leader, far);
    std::string text = ReplicaStorm::difference(leader.describe(), follower.describe());
    for (const std::string& key : keys) {
      if (leader.version(key, false) == follower.version(key, false)) continue;
      text += "\nversion of " + key;
      for (const std::string& fact : facts_of(leader, key)) text += "\nleader: " + fact;
      for (const std::string& fact : facts_of(follower, key)) text += "\nfollower: " + fact;
    }
    if (leader.digest() != follower.digest()) text += "\ndigests";
    if (leader.damaged_slot() >= 0) text += "\na wrong digest";
    return text;
  }
  // In a fixed order.
  static std::multiset<std::string> facts_of(ReplicaNode& node, const std::string& key) {
    FrameWriter frame;
    node.read_key(0, key, &frame);
    std::multiset<std::string> facts;
    std::vector<Delta> deltas;
    if (frame.empty() || !read_frame(frame.finish(), &deltas).empty()) return facts;
    for (const Delta& delta : deltas) {
      for (Fact fact : delta.facts) {
        // A list's tombstones share one stamp, and a stream's entry tells what the node has seen.
        if (fact.kind == FactKind::kItemGone) fact.stamp = fact.item.stamp;
        fact.prev = 0;
        facts.insert(describe(Delta{0, fact.stamp, key, {fact}}));
      }
    }
    return facts;
  }

  const Words keys;
  ReplicaNode leader{1, 1, commands_with_modules()};
  ReplicaNode follower{2, 1, commands_with_modules()};
  ReplicaNode far{3, 1, commands_with_modules()};
  ColdValues cold{leader.client, &leader.replica};
  std::shared_ptr<UndoLog> undo;
  int turns = 0;
};

struct TwoKeys : Nodes {
  TwoKeys() : Nodes({"k", "other"}) { leader.is_sole = true; }
};

Words storm_keys() {
  Words keys;
  for (int i = 0; i < 8 * 3; ++i)
    keys.push_back("k" + std::to_string(i / 3) + ":" + std::to_string(i % 3));
  return keys;
}

struct Storm : Nodes {
  explicit Storm(uint32_t seed) : Nodes(storm_keys()), random(seed) {
    fix_element_seed(1);
    fix_draws(seed);
    leader.is_sole = !has_far;
    if (pages) cold.pack_less();
  }

  uint32_t draw(uint32_t n) { return n == 0 ? 0 : static_cast<uint32_t>(random() % n); }
  std::string run(ReplicaNode& node, std::string_view who) {
    const auto& specs = ReplicaStorm::specs();
    const CommandSpec* spec = nullptr;
    while (spec == nullptr || (spec->name.starts_with("FLUSH") && draw(4) != 0)) {
      spec = specs[draw(static_cast<uint32_t>(specs.size()))];
    }
    const Words words =
        RandomCommand(*spec, node.client.now_ms, [this](uint32_t n) { return draw(n); }).write();
    story += std::string(who) + ":";
    for (const std::string& word : words) story += " " + word.substr(0, 20);
    story += "\n";
    std::string reply = node.run(words);
    pass(1);
    return reply;
  }
  void disturb() {
    const std::string& key = keys[draw(static_cast<uint32_t>(keys.size()))];
    if (pages && (draw(3) == 0 ? cold.chill(key) : cold.page(key))) (void)cold.page_out();
    if (has_far && draw(3) == 0) {
      (void)run(far, "far");
      send(far, leader, follower);
    }
    if (is_slow && draw(10) == 0) pass(draw(4000));
  }
  // False if the log has given up.
  bool abort_one() {
    for (uint32_t left = draw(60); left > 0; --left) {
      (void)run(leader, "committed");
      send(leader, follower, far);
      disturb();
    }
    story.clear();
    for (uint32_t left = 1 + draw(40); left > 0; --left) {
      (void)intent([this] { return run(leader, "aborted"); });
      disturb();
    }
    return roll_back() == Rollback::kDone;
  }

  std::mt19937 random;
  const bool has_far = draw(2) == 0;
  const bool pages = draw(3) == 0;
  const bool is_slow = draw(2) == 0;
  std::string story;
};

TEST_CASE("random transactions leave no trace, beside other datacenters, deadlines and pages") {
  int rollbacks = 0;
  for (uint32_t seed = 1; seed <= seeds_of(120); ++seed) {
    Storm storm(seed);
    for (int round = 0; round < 12; ++round, ++rollbacks) {
      if (!storm.abort_one()) {
        // For values on disk, or for what the other datacenter has done meanwhile.
        REQUIRE_MESSAGE((storm.pages || storm.has_far), "seed ", seed, "\n", storm.story);
        break;
      }
      const std::string difference = storm.difference();
      CHECK_MESSAGE(difference.empty(), "seed ", seed, difference, "\n", storm.story);
      if (!difference.empty()) break;
    }
  }
  CHECK(rollbacks > 250);
}

TEST_CASE("each type gets its facts back, with their timestamps") {
  const std::string text(2000, 'x');
  const std::vector<std::pair<Words, Words>> cases = {
      {{}, {"SET k v EX 100", "HSET other f v"}},
      {{"SET k 100 EX 100"}, {"INCR k", "PERSIST k", "DEL k", "RPUSH k a"}},
      {{"SET k " + text},
       {"SETRANGE k 5 abc", "SETBIT k 47 1", "APPEND k tail", "BITFIELD k SET u8 40 7"}},
      {{"SET k " + text}, {"SETRANGE k 5 abc", "SET k " + std::string(2000, 'y'), "APPEND k z"}},
      {{"PFADD k a b"}, {"PFADD k c d e"}},
      {{"HSET k a 1 b 2 c 3", "HDEL k c", "HEXPIRE k 100 FIELDS 1 a"},
       {"HSET k a 5 c 6 d 7", "HINCRBY k b 1", "HEXPIRE k 50 FIELDS 1 b", "HDEL k a b c d",
        "SADD k m"}},
      {{"SADD k a b c", "SREM k c"}, {"SADD k a c d", "SPOP k 2", "EXPIRE k 100"}},
      {{"SADD k a b c", "SEXPIRE k 100 MEMBERS 2 a c"},
       {"SADD k a d", "SEXPIRE k 50 MEMBERS 2 b d", "SPERSIST k MEMBERS 1 a", "SREM k c"}},
      {{"SET k v", "BLESS SET k NO-EVICT"}, {"SET k w", "BLESS CLEAR k NO-EVICT", "DEL k"}},
      {{"SADD k a"}, {"BLESS SET k NO-EVICT", "EXPIRE k 100", "RENAME k other"}},
      {{"ZADD k 1 a 2 b 3 c"}, {"ZINCRBY k 5 a", "ZADD k 2 b 9 d", "ZREMRANGEBYRANK k 0 1"}},
      {{"RPUSH k a b c d", "LPOP k"},
       {"LSET k 0 x", "LINSERT k BEFORE c y", "RPOP k 2", "LREM k 0 x", "LPUSH k z"}},
      {{"HSET k f v", "SET other v"}, {"RENAME k other", "COPY other k"}},
      {{"XADD k 1-1 f v", "XADD k 2-1 f v", "XGROUP CREATE k g 0",
        "XREADGROUP GROUP g c COUNT 1 STREAMS k >"},
       {"XADD k MAXLEN 2 3-1 f v", "XREADGROUP GROUP g d STREAMS k >", "XACK k g 1-1", "XDEL k 2-1",
        "XGROUP DESTROY k g"}},
      {{"TS.ADD k 1 1", "TS.CREATE other", "TS.CREATERULE k other AGGREGATION sum 2",
        "TS.ADD k 2 2"},
       {"TS.ADD k 9 9", "TS.ADD k 1 5 ON_DUPLICATE sum", "TS.DEL k 2 3", "TS.ALTER k LABELS a b"}},
      {{"JSON.SET k $ '{\"a\":[1,2]}'"}, {"JSON.ARRAPPEND k $.a 3", "JSON.DEL k $.a[0]"}},
      {{"BF.RESERVE k 0.01 2", "BF.ADD k a"}, {"BF.MADD k b c d e f g h", "BF.ADD k a"}},
      {{"CF.RESERVE k 4", "CF.ADD k a"}, {"CF.INSERT k ITEMS b c d e f g h", "CF.DEL k a"}},
      {{"CMS.INITBYDIM k 9 2", "CMS.INCRBY k a 1", "EXPIRE k 100"},
       {"CMS.INCRBY k a 1 b 2", "CMS.MERGE k 2 k k", "CMS.INCRBY k a 1"}},
      {{"TOPK.RESERVE k 2", "TOPK.ADD k a"}, {"TOPK.ADD k b b c c c", "TOPK.ADD k a"}},
      {{"TDIGEST.CREATE k COMPRESSION 1", "TDIGEST.ADD k 1 2 3 4 5 6 7 8 9", "EXPIRE k 100"},
       {"TDIGEST.ADD k 1 2 3 4 5 6 7 8 9", "TDIGEST.MERGE k 1 k", "TDIGEST.RESET k"}},
      {{"VADD k VALUES 2 1 2 a", "VADD k VALUES 2 3 1 b SETATTR x", "EXPIRE k 100"},
       {"VADD k VALUES 2 5 5 a", "VSETATTR k b y", "VADD k VALUES 2 0 1 c", "VREM k a"}},
      {{"VADD k VALUES 2 1 2 a"}, {"VREM k a", "VADD k VALUES 3 1 2 3 a BIN"}},
      {{"FT.SUGADD k a 1 PAYLOAD p", "FT.SUGADD k b 2", "EXPIRE k 100"},
       {"FT.SUGADD k a 2 INCR", "FT.SUGDEL k b", "FT.SUGDEL k a", "FT.SUGADD k c 1"}},
      {{"ARINSERT k a b c", "ARDEL k 1", "EXPIRE k 100"},
       {"ARMSET k 0 x 1 y 0 z", "ARRING k 2 d", "ARDELRANGE k 0 9", "ARSET k 7 e", "ARSEEK k 3"}},
      {{"BITCONVERT k", "SETBIT k 5000 1", "SET other text"},
       {"SETBIT k 5000 0", "BITFIELD k SET i64 8170 -1", "BITCONVERT other", "BITOP NOT k other"}},
      {{"SET k v", "HSET other f v", "FLUSHALL", "RPUSH k a", "SADD other m"},
       {"RPUSH k b", "FLUSHALL", "SET k v", "FLUSHDB", "SET other w"}},
  };
  for (const auto& [committed, aborted] : cases) {
    for (const bool is_sole : {true, false}) {
      const std::string& first = aborted.front();
      INFO(first, is_sole);
      TwoKeys f;
      f.leader.is_sole = is_sole;
      for (const std::string& line : committed) REQUIRE(!f.commit(line).starts_with('-'));
      const auto before = std::pair(f.facts_of(f.leader, "k"), f.facts_of(f.leader, "other"));
      const Stamp flushed = f.leader.replica.flushed(0, "k");
      f.pass(1);
      for (const std::string& line : aborted) REQUIRE(!f.intent_line(line).starts_with('-'));
      REQUIRE(f.roll_back() == Rollback::kDone);
      CHECK(before == std::pair(f.facts_of(f.leader, "k"), f.facts_of(f.leader, "other")));
      CHECK((f.leader.replica.flushed(0, "k") == flushed && f.leader.replica.undo_logs().empty()));
      CHECK(f.difference() == "");
      // It goes on from there as the follower does.
      for (const std::string& line : aborted) (void)f.commit(line);
      CHECK(f.difference() == "");
    }
  }
}

TEST_CASE("a rollback costs what the transaction has changed, not the size of its keys") {
  const std::string filler(1000, 'x');
  const std::vector<std::pair<std::string, Words>> cases = {
      {"HSET k # " + filler, {"HSET k 5 v new v", "HDEL k 6", "EXPIRE k 100"}},
      {"SADD k #" + filler, {"SADD k new", "SPOP k"}},
      {"ZADD k # #" + filler, {"ZADD k 5 new", "ZPOPMIN k"}},
      {"RPUSH k #" + filler, {"LPUSH k new", "RPOP k", "LSET k 900 v", "LREM k 1 700" + filler}},
      {"XADD k #-1 f " + filler, {"XADD k MAXLEN 1999 * f v", "XDEL k 900-1"}},
      {"VADD k VALUES 2 1 # # EF 1 SETATTR " + filler, {"VADD k VALUES 2 0 1 new", "VREM k 6"}},
      {"APPEND k " + filler, {"SETBIT k 900 1", "SETRANGE k 5000 new"}},
      {"ARINSERT k " + filler, {"ARSET k 2000 new", "ARDEL k 6"}},
      {"BF.INSERT k CAPACITY 2000000 ITEMS #", {"BF.ADD k new"}},
      {"CF.INSERT k CAPACITY 2000000 ITEMS #", {"CF.ADD k new", "CF.DEL k 7"}},
  };
  for (const auto& [fill, aborted] : cases) {
    const std::string& first = aborted.front();
    INFO(first);
    TwoKeys f;
    for (int i = 1; i <= 2000; ++i) {
      std::string line;
      for (const char c : fill) line += c == '#' ? std::to_string(i) : std::string(1, c);
      (void)f.commit(line);
    }
    for (const std::string& line : aborted) REQUIRE(!f.intent_line(line).starts_with('-'));
    const int64_t merges = f.leader.replica.counts().applied_facts;
    CHECK(f.roll_back() == Rollback::kDone);
    // The 2 MB of the key would take several of each.
    CHECK((f.turns == 1 && f.leader.replica.counts().applied_facts - merges <= 1));
    CHECK(f.difference() == "");
  }
}

TEST_CASE_FIXTURE(TwoKeys, "items that had to make room for an insertion are put back") {
  (void)commit("RPUSH k a b c d e f");
  for (int i = 0; i < 200; ++i) {
    (void)intent_line("LINSERT k AFTER " + (i == 0 ? "d" : std::to_string(i - 1)) + " " +
                      std::to_string(i));
    (void)intent_line("LINSERT k BEFORE " + std::to_string(i) + " x");
  }
  CHECK(roll_back() == Rollback::kDone);
  CHECK(difference() == "");
}

TEST_CASE_FIXTURE(TwoKeys, "a key that the transaction's own deadline has removed comes back") {
  (void)commit("HSET k a 1 b 2");
  (void)intent_line("PEXPIRE k 10");
  pass(100);
  SUBCASE("on a read") {
    CHECK(leader("EXISTS k") == ":0\r\n");
  }
  SUBCASE("in a merge") {
    (void)far("HSET k c 3");
    send(far, leader, follower);
  }
  CHECK(roll_back() == Rollback::kDone);
  CHECK((leader("HGET k a") == "$1\r\n1\r\n" && difference().empty()));
}

TEST_CASE_FIXTURE(TwoKeys, "an eviction outlasts the rollback") {
  (void)commit("HSET k a 1");
  (void)intent_line("HSET k a 2");
  leader.evict("k");
  send(leader, follower, far);
  CHECK(roll_back() == Rollback::kDone);
  CHECK((leader("EXISTS k") == ":0\r\n" && difference().empty()));
}

TEST_CASE_FIXTURE(TwoKeys,
                  "a value on disk is read before it is replaced, and none leaves memory") {
  (void)commit("SET k old");
  REQUIRE(cold.chill("k"));
  (void)intent_line("MSET k new other new");
  CHECK((!cold.chill("k") && !cold.chill("other")));
  SUBCASE("until the rollback") {
    CHECK(roll_back() == Rollback::kDone);
    CHECK(leader("GET k") == "$3\r\nold\r\n");
  }
  SUBCASE("until the commit") {
    undo->release({&kAllTokens, 1});
  }
  CHECK(cold.chill("k"));
}

TEST_CASE_FIXTURE(TwoKeys, "it says so if it lacks an image") {
  cold.pack_less();
  (void)commit("HSET k a 1 b 2 c 3 d 4 e 5");
  REQUIRE((cold.page("k") && cold.page_out().empty()));
  SUBCASE("of a paged value") {
    (void)intent_line("DEL k");
  }
  SUBCASE("in a flush") {
    (void)intent_line("FLUSHALL");
  }
  CHECK(roll_back() == Rollback::kGivenUp);
}

TEST_CASE_FIXTURE(TwoKeys, "it gives up if the disk has not got a committed patch") {
  (void)commit("SET k " + std::string(2000, 'x'));
  (void)intent_line("APPEND k aborted");
  pass(1);
  (void)follower("APPEND k committed");
  CHECK(!leader.receive(follower.written.back().frame).to_pull.empty());
  CHECK(roll_back() == Rollback::kGivenUp);
}

TEST_CASE_FIXTURE(TwoKeys, "one group's part of a flush is rolled back, and another's stays") {
  (void)commit("MSET k 1 other 2");
  const Token token = leader.client.keyspace().hash("k").token;
  const Token other = leader.client.keyspace().hash("other").token;
  const TokenRange own{token, token};
  const TokenRange apart{other, other};
  (void)intent_line("FLUSHALL");
  CHECK(undo->roll_back({&own, 1}, {&apart, 1}, leader.client.now_ms) == Rollback::kDone);
  CHECK(leader("MGET k other") == "*2\r\n$1\r\n1\r\n$-1\r\n");
  CHECK((leader.replica.flushed(0, "k") == 0 && leader.replica.flushed(0, "other") != 0));
}

}  // namespace
}  // namespace dyno::undo_log_test
