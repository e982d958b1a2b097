// SPDX-License-Identifier: Apache-2.0
//
// The values of a node that keeps all its data on disk (storage.mode = durable). Each key's state
// is already there, so a value leaves memory without being written. First, however, everything
// about its key must be synced, whatever storage.fsync promises to clients: after a failure the log
// is opened again as after a crash (write_log.h), and only what is in memory is then written again.
// While the disk fails, only those may leave that have come back since, and are unchanged.
#pragma once

#include <cstdint>
#include <functional>
#include <mutex>
#include <span>
#include <string>
#include <unordered_map>
#include <vector>

#include "engine/disk/state_loader.h"
#include "engine/replica/replica.h"
#include "src/storage/cold/value_store.h"
#include "src/storage/log/write_log.h"

namespace dyno {

class KeptValues final : public ValueStore {
 public:
  KeptValues(Replica& replica, RocksStore& store, WriteLog& log)
      : ValueStore(store), replica_(replica), store_(store), log_(log), loader_(replica) {}

  // --- ValueStore ---
  [[nodiscard]] bool mark(Key& key, Leaving* value) override;
  [[nodiscard]] bool may_leave(const Leaving& value) override;
  void write(std::vector<Leaving>& values) override;
  void note_left(const ColdName& name) override;
  void make(Returning& value, const std::function<void()>& pause) override;
  void make_at_once(Returning& value) override;
  [[nodiscard]] bool restore(Key& key, Returning& value) override;
  void forget(const ColdName&) override {}
  void forget_all() override {}

 private:
  [[nodiscard]] std::string mark_of(const Key& key);
  // False if the disk fails.
  [[nodiscard]] bool sync();
  [[nodiscard]] bool is_unchanged(const Leaving& value);

  Replica& replica_;
  RocksStore& store_;
  WriteLog& log_;
  StateLoader loader_;
  uint64_t synced_ = 0;  // Used by the writing thread only: position up to which all is synced.
  std::mutex mutex_;
  // The marks of values in memory as they came back while the disk failed. Guarded by mutex_.
  std::unordered_map<ColdName, std::string, ColdNameHash> returned_;
};

}  // namespace dyno
