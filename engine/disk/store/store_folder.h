// SPDX-License-Identifier: Apache-2.0
//
// The folder of a store (rocks_store.h) as a whole, and how another takes its place, so that a
// crash at any point leaves either of them. For a store in `db`:
//
//   db/salvaged   An empty file: the store lacks writes.
//   db.replaced   Stands for that while `db` is set aside: it would pass for a new store meanwhile.
//   db/ended      In one that was set aside: the Unix time of its last write in ms, in decimal.
//   db/successor  Likewise: the next, if it had one.
//   db.successor  A copy. It is complete if there is the next, and otherwise may lack keys.
//   db.succeeded  What the successor replaces.
//
// Functions return the reason for a failure, empty on success. Whoever moves a folder has closed
// its files.
#pragma once

#include <cstdint>
#include <string>
#include <utility>

namespace dyno {

class StoreFolder {
 public:
  explicit StoreFolder(std::string path) : path_(std::move(path)) {}

  [[nodiscard]] std::string make() const;
  // The same, after it has finished what a crash or a failure has interrupted.
  [[nodiscard]] std::string prepare() const;
  [[nodiscard]] bool has_store() const;

  [[nodiscard]] bool lacks_writes() const;
  [[nodiscard]] std::string note_lack() const;
  void note_repaired() const;

  // Moves it into `folder`, unless that has an earlier one. An empty one that lacks writes remains.
  [[nodiscard]] std::string set_aside(const std::string& folder, int64_t last_write_ms) const;
  // By the times of its files, which opening it changes. Both are 0 if they are not known.
  [[nodiscard]] int64_t written_ms() const;
  // As set_aside() was told first.
  [[nodiscard]] int64_t ended_ms() const;
  // For one that is used after all.
  void forget_end() const;

  [[nodiscard]] std::string successor_path() const { return path_ + ".successor"; }
  [[nodiscard]] bool has_successor() const;
  // One from memory, which may have keys that this store has lost. That of a salvage lacks writes.
  [[nodiscard]] bool has_better_successor() const {
    return has_successor() && !StoreFolder(successor_path()).lacks_writes();
  }
  // Whether there can be one, which may be larger by `spare_bytes`.
  [[nodiscard]] std::string try_successor(uint64_t spare_bytes) const;
  // REQUIRES: the successor is synced. The next prepare() puts it in place.
  [[nodiscard]] std::string yield_to_successor() const;
  // Deletes what is left of that, or of an attempt. REQUIRES: prepare() has succeeded since.
  [[nodiscard]] std::string tidy_up() const;
  // Gives the files further names in a new folder, so that they outlast this one.
  [[nodiscard]] std::string link_into(const std::string& folder) const;
  // The same with a better successor, which goes where set_aside() puts it.
  [[nodiscard]] std::string keep_in(const std::string& folder) const;

 private:
  [[nodiscard]] std::string lack_path() const { return path_ + "/salvaged"; }
  [[nodiscard]] std::string replaced_path() const { return path_ + ".replaced"; }
  [[nodiscard]] std::string ended_path() const { return path_ + "/ended"; }
  [[nodiscard]] std::string old_path() const { return path_ + ".succeeded"; }

  const std::string path_;
};

}  // namespace dyno
