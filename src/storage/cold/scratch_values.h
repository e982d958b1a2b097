// SPDX-License-Identifier: Apache-2.0
//
// Values that are on disk only while their keys are cold (storage.mode = spill): they are written
// when they leave memory, erased when they are no longer needed, and void when the process ends. A
// value that comes back keeps its record until it changes, and can leave again without being
// written.
//
// Records to be erased are collected. The writing thread erases them before it writes the values of
// its next batch, so an erasure never hits a later value of the same key. While the disk takes no
// data, commands that write are refused with the reason.
//
//   record of a key  := bytes                       of its value (cold_value.h)
//   other record     := part                        of a long string (string_parts.h), under the
//                                                   name number:u64 index:u64 (big-endian)
//
// Each such value has its own number. Memory knows each key's number, and how many parts there are.
#pragma once

#include <cstdint>
#include <functional>
#include <mutex>
#include <span>
#include <string>
#include <unordered_map>
#include <vector>

#include "engine/disk/store/rocks_store.h"
#include "engine/disk/string_parts.h"
#include "engine/replica/replica.h"
#include "src/storage/cold/scratch_space.h"
#include "src/storage/cold/value_store.h"
#include "src/storage/host/storage_context.h"

namespace dyno {

class ScratchValues final : public ValueStore {
 public:
  explicit ScratchValues(const StorageContext& context);

  // For a node that had this mode before: deletes what is left.
  static void remove_former(const StorageContext& context);
  // Empties the directory. Returns why it cannot be used.
  [[nodiscard]] std::string open();

  struct Figures {
    uint64_t written = 0;  // Values that had no copy.
    uint64_t written_bytes = 0;
    uint64_t failures = 0;
    uint64_t forgotten_lost = 0;  // Records that were not erased because there were too many.
    std::string write_failure;    // Why the disk takes no values at the moment.
    int64_t failing_since_ms = 0;
    RocksStore::Figures store;
  };
  [[nodiscard]] Figures figures() const;

  // --- ValueStore ---
  [[nodiscard]] bool mark(Key& key, Leaving* value) override;
  [[nodiscard]] bool may_leave(const Leaving& value) override;
  void write(std::vector<Leaving>& values) override;
  void make(Returning& value, const std::function<void()>& pause) override;
  [[nodiscard]] bool restore(Key& key, Returning& value) override;
  void forget(const ColdName& name) override;
  void forget_all() override;

 private:
  // A value that is on disk in parts.
  struct Parts {
    uint64_t number = 0;
    uint32_t count = 0;
  };
  // Records that are no longer needed.
  struct Forgotten {
    bool has_all = false;  // All records, to be erased before the others.
    std::vector<ColdName> names;
    std::vector<Parts> parts;
    [[nodiscard]] bool is_empty() const { return !has_all && names.empty() && parts.empty(); }
  };

  [[nodiscard]] bool is_failing() const;
  // Returns false if the disk does not take them.
  [[nodiscard]] bool try_write(std::vector<Leaving>& values);
  // The values in memory no longer count on their copies, and all records are to be erased.
  void give_up_copies();
  // Erases records, and writes the values that are stored whole.
  [[nodiscard]] std::string write(const Forgotten& forgotten, const std::vector<Leaving>& values);
  // Writes a value that is stored in parts, unless it changes meanwhile.
  [[nodiscard]] std::string write_parts(Leaving& value);
  // Returns why the disk did not take the parts; `is_whole`: it has all of them.
  [[nodiscard]] std::string save_parts(const ColdName& name, Parts* parts, bool* is_whole);
  void forget(Forgotten forgotten);
  void note_write(const std::string& failure);

  const StorageContext& context_;
  RocksStore store_;
  ScratchSpace space_;  // Used by the writing thread only, as are the next four.
  uint64_t next_number_ = 0;
  int64_t written_us_ = 0;  // When values were last written.
  int64_t failed_us_ = 0;   // When the disk last refused something.
  bool has_records_ = false;
  mutable std::mutex mutex_;
  Forgotten forgotten_;  // Guarded by mutex_, as is what follows.
  std::unordered_map<ColdName, Parts, ColdNameHash> parts_;
  Figures figures_;
};

}  // namespace dyno
