// SPDX-License-Identifier: Apache-2.0
//
// When keys are logged anew, on the node that writes and on its replica.
#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tests/support/folded_log.h"
#include "tests/support/replica_node.h"

namespace dyno::log_rewrites_test {
namespace {

// Counts the frames that a restart would have to read if none were folded.
struct CountingLog : FoldedLog {
  CountingLog() : FoldedLog(1) {}
  void append(std::span<const std::string_view> added) override {
    if (frames == 0) first = added.front();
    frames += added.size();
    most = std::max(most, frames);
    FoldedLog::append(added);
  }
  void replace_key(SlotIndex slot, int db, std::string_view name, std::string_view frame) override {
    first = frame;
    frames = 1;
    ++rewrites;
    FoldedLog::replace_key(slot, db, name, frame);
  }

  std::string first;
  size_t frames = 0;
  size_t most = 0;
  size_t rewrites = 0;
};

// All their keys have the slot of "k".
struct Pair {
  Pair() {
    for (size_t i : {0, 1}) {
      nodes[i].replica.set_log(&logs[i]);
      nodes[i].slots = {nodes[i].client.keyspace().hash("k").slot()};
    }
  }
  void deliver() {
    for (const auto& written : std::exchange(nodes[0].written, {})) nodes[1].receive(written.frame);
  }
  void check_restarts() {
    for (size_t i : {0, 1}) {
      ReplicaNode again(3);
      again.client.now_ms = nodes[i].client.now_ms;
      logs[i].replay([&](std::string_view frame) { again.receive(frame, FrameOrigin::kState); });
      CHECK(again.describe() == nodes[i].describe());
    }
  }

  std::array<CountingLog, 2> logs;
  std::array<ReplicaNode, 2> nodes{ReplicaNode(1), ReplicaNode(2)};
};

TEST_CASE("the log of a bitmap or a queue does not grow with its writes, on either node") {
  constexpr int kRounds = 30'000;
  for (const std::vector<std::string>& round : {std::vector<std::string>{"SETBIT k # 1"},
                                                {"LPUSH k #", "LTRIM k 0 9"},
                                                {"SADD k #", "SPOP k"}}) {
    CAPTURE(round[0]);
    Pair pair;
    auto& [logs, nodes] = pair;
    for (int i = 0; i < kRounds; ++i) {
      for (std::string line : round) {
        if (const size_t at = line.find('#'); at != line.npos) {
          line.replace(at, 1, std::to_string(kRounds - i));
        }
        nodes[0](line);
      }
      pair.deliver();
      for (ReplicaNode& node : nodes) {
        ++node.client.now_ms;
        if (i % 100 == 0) node.collect(first_stamp_of(node.client.now_ms - 200));
      }
    }
    for (CountingLog& log : logs) {
      CHECK(log.most < kRounds / 3);
      CHECK(log.rewrites < 60);
    }
    CHECK(nodes[0].describe() == nodes[1].describe());
    pair.check_restarts();
  }
}

TEST_CASE("a queue with a large backlog is not logged anew") {
  ReplicaNode node(1);
  node.slots = {node.client.keyspace().hash("k").slot()};
  for (int i = 0; i < 4; ++i) node.run({"RPUSH", "k", std::string(10 << 20, 'x')});
  CountingLog log;
  node.replica.set_log(&log);
  for (int i = 0; i < 10'000; ++i) {
    node("LPUSH k job");
    node("LPOP k");
    if (i % 100 == 0) node.collect(first_stamp_of(++node.client.now_ms));
  }
  CHECK(log.rewrites == 0);
}

TEST_CASE("large patches count by their bytes") {
  Pair pair;
  pair.nodes[0]("SETRANGE k 1000000 x");
  for (int i = 0; i < 1000; ++i) pair.nodes[0].run({"SETRANGE", "k", "7", std::string(65536, 'x')});
  pair.deliver();
  for (const CountingLog& log : pair.logs) {
    CHECK(log.rewrites > 4);
    CHECK(log.rewrites < 40);
  }
  pair.check_restarts();
}

TEST_CASE("a large collection leaves the log when a small value takes its place") {
  const std::pair<std::string, size_t> kRewrites[] = {{"DEL k", 1},
                                                      {"SET k v", 1},
                                                      {"SUNIONSTORE k {k}small", 1},
                                                      {"RENAME k {k}new", 1},
                                                      {"SUNIONSTORE k k {k}small", 0},
                                                      {"DEL {k}small", 0}};
  for (const auto& row : kRewrites) {
    CAPTURE(row.first);
    Pair pair;
    std::vector<std::string> words{"SADD", "k"};
    for (int i = 0; i < 5000; ++i) words.push_back("member" + std::to_string(i));
    pair.nodes[0].run(words);
    pair.nodes[0]("SADD {k}small a b");
    pair.nodes[0](row.first);
    pair.deliver();
    for (const CountingLog& log : pair.logs) CHECK(log.rewrites == row.second);
    pair.check_restarts();
  }
}

TEST_CASE("a string that was patched after a late flush does not depend on what was flushed") {
  Pair pair;
  auto& [flusher, patcher] = pair.nodes;
  patcher("SETRANGE k 5000 x");
  flusher.client.now_ms += 10;
  flusher("FLUSHALL");
  patcher.client.now_ms += 20;
  patcher("APPEND k y");
  pair.deliver();
  REQUIRE(patcher("STRLEN k") == ":5002\r\n");
  // A compaction may see only the first entry.
  const std::string_view first = pair.logs[1].first;
  std::string left;
  REQUIRE(fold({&first, 1}, {.flushed = patcher.replica.flushed(0, "k"), .is_first = true},
               &left) == "");
  CHECK(left.size() > 5000);
  pair.check_restarts();
}

}  // namespace
}  // namespace dyno::log_rewrites_test
