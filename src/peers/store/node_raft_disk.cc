// SPDX-License-Identifier: Apache-2.0
#include "src/peers/store/node_raft_disk.h"

#include <fstream>

namespace dyno {

NodeRaftDisk::NodeRaftDisk(Storage& storage, const Config::Storage& config, LogDisk& lane_log,
                           uint64_t draw)
    : log_(storage.log()), config_(config), lane_log_(lane_log), process_(std::to_string(draw)) {
  if (!storage.kept().lacks_writes && !storage.kept().has_holes) files_ = storage.copy_mark();
  // The log looks as after a loss of power. If the machine has not rebooted, that is damage.
  if (storage.kept().had_early_tear) return;
  std::ifstream("/proc/sys/kernel/random/boot_id") >> boot_;
}

uint64_t NodeRaftDisk::recoveries() {
  if (!log_.has_failed()) recoveries_ = log_.failures();
  return recoveries_;
}

std::string NodeRaftDisk::survival() {
  if (files_.empty() || !log_.replies_wait()) return process_;
  if (config_.fsync.load() == StorageFsync::kAlways) return files_;
  // What is not synced yet lasts as long as the machine runs.
  return boot_.empty() ? process_ : files_ + " " + boot_;
}

bool NodeRaftDisk::has_survived(const std::string& text) {
  return !files_.empty() && (text == files_ || (!boot_.empty() && text == files_ + " " + boot_));
}

}  // namespace dyno
