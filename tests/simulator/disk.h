// SPDX-License-Identifier: Apache-2.0
//
// The disk of a simulated process: the log that src/storage/log/write_log.h keeps, with what would
// survive at any moment.
//
//   appended   all changes of the data, in order
//   handed     those that the operating system has: they survive the end of the process
//   synced     those on the medium: they survive a loss of power. Of the changes that were handed
//              over but not synced, a random number of the oldest survives, too
//
// Each key's frames are read back folded, as RocksDB folds them (tests/support/folded_log.h).
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/replica/replica.h"
#include "protocol/peer_message.h"
#include "ring/consensus/proposals/shared_logs.h"
#include "ring/core/log_disk.h"
#include "tests/simulator/conditions.h"
#include "tests/support/model_raft_disk.h"

namespace dyno::simulator {

class Disk final : public FrameLog, public LogDisk, public RaftDisk {
 public:
  // `syncs_known`: keep_known() counts only what survives a loss of power.
  void use(bool syncs_known) { syncs_known_ = syncs_known; }
  void append(std::span<const std::string_view> frames) override;
  void replace_slot(SlotIndex slot, std::string_view frames) override;
  void replace_key(SlotIndex slot, int db, std::string_view name, std::string_view frame) override;
  void forget(SlotIndex slot, int db, std::string_view name, Stamp horizon) override;
  void keep_flushes(std::span<const TokenRange> ranges, int db) override;
  Stamp keep_known(Stamp known, Stamp horizon) override;
  void keep_lineage(const Lineage& lineage) override { lineage_ = lineage; }

  // As WriteLog::put_ahead(), for the process with that incarnation.
  void serve_logs(SharedLogs* logs, Awaited awaited, uint32_t incarnation) {
    logs_ = logs;
    awaited_ = awaited;
    incarnation_ = incarnation;
    is_intact_ = awaited != Awaited::kNothing;
  }
  void stop_serving() { logs_ = nullptr; }
  // Whether it still has all that this process has acknowledged, but for holes.
  [[nodiscard]] bool has_all_of(uint32_t incarnation) const {
    return is_intact_ && incarnation_ == incarnation;
  }
  void put(std::string_view name, std::string_view bytes) override { puts_.put(name, bytes); }
  void put_entry(GroupEntry entry) override { puts_.put_entry(std::move(entry)); }
  void erase_entry(const EntryId& id) override { puts_.erase_entry(id); }
  uint64_t recoveries() override { return 0; }
  std::string survival() override;
  [[nodiscard]] StoredLogs stored_logs() const;
  // It is not what the last process has left.
  void note_copied(uint64_t number) {
    copy_ = number;
    is_intact_ = false;
  }

  // What the log's thread does when it wakes up. `clock` is the largest stamp that the node has
  // issued.
  void hand_over(Stamp clock);
  void sync() {
    if (!is_failing_) synced_ = handed_;
  }
  // True once when a lane has waited for the disk.
  [[nodiscard]] bool take_awaited() { return std::exchange(is_awaited_, false); }
  // While it fails, syncs achieve nothing.
  void set_failing(bool is_failing) { is_failing_ = is_failing; }

  // Positions count records.
  [[nodiscard]] LogPosition size() const { return records_.size(); }
  LogPosition end() override {
    if (awaited_ == Awaited::kNothing) return 0;
    return size() + (appended_.empty() && puts_.puts.empty() ? 0 : 1);
  }
  bool has(LogPosition position) override;
  bool is_failing() override { return is_failing_; }

  // After the end of the process; after a loss of power, which `kept` of the unsynced records
  // survive.
  void end_process() { cut(handed_); }
  [[nodiscard]] size_t unsynced() const { return handed_ - synced_; }
  void lose_power(size_t kept);
  void erase() {
    cut(0);
    is_intact_ = false;
  }
  // What a salvage does, and then src/storage when the node serves.
  void lose_keys(std::span<const std::string> keys);
  void note_repaired() { has_holes_ = false; }
  [[nodiscard]] bool has_holes() const { return has_holes_; }

  [[nodiscard]] bool is_empty() const { return records_.empty(); }
  [[nodiscard]] Stamp clock() const;
  [[nodiscard]] Stamp known() const { return known_at(records_.size()); }
  [[nodiscard]] Stamp horizon() const { return records_.empty() ? 0 : records_.back().horizon; }
  [[nodiscard]] const Lineage& lineage() const { return records_.back().lineage; }
  // Calls visit(frame) with the folded state of each key.
  void read(const std::function<void(std::string_view frame)>& visit) const;

 private:
  using Change = std::function<void(FrameLog& log)>;
  // Changes that were handed over together: they survive as a whole or not at all.
  struct Record {
    std::vector<Change> changes;
    Stamp clock = 0;
    Stamp known = 0;
    Stamp horizon = 0;
    Lineage lineage;
    std::vector<LogPut> puts;
  };
  // What was known as of the first `count` records.
  [[nodiscard]] Stamp known_at(size_t count) const {
    return count == 0 ? 0 : records_[count - 1].known;
  }
  void cut(size_t count);

  std::vector<Change> appended_;
  ModelRaftDisk puts_;  // Those that are not handed over.
  SharedLogs* logs_ = nullptr;
  Awaited awaited_ = Awaited::kNothing;
  uint32_t incarnation_ = 0;
  bool is_intact_ = false;
  uint64_t boots_ = 0;
  uint64_t copy_ = 0;
  std::vector<Record> records_;
  size_t handed_ = 0;
  size_t synced_ = 0;
  Stamp known_ = 0;
  Stamp horizon_ = 0;
  Lineage lineage_;
  bool syncs_known_ = false;
  bool has_holes_ = false;
  bool is_failing_ = false;
  bool is_awaited_ = false;
};

}  // namespace dyno::simulator
