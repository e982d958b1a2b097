// SPDX-License-Identifier: Apache-2.0
//
// The folder in storage.path through which chains go to a bucket. It has the chains that are being
// written or uploaded, and the outlines (bucket_chains.h) of those that they build on. So recording
// goes on while the store is away, and an incremental backup can build on another node's chain.
//
// It is emptied when this object ends, and what has not been uploaded by then is lost.
// Used by one thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "src/backup/bucket_chains.h"
#include "src/backup/chain_upload.h"
#include "src/backup/chain_writer.h"

namespace dyno {

class Staging {
 public:
  // `goes_on` ends the calls that wait for the store.
  Staging(const TransferContext& context, const S3Access& access, Bucket::GoesOn goes_on);
  ~Staging();

  // Comes first. Caches may share a storage.path, so it takes the first folder that no other
  // process has locked. Returns the error.
  [[nodiscard]] std::string claim();
  [[nodiscard]] const std::filesystem::path& directory() const { return directory_; }

  // Comes before chains are begun, and fetches the outlines of the newest one. It does nothing from
  // a success until stand_by(). Returns the error.
  [[nodiscard]] std::string prepare();
  // While another node records. Now and then it asks the store. Returns why it cannot be used.
  [[nodiscard]] std::string stand_by();
  // Is called often with the chains that are being written, or null. Uploads them, and completes
  // the uploads of earlier ones.
  void follow(const ChainWriter* current, const ChainWriter* next);
  // Gives the uploads some seconds to complete, unless they fail. REQUIRES: no chain is written.
  void drain();
  // With a thread of its own. False if the last call is still at work.
  bool remove_expired();

  // The newest second that the bucket is known to have; 0: none.
  [[nodiscard]] int64_t last_second() const { return last_second_; }
  // Null before follow() has seen it.
  [[nodiscard]] const ChainUpload* upload_of(const std::filesystem::path& folder) const;
  // Of any upload.
  [[nodiscard]] std::string error() const;
  // Why nothing more may be written, if so: the data needs the rest of the disk.
  [[nodiscard]] std::string lack_of_room() const;

 private:
  [[nodiscard]] std::string fetch_line(std::string name);
  // The names of the chains in the lines of all uploads.
  [[nodiscard]] std::set<std::filesystem::path> in_use() const;
  void remove_unused() const;
  void clear() const;

  const TransferContext& context_;
  std::filesystem::path directory_;
  int lock_fd_ = -1;
  BucketChains chains_;
  std::vector<std::unique_ptr<ChainUpload>> uploads_;
  std::filesystem::path current_;  // The last chain that has been the current one.
  int64_t last_second_ = 0;
  bool is_prepared_ = false;
  int64_t next_probe_us_ = 0;
  std::string probe_error_;

  std::atomic<bool> is_stopping_{false};
  std::atomic<bool> is_removing_{false};
  std::thread remover_;
};

}  // namespace dyno
