// SPDX-License-Identifier: Apache-2.0
//
// Everything below memory, as storage.mode asks for it: opens the parts in their order, watches the
// disk, and stops them. With mode `off` it has no parts.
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
