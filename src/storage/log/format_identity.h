// SPDX-License-Identifier: Apache-2.0
//
// The identity by which older releases refuse a directory whose data they could not read. The
// directory gets it no later than such data. For the thread that writes the disk.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "engine/disk/store/rocks_store.h"
#include "engine/replica/replica.h"

namespace dyno {

class FormatIdentity {
 public:
  struct Texts {
    std::string with_streams;
    std::string with_further_databases;
    // Given Replica::types_had(), if that has an added type, and whether there are such databases.
    std::function<std::string(uint32_t, bool)> with_types;
  };

  FormatIdentity(Replica& replica, Texts texts) : replica_(replica), texts_(std::move(texts)) {}

  // The directory has got an identity that releases without streams refuse anyway. Any thread.
  void leave() { is_left_.store(true); }

  // Adds the one that the replica's data needs, unless the store has it.
  void add_to(RocksStore::Batch* batch) { add(needed(), batch); }
  // The same for a batch that the store is taken to have from now on, until forget().
  void add_once_to(RocksStore::Batch* batch);
  void forget() { written_ = {}; }

 private:
  // Empty if any will do.
  [[nodiscard]] std::string_view needed();
  void add(std::string_view identity, RocksStore::Batch* batch) const;

  Replica& replica_;
  const Texts texts_;
  std::map<std::pair<uint32_t, bool>, std::string> with_types_;
  std::string_view written_;  // One of those.
  std::atomic<bool> is_left_{false};
};

}  // namespace dyno
