// SPDX-License-Identifier: Apache-2.0
//
// The disk of a durable node as the groups' logs see it. For the thread of lane 0.
#pragma once

#include <string>
#include <string_view>

#include "ring/consensus/raft/log_records.h"
#include "src/config/config.h"
#include "src/storage/storage.h"

namespace dyno {

class NodeRaftDisk final : public RaftDisk {
 public:
  // `lane_log` is that of lane 0. `draw` tells this process from others.
  NodeRaftDisk(Storage& storage, const Config::Storage& config, LogDisk& lane_log, uint64_t draw);

  void put(std::string_view name, std::string_view bytes) override { log_.put(name, bytes); }
  void put_entry(GroupEntry entry) override { log_.put_entry(std::move(entry)); }
  void erase_entry(const EntryId& id) override { log_.erase_entry(id); }
  [[nodiscard]] LogPosition end() override { return lane_log_.end(); }
  [[nodiscard]] bool has(LogPosition position) override {
    return lane_log_.has(position) && !log_.has_failed();
  }
  [[nodiscard]] uint64_t recoveries() override;
  [[nodiscard]] std::string survival() override;
  [[nodiscard]] bool has_survived(const std::string& text) override;

 private:
  WriteLog& log_;
  const Config::Storage& config_;
  LogDisk& lane_log_;
  const std::string process_;
  std::string files_;  // Empty: they may lack something that an earlier process has stored.
  std::string boot_;
  uint64_t recoveries_ = 0;
};

}  // namespace dyno
