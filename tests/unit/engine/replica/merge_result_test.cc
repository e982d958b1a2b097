// SPDX-License-Identifier: Apache-2.0
//
// What users see of a merge: of LINSERT, of deadlines, and of sums of fractions.
#include <doctest/doctest.h>

#include <string>
#include <utility>

#include "tests/support/replica_trio.h"

namespace dyno::merge_result_test {
namespace {

// The elements of the list k, one after the other.
std::string letters(ReplicaNode& node) {
  std::string all = node("LRANGE k 0 -1");
  std::erase_if(all, [](char each) { return each < 'A'; });
  return all;
}

TEST_CASE("LINSERT changes no other element, whatever another rack does meanwhile") {
  const std::pair<const char*, const char*> cases[] = {{"LINSERT k AFTER e Y", "abcXdeYf"},
                                                       {"LPOP k 2", "cXdef"},
                                                       {"LPOP k 4", "Xef"},
                                                       {"LSET k 0 N", "NbcXdef"},
                                                       {"LPUSH k H", "HabcXdef"},
                                                       {"LREM k 1 c", "abXdef"},
                                                       {"LTRIM k 5 5", "Xf"},
                                                       {"DEL k", ""}};
  for (const char* push : {"RPUSH k a b c d e f", "LPUSH k f e d c b a"}) {
    for (const auto& each : cases) {
      CAPTURE(each.first);
      Trio trio;
      trio.a(push);
      trio.share(trio.a);
      trio.advance(1);
      trio.b(each.first);
      trio.advance(1);
      trio.a("LINSERT k AFTER c X");
      trio.share(trio.a);
      trio.share(trio.b);
      trio.check_equal();
      CHECK(letters(trio.a) == each.second);
    }
  }
}

TEST_CASE("a change of a list that another rack has replaced does not remove the new value") {
  for (const char* change : {"LINSERT k AFTER a x", "LSET k 0 x"}) {
    Trio trio;
    trio.a("RPUSH k a b");
    trio.share(trio.a);
    trio.advance(1);
    trio.b("SET k text");
    trio.advance(1);
    trio.a(change);
    trio.share(trio.a);
    trio.share(trio.b);
    trio.check_equal();
    CHECK(trio.a("GET k") == "$4\r\ntext\r\n");
  }
}

TEST_CASE("insertions that halve one gap until none is left keep their order") {
  Trio trio;
  trio.a("RPUSH k a z");
  std::string expected = "az";
  trio.share(trio.a);
  for (size_t i = 0; i < 120; ++i) {
    ReplicaNode& node = i % 3 == 0 ? trio.a : trio.b;
    const size_t at = expected.size() / 2;
    const char letter = static_cast<char>('b' + i % 20);
    // Only the pivot has this name.
    node("LSET k " + std::to_string(at) + " P");
    node(std::string("LINSERT k BEFORE P ") + letter);
    node("LSET k " + std::to_string(at + 1) + " " + expected[at]);
    expected.insert(at, 1, letter);
    trio.share(node);
    trio.check_equal();
    REQUIRE(letters(trio.c) == expected);
  }
}

TEST_CASE("with one writer, sums of fractions are those of a node without replicas") {
  const std::vector<std::vector<const char*>> series = {
      {"1e20", "-1e20", "1", "1"},
      {"1000.5", "-1000.5", "0.1", "-0.1"},
      {"0.1", "0.1", "0.1", "0.1", "0.1", "0.1", "0.1", "-0.7", "19.99", "1e15", "0.3"}};
  for (const auto& amounts : series) {
    Trio trio;
    for (const std::string amount : amounts) {
      CAPTURE(amount);
      if (amount == amounts[0] && trio.a("EXISTS s") == ":0\r\n") {
        for (const auto& set :
             {"SET s " + amount, "HSET h f " + amount, "ZADD z " + amount + " m"}) {
          trio.a(set);
        }
        continue;
      }
      const std::string replies = trio.a("INCRBYFLOAT s " + amount) +
                                  trio.a("HINCRBYFLOAT h f " + amount) +
                                  trio.a("ZINCRBY z " + amount + " m");
      trio.share(trio.a);
      CHECK(trio.b("GET s") + trio.b("HGET h f") + trio.b("ZSCORE z m") == replies);
    }
    trio.check_equal();
  }
}

// For a command that began 100 ms ago, while the node's clock has gone on.
struct LateCommands final : EffectRecorder {
  explicit LateCommands(ReplicaNode& node) : node_(node) {
    node.replica.clock().advance_to(first_stamp_of(node.client.now_ms + 100));
    node.client.executor().set_recorder(this);
  }
  ~LateCommands() override { node_.client.executor().set_recorder(&node_.origin); }
  void record(const Effect& effect) override { node_.origin.record(effect); }
  void will_overwrite(int db, std::string_view key) override {
    node_.origin.will_overwrite(db, key);
  }
  int64_t now_ms(int64_t unix_ms) override { return unix_ms; }
  void begin_command(int64_t now_ms) override { node_.origin.begin_command(now_ms); }
  void commit() override { node_.origin.commit(); }

  ReplicaNode& node_;
};

TEST_CASE("a write whose stamp is later than the key's deadline ends with the key") {
  using Lines = std::vector<const char*>;
  const std::pair<Lines, Lines> cases[] = {
      {{"INCRBY k 100", "PEXPIRE k 50"}, {"INCR k"}},
      {{"SET k 0 PX 50"}, {"INCR k", "APPEND k 0"}},
      {{"RPUSH k a", "PEXPIRE k 50"}, {"RPUSH k b c", "RPUSH k d"}},
      {{"HINCRBY k f 1", "HPEXPIRE k 50 FIELDS 1 f"}, {"HINCRBY k f 1"}},
      {{}, {"HINCRBY k f 1", "HPEXPIRE k 50 FIELDS 1 f"}},
      {{}, {"SADD k a", "PEXPIRE k 50"}},
      {{}, {"SET k v PX 50"}}};
  for (const auto& each : cases) {
    const std::string last = each.second.back();
    CAPTURE(last);
    Trio trio;
    for (const char* line : each.first) trio.a(line);
    trio.share(trio.a);
    {
      const LateCommands late(trio.a);
      for (const char* line : each.second) trio.a(line);
    }
    trio.advance(200);
    trio.share(trio.a);
    for (ReplicaNode* node : {&trio.a, &trio.b}) {
      CHECK((*node)(last[0] == 'H' ? "HEXISTS k f" : "EXISTS k") == ":0\r\n");
      CHECK(node->damaged_slot() == -1);
    }
  }
}

TEST_CASE("a deadline that was moved behind a write does not beat what another rack has set") {
  Trio trio;
  trio.a("SADD k a");
  trio.a("PEXPIRE k 50");
  trio.share(trio.a);
  trio.advance(1);
  trio.b("PERSIST k");
  {
    const LateCommands late(trio.a);
    trio.a("SADD k b");
  }
  trio.share(trio.b);
  trio.share(trio.a);
  trio.advance(200);
  CHECK(trio.b("SCARD k") == ":2\r\n");
}

TEST_CASE("SET KEEPTTL keeps the deadline that another rack sets meanwhile") {
  Trio trio;
  trio.a("SET k v EX 100");
  trio.share(trio.a);
  trio.advance(1);
  trio.b("PERSIST k");
  trio.advance(1);
  trio.a("SET k w KEEPTTL");
  trio.share(trio.a);
  trio.share(trio.b);
  trio.check_equal();
  CHECK(trio.a("TTL k") + trio.a("GET k") == ":-1\r\n$1\r\nw\r\n");
}

TEST_CASE("a long name is not repeated for each element, nor a removed counter for each removal") {
  Trio trio;
  trio.a("SADD " + std::string(size_t{1} << 20, 'k') + " a b c d e f");
  CHECK(Trio::take(trio.a).size() == 1);
  for (int i = 0; i < 200; ++i) {
    trio.a("HINCRBY k " + std::to_string(i) + " 1");
    trio.a("DEL k");
  }
  CHECK(trio.a.written.back().frame.size() < 200);
  trio.share(trio.a);
  CHECK(trio.b("EXISTS k") == ":0\r\n");
}

TEST_CASE("fractions that one rack adds and another takes leave nothing, however often") {
  Trio trio;
  for (int i = 0; i < 2000; ++i) {
    for (const char* line : {"INCRBYFLOAT k 0.3", "INCRBYFLOAT k 0.4"}) trio.a(line);
    const std::string score = trio.a("ZINCRBY z 0.01 m");
    REQUIRE(trio.a("ZSCORE z m") == score);
    trio.share(trio.a);
    trio.b("ZINCRBY z -0.01 m");
    REQUIRE(trio.b("INCRBYFLOAT k -0.7") == bulk_reply("0"));
    trio.share(trio.b);
  }
  trio.check_equal();
  CHECK(trio.c("INCR k") == ":1\r\n");
}

TEST_CASE("a score of -0 is 0 in every encoding") {
  Trio trio;
  trio.a("ZADD k -1 " + std::string(70, 'm') + " -0 a");
  trio.a("ZINCRBY k -0 b");
  trio.a("ZUNIONSTORE u 1 k WEIGHTS 0");
  trio.share(trio.a);
  for (ReplicaNode* node : {&trio.a, &trio.b}) {
    CHECK(((*node)("ZMSCORE k a b") + (*node)("ZRANGE u 0 -1 WITHSCORES")).find("-0") ==
          std::string::npos);
  }
}

}  // namespace
}  // namespace dyno::merge_result_test
