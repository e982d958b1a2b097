// SPDX-License-Identifier: Apache-2.0
//
// An observer that only looks at what it is told keeps a true copy, whatever changes the keys.
#include "engine/keyspace/key_observer.h"

#include <doctest/doctest.h>

#include <set>
#include <string>
#include <vector>

#include "engine/maintenance/evictor.h"
#include "engine/maintenance/expirer.h"
#include "engine/replica/slot_drop.h"
#include "tests/support/replica_node.h"

namespace dyno::key_observer_test {
namespace {

using Names = std::set<std::string>;

// As an index would: the keys that exist, by looking at each that changes.
struct Follower final : KeyObserver {
  explicit Follower(Keyspace& followed) : keyspace(followed) {
    keyspace.observers().subscribe(*this, {.changes = true});
  }
  ~Follower() override { keyspace.observers().unsubscribe(*this); }

  void on_change(const KeyChange& change) override {
    ++changes;
    const std::string key(change.key);
    if (keyspace.find_word(keyspace.hash(key), change.db, key) == nullptr) {
      names.erase(key);
    } else {
      names.insert(key);
    }
  }
  void on_change_of_all() override {
    ++changes_of_all;
    names.clear();
  }
  void on_event(const KeyEvent& event, int db, std::string_view key, Session*) override {
    events.push_back(std::string(event.name) + " " + std::to_string(db) + " " + std::string(key));
  }

  Keyspace& keyspace;
  Names names;
  int changes = 0;
  int changes_of_all = 0;
  std::vector<std::string> events;
};

struct Rig {
  void tell_b() {
    for (const auto& each : std::exchange(a.written, {}))
      REQUIRE(b.receive(each.frame).refused == "");
  }

  ReplicaNode a{1};
  ReplicaNode b{2};
  Follower of_a{a.client.keyspace()};
  Follower of_b{b.client.keyspace()};
};

}  // namespace

TEST_CASE_FIXTURE(Rig, "commands and their merges are told, also by the shortcuts") {
  for (const char* line :
       {"SET s v", "SET s w", "INCR n", "INCR n", "HINCRBY h f 1", "HINCRBY h f 1", "RPUSH l a",
        "RPUSH l b", "XADD x 1-1 f v", "EXPIRE s 100", "RENAME n m", "DEL l"}) {
    CAPTURE(line);
    of_a.changes = of_b.changes = 0;
    a(line);
    tell_b();
    CHECK(of_a.changes > 0);
    CHECK(of_b.changes > 0);
  }
  CHECK(of_a.names == Names{"h", "m", "s", "x"});
  CHECK(of_b.names == of_a.names);
}

TEST_CASE_FIXTURE(Rig, "expiry is told when a key is met, and when it is swept") {
  for (const char* line :
       {"SET met v PX 10", "SET swept v PX 10", "HSET h f v", "HPEXPIRE h 10 FIELDS 1 f"})
    a(line);
  a.client.now_ms += 1000;
  a("GET met");
  CHECK(of_a.names == Names{"h", "swept"});
  Expirer expirer(a.client.executor());
  while (expirer.run(0, kSlotCount, a.client.now_ms, /*budget_us=*/1000)) {
  }

  CHECK(of_a.names.empty());
}

TEST_CASE_FIXTURE(Rig, "eviction is told") {
  for (int i = 0; i < 50; ++i) a.run({"SET", "k" + std::to_string(i), std::string(1000, 'v')});
  REQUIRE(of_a.names.size() == 50);
  a.client.limits().maxmemory_policy = static_cast<int64_t>(EvictionPolicy::kAllKeysRandom);
  a.client.limits().maxmemory_bytes = 1;
  Evictor evictor(a.client.executor());
  // A call has little time, and the next goes on.
  for (int i = 0; i < 10'000 && of_a.changes < 60; ++i) (void)evictor.make_room();

  CHECK(of_a.names.size() < 50);
  CHECK(a("DBSIZE") == ":" + std::to_string(of_a.names.size()) + "\r\n");
}

TEST_CASE_FIXTURE(Rig, "a flush is told key by key, or as a change of all") {
  a("SET k v");
  a.client.session().db = 1;
  for (const char* line : {"SET other v", "FLUSHDB"}) a(line);
  tell_b();
  CHECK(of_a.names == Names{"k"});
  CHECK(of_b.names == Names{"k"});
  a("FLUSHALL");
  tell_b();
  CHECK(of_a.changes_of_all == 1);
  CHECK(of_a.names.empty());
  CHECK(of_b.names.empty());
}

TEST_CASE_FIXTURE(Rig, "loaded and dropped keys are told") {
  for (const char* line : {"SET {t}a v", "SADD {t}b m", "SET c v"}) a(line);
  for (const auto& each : a.written) REQUIRE(b.load(each.frame, 1) == "");
  CHECK(of_b.names == Names{"c", "{t}a", "{t}b"});
  b.locked("c", [&] { b.replica.forget_key(b.client.keyspace().hash("c").slot(), 0, "c"); });
  CHECK(of_b.names == Names{"{t}a", "{t}b"});
  b.locked("{t}a", [&] {
    SlotDrop drop(b.client.keyspace().hash("{t}a").slot(), b.replica.clock().last());
    std::string later;
    REQUIRE(drop.save(b.replica, b.client.now_ms));
    CHECK(drop.drop(b.replica, &later) == 2);
  });
  CHECK(of_b.names.empty());
}

TEST_CASE_FIXTURE(Rig, "each observer gets only what it has subscribed to") {
  KeyObservers& observers = a.client.keyspace().observers();
  Follower listener(a.client.keyspace());
  observers.subscribe(listener, {.events = kListEvent});
  for (const char* line : {"SET s v", "RPUSH l a"}) a(line);
  CHECK(listener.events == std::vector<std::string>{"rpush 0 l"});
  CHECK(listener.changes == 0);
  CHECK(of_a.events.empty());
  CHECK(of_a.changes == 2);
  observers.unsubscribe(listener);
  observers.unsubscribe(of_a);
  CHECK_FALSE(observers.want_changes());
  CHECK(observers.wanted_events() == 0);
}

}  // namespace dyno::key_observer_test
