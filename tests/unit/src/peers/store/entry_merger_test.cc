// SPDX-License-Identifier: Apache-2.0
//
// How the entries of a group's log are merged, split and undone.
#include "src/peers/store/entry_merger.h"

#include <doctest/doctest.h>

#include <set>

#include "tests/support/cold_values.h"
#include "tests/support/delta_bytes.h"
#include "tests/support/store_node.h"

namespace dyno::entry_merger_test {
namespace {

// All that the node has written, as an entry of a log has it.
std::string entry_of(const ReplicaNode& leader) {
  std::string frames;
  for (const auto& each : leader.written) frames += each.frame;
  return frames;
}

TEST_CASE("a flush of some tokens is not taken for the write of a key") {
  StoreNode f;
  FrameWriter frame;
  write_flush({.db = 0, .stamp = 1, .ranges = {{0, StoreNode::kMiddle - 1}}}, &frame);
  const std::string_view bytes = frame.finish();
  CHECK(f.store().entries.has_flush(bytes));
  const TokenRange others{StoreNode::kMiddle, kAllTokens.last};
  CHECK(f.store().entries.keys_in(bytes, {&kAllTokens, 1}).has_flush);
  CHECK(f.store().entries.keys_in(bytes, {&others, 1}).empty());
}

TEST_CASE("a committed entry is merged in turns, and waits for values on disk") {
  StoreNode f;
  ColdValues cold(f.node.client, &f.node.replica);
  ReplicaNode leader(2);
  const std::string key = f.key("k", true);
  const std::string hash = f.key("h", true);
  (void)f.node("HSET " + hash + " old 1");
  for (int i = 0; i < 100; ++i) (void)leader("INCR " + key);
  (void)leader("HSET " + hash + " new 1");
  (void)cold.chill(hash);
  const std::string entry = entry_of(leader);
  std::string_view rest = entry;
  RingStore store = f.store();
  const auto apply = [&](size_t bytes_max) {
    const EntryStore::Committed done =
        store.entries.apply_committed(rest, leader.written[0].stamp, bytes_max);
    CHECK(done.unmerged.empty());
    rest.remove_prefix(done.taken);
    return !done.has_to_wait;
  };
  CHECK(apply(1));
  CHECK((rest.size() < entry.size() && rest.size() > entry.size() / 2));
  CHECK(!apply(SIZE_MAX));
  CHECK(rest == leader.written.back().frame);
  cold.bring_back_wanted();
  CHECK((apply(SIZE_MAX) && rest.empty()));
  CHECK(f.node("GET " + key) == "$3\r\n100\r\n");
  CHECK(f.node("HLEN " + hash) == ":2\r\n");
}

TEST_CASE("a committed entry counts as of its own time, whatever the clock here shows") {
  for (const int64_t lead_ms : {-3'600'000, 3'600'000}) {
    StoreNode f;
    ReplicaNode leader(2);
    const std::string key = f.key("k", true);
    (void)leader("SET " + key + " v PX 100");
    (void)leader("PERSIST " + key);
    f.node.client.now_ms += lead_ms;
    RingStore store = f.store();
    for (const auto& each : leader.written) {
      const EntryStore::Committed done =
          store.entries.apply_committed(each.frame, each.stamp, SIZE_MAX);
      CHECK((done.taken == each.frame.size() && done.unmerged.empty()));
    }
    CHECK(f.node("GET " + key) == "$1\r\nv\r\n");
  }
}

TEST_CASE("what cannot be merged of a committed entry is reported, and holds up nothing") {
  StoreNode f;
  ReplicaNode leader(2);
  const std::string key = f.key("k", true);
  (void)leader("SET " + key + " " + std::string(10'000, 'x'));
  (void)leader("APPEND " + key + " y");
  RingStore store = f.store();
  const ReplicaNode::Written& patch = leader.written.back();
  CHECK(store.entries.apply_committed(patch.frame, patch.stamp, SIZE_MAX).unmerged == patch.tokens);
  for (const std::string& broken :
       {std::string("?"), std::string(20, '\0'), patch.frame.substr(0, 20)}) {
    const EntryStore::Committed done = store.entries.apply_committed(broken, patch.stamp, SIZE_MAX);
    CHECK((done.taken == broken.size() && !done.has_to_wait));
  }
}

TEST_CASE("an entry is split into frames for streams") {
  StoreNode f;
  ReplicaNode leader(2);
  const std::string own = f.key("k", true);
  const std::string foreign = f.key("k", false);
  (void)leader("FLUSHALL");
  (void)leader.run({"MSET", own, "1", foreign, "2", "", "3"});
  RingStore store = f.store();
  const std::vector<Token> tokens = store.entries.tokens_in(entry_of(leader));
  CHECK(std::set(tokens.begin(), tokens.end()) ==
        std::set{f.token(own), f.token(foreign), f.token("")});
  CHECK(store.entries.has_flush(entry_of(leader)));
  for (const Frame& frame : store.entries.split(entry_of(leader), 7)) {
    CHECK(frame.stamp == 7);
    if (frame.tokens.empty()) continue;
    const auto is_own = [&](Token token) { return f.topology.owns(f.self, token); };
    CHECK(std::ranges::all_of(frame.tokens, is_own) == std::ranges::any_of(frame.tokens, is_own));
  }
}

TEST_CASE("keys that are undone leave no trace, and become what another member has") {
  for (const auto& [first, then] : {std::pair<std::string, std::string>{"SET k 1", "DEL k"},
                                    {"PING", "SET k 1 EX 100"},
                                    {"INCR k", "INCRBY k 5"},
                                    {"HSET k a 1", "HSET k b 1"},
                                    {"RPUSH k a b", "LPOP k"},
                                    {"XADD k 1-1 f v", "XADD k 2-1 f v"}}) {
    StoreNode f;
    ReplicaNode follower(2);
    (void)f.node("SET other 1");
    (void)f.node(first);
    for (const auto& each : std::exchange(f.node.written, {})) (void)follower.receive(each.frame);
    const Version committed = f.version("k");
    const std::string dump = f.node("DUMP k");
    (void)f.node(then);
    CHECK(f.store().entries.forget_keys(entry_of(f.node), {&kAllTokens, 1}));
    CHECK(is_nothing(f.version("k")));
    CHECK(f.node("EXISTS k other") == ":1\r\n");
    f.node.pull(follower);
    CHECK(f.version("k") == committed);
    CHECK(f.node("DUMP k") == dump);
    CHECK(f.node.damaged_slot() == -1);
  }
}

TEST_CASE("a flush is undone only where it is the latest") {
  StoreNode f;
  ReplicaNode elsewhere(2);
  const std::string key = f.key("k", true);
  (void)f.node("FLUSHALL");
  const std::string own = entry_of(f.node);
  (void)f.node("SET " + key + " v");
  RingStore store = f.store();
  const auto undo = [&](std::string_view frames) {
    while (!store.entries.undo_flushes(frames, {&kAllTokens, 1})) {
    }
  };
  // The disk never got it.
  elsewhere.client.now_ms += 1;
  (void)elsewhere("FLUSHALL");
  undo(entry_of(elsewhere));
  CHECK(f.node("GET " + key) == "$1\r\nv\r\n");
  undo(own);
  CHECK((f.node("EXISTS " + key) == ":0\r\n" && f.node.replica.flushed(0, key) == 0));
}

TEST_CASE("a flush of one database is undone without touching the others") {
  StoreNode f;
  const std::string key = f.key("k", true);
  (void)f.node("FLUSHALL");
  const Stamp committed = f.node.replica.flushed(0, key);
  (void)f.node("SET " + key + " kept");
  f.node.written.clear();
  for (const int db : {1, 2}) {
    f.node.client.session().db = db;
    (void)f.node("FLUSHDB");
    (void)f.node("SET " + key + " lost");
  }
  const std::string frames = entry_of(f.node);
  RingStore store = f.store();
  while (!store.entries.undo_flushes(frames, {&kAllTokens, 1})) {
  }
  CHECK((f.node.replica.flushed(1, key) == 0 && f.node.replica.flushed(2, key) == 0));
  CHECK(f.node("EXISTS " + key) == ":0\r\n");
  f.node.client.session().db = 0;
  CHECK(f.node("GET " + key) == "$4\r\nkept\r\n");
  CHECK(f.node.replica.flushed(0, key) == committed);
}

}  // namespace
}  // namespace dyno::entry_merger_test
