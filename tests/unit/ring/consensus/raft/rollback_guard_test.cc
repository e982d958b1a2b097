// SPDX-License-Identifier: Apache-2.0
//
// A node and its peer, with disks that the test crashes and puts back.
#include "ring/consensus/raft/rollback_guard.h"

#include <doctest/doctest.h>

#include <optional>

#include "tests/support/log_parts.h"
#include "tests/support/model_raft_disk.h"

namespace dyno::rollback_guard_test {
namespace {

using Finding = RollbackGuard::Finding;

// Two nodes, each of which is node 1 to the other.
struct Pair : LogParts {
  struct Node {
    ModelRaftDisk disk;
    std::optional<RollbackGuard> guard;
  };

  Pair() {
    start(own, /*remembers=*/false);
    start(peer, /*remembers=*/false);
    start(own);
    REQUIRE(!meet());
  }

  void start(Node& node, bool remembers = true) {
    pass(1000 * kMicrosPerMs);
    node.guard.emplace(links, ++draws);
    node.guard->use_disk(node.disk, node.disk.stored().records);
    node.guard->begin(now, remembers);
    node.guard->advance(now, progress);
  }
  void write() {
    pass(200 * kMicrosPerMs);
    own.guard->advance(now, ++progress);
  }
  // Over the link that this node has dialed. Returns whether the answer shows a rollback.
  bool tell() {
    CHECK(peer.guard->handle(now, kLink, 1, own.guard->take_news(1)) == Finding::kNothing);
    pass(200 * kMicrosPerMs);
    peer.guard->advance(now, 0);
    const std::vector<Message> answers = take(outbox.to_links[kLink]);
    if (answers.empty()) return false;
    const auto answer = answers.front().as<WithExtensions<LogStatus>>();
    return own.guard->handle(now, 0, 1, answer.extensions) == Finding::kRolledBack;
  }
  bool meet() {
    own.guard->link_up(1);
    return tell();
  }

  static constexpr LinkId kLink = 7;
  Node own;
  Node peer;
  uint64_t draws = 0;
  uint64_t progress = 0;
};

TEST_CASE_FIXTURE(Pair, "no number of restarts that a peer has missed is a rollback") {
  for (const int starts : {1, 2, 200}) {
    write();
    CHECK(!tell());
    for (int i = 0; i < starts; ++i) start(own);
    CHECK(!meet());
  }
}

TEST_CASE_FIXTURE(Pair, "a peer hears of no position that a crash could lose") {
  own.disk.synced = own.disk.end();
  write();
  CHECK(own.guard->take_news(1).empty());
  CHECK(!meet());
  own.disk.puts.resize(own.disk.synced);
  own.disk.synced = UINT64_MAX;
  start(own);
  CHECK(!meet());
}

TEST_CASE_FIXTURE(Pair, "a node that lacks what its peer remembers has gone back") {
  ModelRaftDisk snapshot = own.disk;
  SUBCASE("a step") {
    write();
    REQUIRE(!tell());
  }
  SUBCASE("a start") {
    start(own);
    REQUIRE(!meet());
  }
  SUBCASE("a start, after which its clock was set back") {
    start(own);
    REQUIRE(!meet());
    now.unix_ms -= 3'600'000;
  }
  SUBCASE("all starts, which an older release has not stored") {
    snapshot.puts.clear();
  }
  own.disk = snapshot;
  start(peer);
  start(own);
  CHECK(meet());

  // It has ended before its disk had anything of that.
  start(own);
  CHECK(meet());

  write();
  start(own);
  CHECK(!meet());
}

TEST_CASE_FIXTURE(Pair, "the first message on the peer's own link tells it too") {
  const ModelRaftDisk snapshot = own.disk;
  write();
  REQUIRE(!tell());
  own.disk = snapshot;
  start(own);
  CHECK(own.guard->handle(now, kLink, 1, peer.guard->take_news(1)) == Finding::kRolledBack);
  CHECK(!meet());
}

TEST_CASE_FIXTURE(Pair, "a node that has forgotten anyway does not forget again") {
  own.disk.puts.clear();
  now.unix_ms -= 3'600'000;
  start(own, /*remembers=*/false);
  CHECK(!meet());
  write();
  start(own);
  CHECK(!meet());
}

TEST_CASE_FIXTURE(Pair, "records that a failing disk has dropped are written again") {
  const std::vector<LogPut> before = own.disk.puts;
  write();
  own.disk.puts = before;
  ++own.disk.recovered;
  own.guard->advance(now, progress);
  REQUIRE(!tell());
  start(own);
  CHECK(!meet());
}

TEST_CASE_FIXTURE(Pair, "an idle node writes and tells nothing, and its records are of no group") {
  own.guard->advance(now, progress);
  const size_t puts = own.disk.puts.size();
  pass(5000 * kMicrosPerMs);
  own.guard->advance(now, progress);
  CHECK(own.disk.puts.size() == puts);
  CHECK(own.guard->take_news(1).empty());
  CHECK(read_logs(peer.disk.stored()).empty());
}

}  // namespace
}  // namespace dyno::rollback_guard_test
