// SPDX-License-Identifier: Apache-2.0
//
// Returns the disk space of a scratch store. RocksDB keeps erased records until enough others are
// written, which may be never. So the files are rewritten once half of their records are erased, or
// ones that took half of their space.
#pragma once

#include <atomic>
#include <cstdint>
#include <string>
#include <unordered_map>

#include "engine/disk/store/rocks_store.h"
#include "src/os/side_thread.h"
#include "src/stats/log.h"

namespace dyno {

// For the thread that writes the store.
class ScratchSpace {
 public:
  ScratchSpace(RocksStore& store, const Log& log) : store_(store), log_(log) {}
  // Ends a rewrite that is running.
  ~ScratchSpace() { store_.end_compacting(); }
  ScratchSpace(const ScratchSpace&) = delete;
  ScratchSpace& operator=(const ScratchSpace&) = delete;

  // Deletes the scratch store that an earlier process has left there, if any. If that fails, so
  // does opening another in its place. REQUIRES: no process uses it.
  static void remove_former(const std::string& path);

  // As RocksStore::write(). It estimates the bytes of records; the caller counts them.
  [[nodiscard]] std::string write(RocksStore::Batch& batch);
  void note_written(uint64_t records) { records_ += records; }
  void note_erased(uint64_t records) { erased_ += records; }
  // Begins a rewrite on a thread of its own, if that is worth it.
  void reclaim();
  // As RocksStore::erase_all(), without waiting for a rewrite.
  [[nodiscard]] std::string erase_all();

 private:
  RocksStore& store_;
  const Log& log_;
  uint64_t records_ = 0;                              // In the files, whether erased or not.
  uint64_t erased_ = 0;                               // Those of them that are.
  std::unordered_map<size_t, size_t> sampled_bytes_;  // By the key's hash; some 40 bytes each.
  uint64_t live_bytes_ = 0;                           // Before compression, as is the next.
  uint64_t erased_bytes_ = 0;
  std::atomic<bool> is_due_{false};
  SideThread rewriting_{"rewrite"};  // Ends first.
};

}  // namespace dyno
