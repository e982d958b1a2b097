// SPDX-License-Identifier: Apache-2.0
//
// How requests wait for the disk, and are woken.
#include "src/network/loop/disk_waits.h"

#include <doctest/doctest.h>

#include "tests/support/loop_disk_rig.h"

namespace dyno::disk_waits_test {

TEST_CASE_FIXTURE(LoopRig, "the disk wakes only a thread that has asked for it, once") {
  disk.disk_moved();
  CHECK(disk_wakes == 0);
  disk.await_disk();
  disk.disk_moved();
  disk.disk_moved();
  CHECK(disk_wakes == 1);
}

TEST_CASE_FIXTURE(LoopDiskRig, "a command over all keys waits until the data is read back") {
  const Words all_keys{"DBSIZE"};
  REQUIRE(disk.holds_back(client, all_keys, 1));
  queue.pause(client);
  Client& other = connect();
  queue.pause(other);
  disk.resume_ready();
  CHECK(client.paused);
  CHECK(!other.paused);
  disks.start();
  look_at_each_wake([this] {
    disk.resume_ready();
    return !client.paused;
  });
  CHECK(!disk.holds_back(client, all_keys, 1));
}

TEST_CASE_FIXTURE(LoopDiskRig, "a value that arrived before its client was paused still wakes it") {
  client.awaits_disk = true;
  disk.pause(client, 1);
  CHECK(client.paused);
  CHECK(disk_wakes == 1);
  disk.resume_ready();
  CHECK(!client.paused);
}

}  // namespace dyno::disk_waits_test
