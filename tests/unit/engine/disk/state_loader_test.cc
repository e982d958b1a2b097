// SPDX-License-Identifier: Apache-2.0
//
// Values that come back from the frames of their keys' state: the same random commands run on two
// nodes that keep stamps. Before every third command, one of them moves all values that may go into
// such frames. Replies must be equal, and digests correct.
#include "engine/disk/state_loader.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <mutex>
#include <random>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "engine/commands/cold_gate.h"
#include "engine/execution/live_key.h"
#include "engine/replica/delta/delta_fold.h"
#include "engine/replica/key_export.h"
#include "engine/replica/merge.h"
#include "engine/replica/origin.h"
#include "engine/script/script_library.h"
#include "tests/support/cold_storm.h"
#include "tests/support/command_storm.h"
#include "tests/support/engine_client.h"
#include "tests/support/engine_families.h"
#include "tests/support/quick_run.h"
#include "tests/support/random_command.h"
#include "tests/support/replica_node.h"

namespace dyno::state_loader_test {
namespace {

constexpr uint64_t kSecret = 0x5ec2e7;

// A node that is alone and keeps every write in a map for a disk, folded.
class KeptNode final : public ColdKeys, public FrameLog {
 public:
  KeptNode() : client(engine_families_and_scripts()) {
    client.keyspace().set_cold_keys(this);
    client.executor().set_cold_gate(&gate_);
    client.executor().set_recorder(&origin_);
    replica.set_log(this);
    script_library().set_all_keys_here();
    client.now_ms = 1'800'000'000'000;
  }
  ~KeptNode() override {
    client.executor().set_recorder(nullptr);
    client.keyspace().lock_all();
    client.keyspace().flush(-1, false);
    client.keyspace().unlock_all();
    client.keyspace().set_cold_keys(nullptr);
  }

  void append(std::span<const std::string_view> frames) override {
    for (std::string_view frame : frames) {
      std::vector<Delta> deltas;
      REQUIRE(read_frame(frame, &deltas).empty());
      for (const Delta& delta : deltas) append(delta);
    }
  }

  void replace_key(SlotIndex, int db, std::string_view name, std::string_view frame) override {
    disk[{db, std::string(name)}] = frame;
  }
  void forget(SlotIndex, int db, std::string_view name, Stamp horizon) override {
    add(db, name, horizon_mark(horizon));
  }
  // Only a node of a ring is asked for these.
  void replace_slot(SlotIndex, std::string_view) override { REQUIRE(false); }
  Stamp keep_known(Stamp, Stamp) override { return 0; }

  // Takes out every value that may go.
  void chill_all() {
    for_each_warm(client, [&](SlotIndex, Key& key) {
      size_t unused = 0;
      if (!may_go(replica, key, &unused)) return;
      keep_version(replica, key.db(), key.name());
      client.keyspace().chill(key.slot(), key.word());
      ++chilled;
    });
  }
  std::string run(const std::vector<std::string>& words) {
    for (;;) {
      std::string reply = client.run(words);
      if (!client.session().awaits_disk) return reply;
      bring_back();
    }
  }
  std::string operator()(std::string_view line) {
    std::vector<std::string> words;
    REQUIRE(split_words(line, &words));
    return run(words);
  }
  // False when a key has no value in the frame that is kept of it.
  bool bring_back() {
    bool is_whole = true;
    auto wanted = std::exchange(wanted_, {});
    REQUIRE(!wanted.empty());
    for (const auto& [slot, db, name] : wanted) {
      std::lock_guard lock(client.keyspace().slot(slot).lock);
      LiveKey live(client.executor(), db, name, INT64_MIN);
      if (!live.key().exists() || !live.key().is_cold()) continue;
      LooseValue value = loader.load(db, name, disk[{db, name}]);
      bool restored = loader.give(live.key(), value);
      if (expects_all) REQUIRE(restored);
      is_whole &= restored;
      ++restored_count;
    }
    return is_whole;
  }
  void forget_tombstones() {
    Stamp horizon = first_stamp_of(client.now_ms - 1000);
    for (uint32_t slot = 0; slot < kSlotCount; ++slot) {
      replica.collect(static_cast<SlotIndex>(slot), horizon, client.now_ms);
    }
  }
  void check_digests() {
    for (uint32_t i = 0; i < kSlotCount; ++i) {
      auto slot = static_cast<SlotIndex>(i);
      REQUIRE(replica.digest(slot) == replica.recomputed_digest(slot));
    }
  }

  bool want(SlotIndex slot, int db, std::string_view name, uint64_t*) override {
    return wanted_.emplace(slot, db, std::string(name)).second;
  }
  std::string take_failure(SlotIndex, int, std::string_view) override { return {}; }
  std::string read_now(SlotIndex, int db, std::string_view name) override {
    ++read_at_once;
    LiveKey live(client.executor(), db, name, INT64_MIN);
    LooseValue value = loader.load_at_once(db, name, disk[{db, std::string(name)}]);
    return loader.give(live.key(), value) ? "" : "damaged";
  }
  void forget(SlotIndex, int, std::string_view) override {}
  void forget_all() override {}

  EngineClient client;
  Replica replica{client.executor(), 1, 1, kSecret};
  StateLoader loader{replica};
  std::map<std::pair<int, std::string>, std::string> disk;
  int chilled = 0;
  int restored_count = 0;
  int read_at_once = 0;
  bool expects_all = true;

 private:
  void append(const Delta& delta) {
    if (is_flush(delta)) {
      flushed_[delta.db] = delta.facts[0].stamp;
      return;
    }
    FrameWriter writer;
    for (const Fact& fact : delta.facts) writer.add(delta.db, delta.key, fact);
    add(delta.db, delta.key, writer.finish());
  }
  void add(int db, std::string_view name, std::string_view entry) {
    std::string& kept = disk[{db, std::string(name)}];
    const std::string_view entries[] = {kept, entry};
    std::string folded;
    REQUIRE(fold(entries, {.flushed = flushed_[db], .is_first = true}, &folded).empty());
    kept = folded;
  }

  Origin origin_{replica};
  std::map<int, Stamp> flushed_;
  std::set<std::tuple<SlotIndex, int, std::string>> wanted_;
  ColdGate gate_{client.keyspace(), *this};
};

// A script that cannot begin anew, and then runs both commands without having named their keys.
std::vector<std::string> as_script(const std::vector<std::string>& first,
                                   const std::vector<std::string>& second) {
  std::vector<std::string> words = {
      "EVAL",
      "redis.call('INCR', 'runs') local n = ARGV[1] + 1 "
      "return {redis.pcall(unpack(ARGV, 2, n)), redis.pcall(unpack(ARGV, n + 1))}",
      "0", std::to_string(first.size())};
  words.insert(words.end(), first.begin(), first.end());
  words.insert(words.end(), second.begin(), second.end());
  return words;
}

void run_seed(uint32_t seed, int steps, bool in_scripts) {
  std::mt19937 random(seed);
  RandomCommand::Draw draw = [&](uint32_t n) { return n == 0 ? 0 : random() % n; };
  KeptNode plain;
  KeptNode cold;
  const std::vector<const CommandSpec*> specs = comparable_commands();
  std::vector<std::string> earlier = {"EXISTS", "runs"};
  for (int i = 0; i < steps; ++i) {
    const CommandSpec& spec = *specs[draw(static_cast<uint32_t>(specs.size()))];
    if (spec.name.starts_with("FLUSH") && draw(60) != 0) continue;
    std::vector<std::string> words = RandomCommand(spec, plain.client.now_ms, draw).write();
    if (std::find(words.begin(), words.end(), "BYLEX") != words.end()) continue;
    if (in_scripts) {
      const std::vector<std::string> first = std::exchange(earlier, words);
      words = as_script(first, earlier);
    }
    if (draw(3) == 0) cold.chill_all();
    std::string expected = plain.run(words);
    std::string text;
    for (const std::string& word : words) text += word.substr(0, 80) + " ";
    CAPTURE(seed);
    CAPTURE(text);
    std::string found = cold.run(words);
    REQUIRE(leaves_of(found) == leaves_of(expected));
    if (draw(30) == 0) {
      plain.client.now_ms = cold.client.now_ms = plain.client.now_ms + draw(2000);
      plain.forget_tombstones();
      cold.forget_tombstones();
    }
  }
  cold.check_digests();
  CHECK(cold.chilled > 0);
  CHECK((in_scripts ? cold.read_at_once : cold.restored_count) > 0);
}

const std::string kLong(100, 'x');

}  // namespace

TEST_CASE("any command finds values that are kept as the state of their keys") {
  for (uint32_t seed = 1; seed <= seeds_of(20); ++seed) run_seed(seed, 1500, /*in_scripts=*/false);
}

TEST_CASE("so does any command of a script that has written") {
  for (uint32_t seed = 1; seed <= seeds_of(10); ++seed) run_seed(seed, 1500, /*in_scripts=*/true);
}

TEST_CASE("a value is loaded at once although a load of an older state of it pauses") {
  KeptNode node;
  std::string members;
  for (int i = 0; i < 10'000; ++i) members += " member" + std::to_string(i);
  node("SADD set" + members);
  const std::string before = node.disk[{0, "set"}];
  node("DEL set");
  node("SADD set " + kLong);
  node.client.now_ms += 5000;
  node.forget_tombstones();
  (void)node.loader.load(0, "set", before, [&] {
    node.chill_all();
    CHECK(node.run(as_script({"SCARD", "set"}, {"SCARD", "none"})) == "*2\r\n:1\r\n:0\r\n");
  });
  CHECK(node.read_at_once > 1);
  node.chill_all();
  CHECK(node("SCARD set") == ":1\r\n");
}

TEST_CASE("what replaces or removes a value does not read it") {
  KeptNode node;
  for (std::string_view name : {"a", "b", "c", "d"}) node("SET " + std::string(name) + " " + kLong);
  node.chill_all();
  CHECK(node("SET a short") == "+OK\r\n");
  CHECK(node("DEL b") == ":1\r\n");
  CHECK(node("SET c " + kLong + "y EX 100") == "+OK\r\n");
  CHECK(node("TYPE d") == "+string\r\n");
  CHECK(node.restored_count == 0);
  node.chill_all();
  CHECK(node("MGET a b c d") ==
        "*4\r\n$5\r\nshort\r\n$-1\r\n$101\r\n" + kLong + "y\r\n$100\r\n" + kLong + "\r\n");
  CHECK(node.restored_count == 2);
  node.check_digests();
}

TEST_CASE("a hash stays in memory while it has a shelved deadline") {
  KeptNode node;
  node("HSET hash field " + kLong);
  node("HEXPIRE hash 100 FIELDS 1 field");
  node("HPERSIST hash FIELDS 1 field");
  node.chill_all();
  CHECK(node.chilled == 0);
  node.client.now_ms += 5000;
  node.forget_tombstones();
  node.chill_all();
  CHECK(node.chilled == 1);
  CHECK(node("HTTL hash FIELDS 1 field") == "*1\r\n:-1\r\n");
  node.check_digests();
}

TEST_CASE("a frame of another state is no value") {
  KeptNode node;
  node.expects_all = false;
  node("SET a " + kLong);
  node("SADD set one two " + kLong);
  std::string before = node.disk[{0, "a"}];
  node("SET a " + kLong + "later");
  std::string after = node.disk[{0, "a"}];
  node.chill_all();
  CHECK(node.chilled == 2);
  auto reads = [&](const std::string& frame) {
    node.disk[{0, "a"}] = frame;
    (void)node.client("GET a");
    REQUIRE(node.client.session().awaits_disk);
    return node.bring_back();
  };
  CHECK_FALSE(reads({}));
  CHECK_FALSE(reads(before));
  CHECK_FALSE(reads(node.disk[{0, "set"}]));
  CHECK_FALSE(reads(after.substr(0, after.size() - 1)));
  CHECK(reads(after));
  CHECK(node("GET a") == "$105\r\n" + kLong + "later\r\n");
  node.check_digests();
}

TEST_CASE("a large value comes back in parts, as it was") {
  KeptNode node;
  for (int batch = 0; batch < 10; ++batch) {
    std::string hash;
    std::string set;
    std::string zset;
    for (int i = batch * 1000; i < (batch + 1) * 1000; ++i) {
      const std::string n = std::to_string(i);
      hash += " field" + n + " value" + n;
      set += " member" + n;
      zset += " " + n + " member" + n;
    }
    node("HSET hash" + hash);
    node("HSET gone" + hash);
    node("SADD set" + set);
    node("ZADD zset" + zset);
    node((batch % 2 == 0 ? "RPUSH list" : "LPUSH list") + set);
  }
  node("PEXPIRE hash 100000");
  const std::vector<std::string> reads = {"HGETALL hash", "SMEMBERS set", "LRANGE list 0 -1",
                                          "ZRANGE zset 0 -1 WITHSCORES"};
  std::vector<std::string> before;
  for (const std::string& read : reads) before.push_back(node(read));
  const int64_t keys = node.client.keyspace().key_count(0);
  const int64_t deadlines = node.client.keyspace().deadline_count(0);
  node.chill_all();
  REQUIRE(node.chilled == 5);
  for (size_t i = 0; i < reads.size(); ++i) {
    CAPTURE(reads[i]);
    const std::string after = node(reads[i]);
    CHECK((i < 2 ? leaves_of(after) == leaves_of(before[i]) : after == before[i]));
  }
  CHECK(node.restored_count == 4);
  CHECK(node("PTTL hash") == ":100000\r\n");
  CHECK(node("DEL gone") == ":1\r\n");
  CHECK(node.client.keyspace().key_count(0) == keys - 1);
  CHECK(node.client.keyspace().deadline_count(0) == deadlines);
  node.check_digests();
}

TEST_CASE("a large frame that is damaged, or of another state, is no value") {
  KeptNode node;
  node.expects_all = false;
  std::string members;
  for (int i = 0; i < 10'000; ++i) members += " member" + std::to_string(i);
  node("SADD set" + members);
  const std::string before = node.disk[{0, "set"}];
  node("SADD set one-more");
  const std::string after = node.disk[{0, "set"}];
  node.chill_all();
  auto reads = [&](const std::string& frame) {
    node.disk[{0, "set"}] = frame;
    (void)node.client("SCARD set");
    REQUIRE(node.client.session().awaits_disk);
    return node.bring_back();
  };
  std::string flipped = after;
  flipped[flipped.size() / 2] ^= 1;
  CHECK_FALSE(reads(before));
  CHECK_FALSE(reads(flipped));
  CHECK_FALSE(reads(after.substr(0, after.size() / 2)));
  CHECK(reads(after));
  CHECK(node("SCARD set") == ":10001\r\n");
  node.check_digests();
}

TEST_CASE("watchers do not take a value's return for a change") {
  KeptNode node;
  node("SET a " + kLong);
  node("WATCH a");
  node.chill_all();
  node("MULTI");
  node("STRLEN a");
  CHECK(node("EXEC") == "*1\r\n:100\r\n");
}

TEST_CASE("a value that is leaving is seen to have changed, even if the change was undone") {
  ReplicaNode node(1);
  ReplicaNode late(2);
  const auto version = [&] {
    return node.locked("k", [&] { return written_version(node.replica, 0, "k"); });
  };
  late("SADD k x");
  late("SREM k x");
  node.client.now_ms += 10;
  node("SADD k one");
  const Digest first = version();
  for (const ReplicaNode::Written& each : late.written) node.receive(each.frame);
  const Digest second = version();
  CHECK(second != first);
  node("EXPIRE k 100");
  node("PERSIST k");
  CHECK(version() != second);
}

TEST_CASE("a value with tombstones comes back the same, before they are collected and after") {
  KeptNode node;
  node("SADD set one two " + kLong);
  node("SREM set two");
  node.chill_all();
  CHECK(node.chilled == 1);
  node.client.now_ms += 5000;
  SUBCASE("before") {}
  SUBCASE("after") {
    node.forget_tombstones();
  }
  CHECK(node("SCARD set") == ":2\r\n");
}

}  // namespace dyno::state_loader_test
