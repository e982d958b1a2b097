// SPDX-License-Identifier: Apache-2.0
//
// The segments of a log and the checkpoints of a store, in memory. The process can be ended at any
// step, and a loss of power then leaves any of the sectors and names that were not synced.
#pragma once

#include <algorithm>
#include <map>
#include <memory>
#include <mutex>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "engine/disk/checkpoint/checkpointer.h"
#include "engine/disk/log/segment.h"

namespace dyno {

class SimulatedStorage final : public LogFolder, public Checkpoints {
 public:
  struct Checkpoint {
    std::map<std::string, std::string> records;
    uint64_t end = 0;
  };
  enum class Lie { kNone, kSyncsNoSegment, kSyncsNoName, kSyncsNoCheckpoint };

  // After so many further changes, all fail. The first of those that is a write is done in part.
  void end_after(int steps) { steps_left_ = steps; }
  // All but its last byte is written, and the process goes on.
  void fail_next_write() { fails_next_write_ = true; }
  void restart() { steps_left_ = INT32_MAX; }
  void lose_power() {
    checkpoint = durable_checkpoint_;
    for (auto& [first, file] : durable_names_) {
      if (!names_.contains(first) && is_lucky()) names_[first] = file;
    }
    std::erase_if(names_, [&](const auto& each) {
      return !durable_names_.contains(each.first) && !is_lucky();
    });
    for (auto& [first, file] : names_) file->lose_power();
    durable_names_ = names_;
  }
  [[nodiscard]] std::string& bytes_of(uint64_t first) { return names_.at(first)->bytes; }

  std::string list(std::vector<Listed>* segments) override {
    const std::lock_guard lock(mutex_);
    for (const auto& [first, file] : names_) segments->push_back({first, file->bytes.size()});
    return {};
  }
  std::string create(uint64_t first, SharedSegmentFile* file) override {
    return step([&] { *file = names_[first] = std::make_shared<File>(*this); });
  }
  std::string open(uint64_t first, SharedSegmentFile* file) override {
    const std::lock_guard lock(mutex_);
    *file = names_.at(first);
    return {};
  }
  std::string remove(uint64_t first) override {
    return step([&] { names_.erase(first); });
  }
  std::string sync() override {
    return step([&] {
      if (lie != Lie::kSyncsNoName) durable_names_ = names_;
    });
  }
  [[nodiscard]] std::string path_of(uint64_t first) const override { return std::to_string(first); }

  std::string write(const WriteBuffer& buffer, uint64_t end,
                    const std::function<void()>& /*pause*/) override {
    return step([&] {
      checkpoint.end = end;
      add(buffer, &checkpoint.records);
      if (lie != Lie::kSyncsNoCheckpoint) durable_checkpoint_ = checkpoint;
    });
  }
  // Counts a change of each record that is no replacement by appending its last byte.
  static void add(const WriteBuffer& buffer, std::map<std::string, std::string>* records) {
    (void)buffer.for_each_record([records](std::span<const Change> changes) {
      std::string& record = (*records)[std::string(RecordKey::read(changes[0].key).name)];
      for (const Change& change : changes) {
        record = change.replaces ? std::string(change.bytes) : record + change.bytes.back();
      }
      return true;
    });
  }

  Checkpoint checkpoint;
  Lie lie = Lie::kNone;
  std::mt19937 random{1};
  uint64_t bytes_written = 0;

 private:
  struct File final : SegmentFile {
    explicit File(SimulatedStorage& of) : disk(of) {}

    std::string write(uint64_t offset, std::span<const std::string_view> parts) override {
      std::string all;
      for (const std::string_view part : parts) all += part;
      const auto put = [&](size_t size) {
        bytes.resize(std::max<size_t>(bytes.size(), offset + size));
        bytes.replace(offset, size, all, 0, size);
        disk.bytes_written += size;
      };
      if (std::exchange(disk.fails_next_write_, false)) {
        put(all.size() - 1);
        return "the disk is full";
      }
      return disk.step([&] { put(all.size()); }, [&] { put(disk.random() % all.size()); });
    }
    std::string truncate(uint64_t size) override {
      return disk.step([&] { bytes.resize(size); });
    }
    std::string read(uint64_t offset, std::span<char> room) override {
      const std::lock_guard lock(disk.mutex_);
      bytes.copy(room.data(), room.size(), offset);
      return {};
    }
    std::string sync() override {
      return disk.step([&] {
        if (disk.lie != Lie::kSyncsNoSegment) durable = bytes;
      });
    }
    void lose_power() {
      const auto [least, most] = std::minmax({durable.size(), bytes.size()});
      durable.resize(disk.is_lucky() ? most : least + disk.random() % (most - least + 1));
      for (size_t at = 0; at < std::min(durable.size(), bytes.size()); at += kSectorBytes) {
        if (!disk.is_lucky()) continue;
        bytes.copy(&durable[at], std::min(kSectorBytes, durable.size() - at), at);
      }
      bytes = durable;
    }

    SimulatedStorage& disk;
    std::string bytes;
    std::string durable;
  };

  [[nodiscard]] bool is_lucky() { return random() % 3 != 0; }
  std::string step(const std::function<void()>& change, const std::function<void()>& part = {}) {
    const std::lock_guard lock(mutex_);
    const int left = steps_left_ < 0 ? -1 : steps_left_--;
    if (left > 0) change();
    if (left == 0 && part) part();
    return left > 0 ? "" : "the process has ended";
  }

  std::mutex mutex_;
  int steps_left_ = INT32_MAX;
  bool fails_next_write_ = false;
  std::map<uint64_t, std::shared_ptr<File>> names_;
  std::map<uint64_t, std::shared_ptr<File>> durable_names_;
  Checkpoint durable_checkpoint_;
};

}  // namespace dyno
