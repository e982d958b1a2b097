// SPDX-License-Identifier: Apache-2.0
//
// What leaves a node while its writes are not committed: states, watermarks and records.
#include "ring/consensus/proposals/held_exports.h"

#include <doctest/doctest.h>

#include "tests/support/model_raft_disk.h"

namespace dyno::held_exports_test {
namespace {

constexpr Token kKey = 1;
constexpr Token kElsewhere = Token{1} << 20;

struct Exporting {
  uint64_t write(Stamp stamp = 100) {
    return leader_state->write({.tokens = {&kKey, 1}, .stamp = stamp, .frames = "x"}, [] {});
  }
  void send(LinkId link, Token token, const std::string& message) {
    exports.send(link, exports.begin({{token, token}}), message);
  }
  std::string sent(LinkId link) {
    exports.release();
    return outbox.to_links[link];
  }

  SharedLogs logs{2, /*is_durable=*/true};
  const SharedLeaderState leader_state =
      LeaderState::begin({.id = 1, .ranges = {kAllTokens}}, 7, 1, logs);
  Outbox outbox;
  HeldExports exports{logs, 1, outbox};
};

TEST_CASE_FIXTURE(Exporting, "the state of a written slot waits, and holds up its link alone") {
  const uint64_t index = write();
  send(1, kKey, "a");
  send(1, kElsewhere, "b");
  send(2, kElsewhere, "c");
  exports.send(3, exports.begin({kAllTokens}), "d");
  CHECK((sent(1).empty() && sent(2) == "c" && sent(3).empty()));
  CHECK(logs.note_move() == std::vector<uint16_t>{1});
  SUBCASE("the write is committed") {
    leader_state->commit(index);
    CHECK((sent(1) == "ab" && sent(3) == "d"));
  }
  SUBCASE("it is lost") {
    leader_state->lose_from(index, /*is_doubtful=*/false);
    CHECK((sent(1) == "b" && sent(3).empty()));
  }
}

TEST_CASE_FIXTURE(Exporting, "so does one that was written, or undone, while it was read") {
  const HeldExports::Reading before_write = exports.begin({{kKey, kKey}});
  const uint64_t index = write();
  exports.send(1, before_write, "a");
  const HeldExports::Reading before_undoing = exports.begin({{kKey, kKey}});
  leader_state->lose_from(index, /*is_doubtful=*/false);
  (void)logs.take_written();
  logs.publish({});
  exports.send(1, before_undoing, "b");
  send(1, kKey, "c");
  CHECK(sent(1) == "c");
}

TEST_CASE_FIXTURE(Exporting, "a watermark stays below a write until its receiver has it") {
  CHECK(logs.limit_watermark(1, 500) == 500);
  write(100);
  CHECK((logs.take_wake() && !logs.take_wake()));
  CHECK(logs.limit_watermark(1, 500) == 99);
  CHECK(logs.take_written().size() == 1);
  CHECK(logs.limit_watermark(1, 500) == 99);
  logs.publish({.unsettled = {{1, 100}}, .unshipped = 200});
  CHECK((logs.limit_watermark(1, 500) == 99 && logs.limit_watermark(2, 500) == 199));
}

TEST_CASE_FIXTURE(Exporting, "the disk gets each entry once, and then it takes no more") {
  const uint64_t index = write();
  ModelRaftDisk disk;
  disk.put_ahead(logs);
  const std::map<GroupId, KeptLog> kept = read_logs(disk.stored());
  CHECK((kept.at(1).entries.at(0)->frames == "x" && kept.at(1).entries.at(0)->is_own));
  CHECK(logs.take_entries().empty());
  CHECK(write() == index + 1);
}

}  // namespace
}  // namespace dyno::held_exports_test
