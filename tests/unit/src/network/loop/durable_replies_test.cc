// SPDX-License-Identifier: Apache-2.0
//
// Which replies wait for the write log.
#include "src/network/loop/durable_replies.h"

#include <doctest/doctest.h>

#include "tests/support/loop_disk_rig.h"

namespace dyno::durable_replies_test {

struct Rig : LoopDiskRig {
  // Begins with a write that is no client's.
  Rig() {
    append();
    durable.skip_written();
  }
  void append() { disks.storage()->log().put("record", "bytes"); }
  void run_write() {
    append();
    durable.note_written(client);
  }
};

TEST_CASE_FIXTURE(LoopRig, "nothing is held on a node that is not durable") {
  durable.hold_for_others(client);
  CHECK(!durable.holds(client));
}

TEST_CASE_FIXTURE(Rig, "the reply to a write is sent when the disk has it") {
  run_write();
  client.out.append("+OK\r\n");
  sockets.end_turn(client);
  REQUIRE(client.held);
  CHECK(received(client) == "");
  disks.start();
  look_at_each_wake([this] {
    sockets.send_durable();
    return !client.held;
  });
  CHECK(received(client) == "+OK\r\n");
}

TEST_CASE_FIXTURE(Rig, "a read waits for the writes of others only when it depends on them") {
  durable.note_written(client);
  CHECK(!durable.holds(client));
  durable.hold_for_others(client);
  CHECK(durable.holds(client));
  CHECK(durable.holds(client));
  CHECK(durable.take_held() == std::vector{&client});
}

TEST_CASE_FIXTURE(Rig, "at everysec no reply waits") {
  config.storage.fsync = StorageFsync::kEverysec;
  config.storage.await_write = false;
  run_write();
  CHECK(!durable.holds(client));
}

TEST_CASE_FIXTURE(Rig, "at the end, a write that the disk lacks gets no reply") {
  run_write();
  client.out.append("+OK\r\n");
  REQUIRE(durable.holds(client));
  const int far_end = far_ends[client.id];
  sockets.close_all();
  char byte = 0;
  CHECK(::read(far_end, &byte, 1) == 0);
  CHECK(durable.take_held().empty());
}

}  // namespace dyno::durable_replies_test
