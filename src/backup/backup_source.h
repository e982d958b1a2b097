// SPDX-License-Identifier: Apache-2.0
//
// The backups that a restore reads: those of a directory, or those of a bucket, of which it keeps a
// copy in TMPDIR while it lives.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "src/backup/bucket_chains.h"
#include "src/backup/restore_point.h"

namespace dyno {

class BackupSource {
 public:
  explicit BackupSource(Bucket::GoesOn goes_on) : goes_on_(std::move(goes_on)) {}
  ~BackupSource();
  BackupSource(const BackupSource&) = delete;
  BackupSource& operator=(const BackupSource&) = delete;

  // Comes first. Returns the error.
  [[nodiscard]] std::string open(const BackupTarget& target);
  [[nodiscard]] const BackupListing& listing() const { return listing_; }
  [[nodiscard]] bool is_bucket() const { return chains_.has_value(); }
  // Comes before a point is read. Returns the error. REQUIRES: is_bucket().
  [[nodiscard]] std::string download(const RestorePoint& point,
                                     const BucketChains::Progress& progress);
  // The text with the bucket's URL in place of the copy's path.
  [[nodiscard]] std::string for_people(std::string text) const;

 private:
  [[nodiscard]] std::string read_outlines();

  const Bucket::GoesOn goes_on_;
  std::optional<BucketChains> chains_;
  std::string url_;
  std::filesystem::path copy_;
  BackupListing listing_;
};

}  // namespace dyno
