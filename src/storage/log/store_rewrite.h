// SPDX-License-Identifier: Apache-2.0
//
// One replacement of a damaged store with one that is written from memory. Nothing else writes to
// the store meanwhile, but memory goes on changing.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "engine/disk/store/rocks_store.h"
#include "engine/replica/replica.h"
#include "src/storage/log/dirty_slots.h"
#include "src/storage/log/record_writer.h"

namespace dyno {

class StoreRewrite {
 public:
  struct Order {
    std::string reason;  // For clients.
    // For a value that is only on disk, and cannot be read: why not to go on without it.
    std::function<std::string(const RecordKey& key, const std::string& why)> give_up;
    bool is_only_copy = false;  // No replica would complete a command that a crash tears.
  };
  // What has happened in memory since the store was last written.
  struct Missed {
    uint64_t position = 0;  // Grows with each change.
    DirtySlots slots;
    Stamp horizon = 0;
  };
  // The successor may have some of the missed frames, and none may be applied twice. So from the
  // first call on, they may only be written from memory.
  using Look = std::function<Missed()>;

  // The order must outlive this.
  StoreRewrite(const Order& order, Replica& replica, RocksStore& store, RecordWriter& writer)
      : order_(order), replica_(replica), store_(store), writer_(writer) {}

  [[nodiscard]] const std::string& reason() const { return order_.reason; }
  // `position` is that of Missed now.
  void run(uint64_t position, const Look& look);
  // Why the store is still the old one; empty if it is not.
  [[nodiscard]] const std::string& failure() const { return failure_; }

 private:
  [[nodiscard]] std::string fill(RocksStore& successor, uint64_t position, const Look& look);
  [[nodiscard]] std::string copy_slots(RocksStore& successor, RocksStore::Batch* batch);

  const Order& order_;
  Replica& replica_;
  RocksStore& store_;
  RecordWriter& writer_;
  std::string failure_;
};

}  // namespace dyno
