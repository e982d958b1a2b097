// SPDX-License-Identifier: Apache-2.0
//
// Tells whether an earlier copy of a store's files (rocks_store.h) has been put in their place. A
// copy brings back contents and modification times, but no inode, birth time or change time. A
// chown or chmod moves only change times, and is no restore. For a store in `db`:
//
//   db/canary        Three lines: the inode and birth time of this file, those of the link, and
//                    the mark. It is replaced by a new file as the store changes, so that an
//                    earlier text does not fit it.
//   db/canary.link   A symbolic link to it. `cp -a` writes over files just as a chown touches them,
//                    but makes links anew.
//   db/restored      The files are a copy. Made by an operator, in a snapshot, or by inspect().
//
// A copy that is younger than the canary shows in the log, whose times somebody has set.
//
// Functions return the reason for a failure, empty on success. Not thread-safe.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace dyno {

class RestoreDetector {
 public:
  explicit RestoreDetector(std::string path) : path_(std::move(path)) {}

  [[nodiscard]] std::string note_restored() const;

  // Call it before the store is opened, which changes the files.
  [[nodiscard]] std::string inspect();
  // Call it when the store is open.
  void begin();
  // Stays the same while only the store changes the files; empty: it is not known.
  [[nodiscard]] const std::string& mark() const { return mark_; }
  // What shows that the files are a copy; empty: nothing does.
  [[nodiscard]] std::string_view evidence() const { return evidence_; }

  // Outdates all copies that were taken so far, unless the store's log is at the same `position`
  // as at the last call. After a failure the last canary still holds. REQUIRES: it has begun, and
  // the store is open.
  [[nodiscard]] std::string renew(uint64_t position);

 private:
  [[nodiscard]] std::string_view find_evidence() const;
  [[nodiscard]] std::string write_canary(const std::string& link) const;
  [[nodiscard]] std::string restored_path() const { return path_ + "/restored"; }
  [[nodiscard]] std::string canary_path() const { return path_ + "/canary"; }
  [[nodiscard]] std::string link_path() const { return canary_path() + ".link"; }

  const std::string path_;
  std::string mark_;
  std::string_view evidence_;
  std::string folder_;  // Which one it has begun in.
  std::optional<uint64_t> renewed_at_;
};

}  // namespace dyno
