// SPDX-License-Identifier: Apache-2.0
//
// What a directory of chains (chain.h) can restore, and the reading of one such point.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "src/backup/chain.h"
#include "src/transfer/export/change_fold.h"

namespace dyno {

class RestorePoint {
 public:
  struct Extras {
    std::vector<std::string> libraries;  // Their code.
    std::string indexes;                 // What FT._DUMP gives.
    std::string users;                   // The lines of ACL LIST.
  };
  using Wanted = std::function<bool(std::string_view key)>;

  // `end` is a mark of the chain. The point has what came before `until_ms`.
  RestorePoint(const Chain& chain, ChainMark end, int64_t until_ms);

  // For people.
  [[nodiscard]] std::string text() const;
  [[nodiscard]] const std::filesystem::path& folder() const { return parts_.back().folder; }
  [[nodiscard]] int64_t until_ms() const { return until_ms_; }
  [[nodiscard]] uint64_t size() const;
  // The database of the FLUSHDB that it comes just before, if it does.
  [[nodiscard]] std::optional<int> flushed_db() const;
  // Those that read() reads, each with the bytes that it needs.
  [[nodiscard]] std::vector<std::pair<std::filesystem::path, uint64_t>> files() const;
  // Reads and checks all its files. Returns the error.
  [[nodiscard]] std::string read(const Wanted& wanted, ChangeFold& fold, Extras* extras,
                                 const ChangeFold::Progress& progress) const;

 private:
  // What the point has of one chain.
  struct Part {
    std::filesystem::path folder;
    uint64_t base_size = 0;  // 0: it is an incremental backup.
    ChainMark end;
    SlotDigests::Slots slots;  // Those that all later parts have kept.
  };

  [[nodiscard]] static std::string read_base(const Part& part, const Wanted& wanted,
                                             ChangeFold& fold, Extras* extras,
                                             const ChangeFold::Progress& progress);
  [[nodiscard]] static std::string read_commands(const Part& part, const Wanted& wanted,
                                                 ChangeFold& fold, Extras* extras,
                                                 const ChangeFold::Progress& progress);

  std::vector<Part> parts_;  // Oldest first.
  std::string damage_;       // Some are missing.
  HashRule rule_{0};
  std::optional<ChainMark> users_;
  std::optional<ChainMark> indexes_;
  int64_t until_ms_;
};

class BackupListing {
 public:
  // Returns the error.
  [[nodiscard]] std::string read(const std::filesystem::path& directory);
  // Instead of that, oldest first.
  void add(Chain chain) { chains_.push_back(std::move(chain)); }

  // A line for each chain, and for each flush and damage in it.
  [[nodiscard]] std::string text() const;
  // `time` is as --time takes it. Nothing, with `error` set, if it is malformed or not covered.
  [[nodiscard]] std::optional<RestorePoint> find(std::string_view time, std::string* error) const;

 private:
  // Or else the last instant that a chain has of it.
  [[nodiscard]] std::optional<RestorePoint> end_of(int64_t second) const;
  [[nodiscard]] std::optional<RestorePoint> before_last_flush() const;
  // Whether damage may hide a later instant than `point`, up to the end of that second.
  [[nodiscard]] bool may_hide_later(const RestorePoint& point, int64_t second) const;

  std::vector<Chain> chains_;  // Oldest first.
};

}  // namespace dyno
