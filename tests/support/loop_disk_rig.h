// SPDX-License-Identifier: Apache-2.0
//
// A LoopRig on a durable node. Its disk neither reads nor writes before `disks.start()`.
#pragma once

#include <filesystem>

#include "src/storage/disk_tier.h"
#include "src/storage/storage.h"
#include "tests/support/loop_rig.h"

namespace dyno {

struct LoopDiskRig : LoopRig {
  LoopDiskRig() {
    REQUIRE(::mkdtemp(folder.data()) != nullptr);
    config.storage.mode = StorageMode::kDurable;
    config.storage.fsync = StorageFsync::kAlways;
    config.storage.path.set(folder);
    REQUIRE(disks.open(nullptr, now_ms).value_or("") == "");
    disk.join_disks(disks.storage(), disks.spill());
    durable.follow(&disks.storage()->log());
  }
  ~LoopDiskRig() {
    sockets.close_all();
    disks.stop();
    std::filesystem::remove_all(folder);
  }

  // Calls `look` after each wake by the disk, until it returns true.
  void look_at_each_wake(const std::function<bool()>& look) {
    for (int seen = 0; true;) {
      disk_wakes.wait(seen);
      seen = disk_wakes.load();
      if (look()) return;
    }
  }

  std::string folder = std::filesystem::temp_directory_path() / "dyno-loop-XXXXXX";
  Evictor evictor{executor};
  MemoryBudget memory{config, engine.limits()};
  WriteRefusals refusals{executor};
  std::atomic<bool> stopping{false};
  DiskTier disks{{config, process.log, executor, engine.keyspace(), evictor, memory, refusals,
                  stopping, [] { return true; }, [this] { disk.disk_moved(); },
                  [](std::string_view why) { FAIL_CHECK(why); }}};
};

}  // namespace dyno
