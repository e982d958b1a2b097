// SPDX-License-Identifier: Apache-2.0
//
// The disk of a node. Start here; docs/internals/storage.md has the details.
//
// Commands work on keys in memory. storage.mode says what the disk adds to that:
//
//   off       Nothing.
//   spill     It holds values that memory has no room for, until the process ends.
//   durable   It has every write, so the data survives a restart. Values may leave memory too.
//
// DiskTier opens the parts that the mode needs, notices a disk that hangs, and stops them. This
// folder has the threads and the policies. The files and their formats are in engine/disk/.
//
//                            the keys in memory
//         | each write              ^ after a restart       | ^ when memory is full
//         v                         |                       v |
//   log/  WriteLog            log/  WarmUp            cold/  Spill
//         |                         ^                       | ^
//         v                         |                       v |
//   engine/disk/   the write-ahead log, checkpoints, and RocksDB  <--- scrub/  Scrubber
//
// - log/ takes writes to the disk, and back. Any thread queues the changes that it has made,
//   and one thread appends all that has gathered to the write-ahead log (log/write_log.h). Raft
//   entries, terms and votes take the same way, so the node has one log on disk for all its groups.
//   After a restart, log/warm_up.h reads the keys back into memory, slot by slot.
// - cold/ frees the values of the least recently used keys. A command that needs such a value waits
//   until a reader thread has fetched it (cold/spill.h).
// - scrub/ reads the files in the background. If it finds damage, it has them written anew while
//   memory still has the data (scrub/scrubber.h).
// - host/ is what these parts use of the rest of the process.
//
// Storage (storage.h) owns the parts of the mode `durable`, including snapshots. Read it next, and
// then engine/disk/checkpoint/checkpointer.h.
//
// open() and start() are called before the network threads run, stop() after they have ended. In
// between, any thread may use the parts.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "src/storage/disk_watch.h"
#include "src/storage/host/storage_context.h"

namespace dyno {

class ScratchValues;
class Spill;
class Storage;
class ValueStore;

class DiskTier {
 public:
  explicit DiskTier(StorageContext context);
  ~DiskTier();

  // `ring` is null on a node without one. Returns why the disk cannot be used.
  [[nodiscard]] std::optional<std::string> open(RingListener* ring, int64_t started_ms);
  // Begins to write durable data, and to read it back.
  void start();
  // The single node has founded this ring. REQUIRES: its data is read.
  void found_ring(RingListener& ring);
  // Afterwards everything is on disk.
  void stop();
  // One thread, ten times a second. `forwards`: requests that other racks have sent here so far.
  void look(uint64_t forwards);

  // Null unless data on disk outlives the process.
  [[nodiscard]] Storage* storage() const { return storage_.get(); }
  // Null unless some values may exist only on disk.
  [[nodiscard]] Spill* spill() const { return spill_.get(); }
  // Null unless those values are discarded when the process ends.
  [[nodiscard]] ScratchValues* scratch_values() const { return scratch_values_.get(); }
  // The replicated state of a ring or of durable data; null without either.
  [[nodiscard]] Replica* replica() const;
  // Durable data is still being read back.
  [[nodiscard]] bool is_reading() const;
  [[nodiscard]] bool is_stalled() const { return watch_.is_stalled(); }

 private:
  [[nodiscard]] std::string open_scratch();
  [[nodiscard]] std::string open_durable(int64_t started_ms);
  void start_spill(ValueStore& values);

  StorageContext context_;
  std::unique_ptr<Storage> storage_;
  std::unique_ptr<ScratchValues> scratch_values_;
  std::unique_ptr<Spill> spill_;
  DiskWatch watch_;
};

}  // namespace dyno
