// SPDX-License-Identifier: Apache-2.0
//
// Where the values of cold keys are on disk, for spill.h. One kind writes values when they leave
// memory (scratch_values.h); the other has them on disk in any case (kept_values.h).
//
// Thread-safe, provided that the keys' slots are locked where required.
#pragma once

#include <cstddef>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/disk/cold_value.h"
#include "engine/disk/store/rocks_store.h"
#include "engine/execution/context.h"
#include "protocol/token.h"
#include "src/clients/awaited_value.h"

namespace dyno {

class ValueStore {
 public:
  // A value on its way to disk.
  struct Leaving {
    ColdName name;
    std::string mark;         // Changes whenever the value does; may be empty.
    size_t memory_bytes = 0;  // Its approximate memory.
  };
  // A value on its way back.
  struct Returning {
    ColdName name;
    std::string bytes;    // The bytes that were read.
    std::string failure;  // Why it cannot be read; empty if it can.
    LooseValue value;     // What make() has built, if anything.
  };

  virtual ~ValueStore() = default;

  // Fills in all but the name for the value of a key that is not cold. False if the value must stay
  // in memory. REQUIRES: the slot is locked.
  [[nodiscard]] virtual bool mark(Key& key, Leaving* value) = 0;
  // False while the disk fails and lacks the value.
  [[nodiscard]] virtual bool may_leave(const Leaving& value) = 0;
  // When it returns, the values with these marks are on disk, as safely as others are there. It may
  // change marks; the new ones are then those of the same values. Called by one thread, from time
  // to time also without values. If the disk fails, it removes the values that the disk lacks.
  // REQUIRES: no slot is locked.
  virtual void write(std::vector<Leaving>& values) = 0;
  // One of these values has left memory. REQUIRES: the slot is locked.
  virtual void note_left(const ColdName& /*name*/) {}
  // Reads the records of these values: several small ones, or a large one.
  void read(std::span<Returning> values);
  // Does the work that would take long under the lock of the key's slot. Calls `pause` from time to
  // time. REQUIRES: no slot is locked.
  virtual void make(Returning& value, const std::function<void()>& pause) = 0;
  // The same while the key's slot is locked. It may spoil a make() of that key that is under way.
  virtual void make_at_once(Returning& value) {
    make(value, [] {});
  }
  // Gives a cold key its value. False, without any change, if the value is not this key's.
  // REQUIRES: the slot is locked.
  [[nodiscard]] virtual bool restore(Key& key, Returning& value) = 0;
  // As in cold_keys.h.
  virtual void forget(const ColdName& name) = 0;
  virtual void forget_all() = 0;

 protected:
  // The store has a record for each value, under the name of its key.
  explicit ValueStore(RocksStore& records) : records_(records) {}

 private:
  RocksStore& records_;
};

}  // namespace dyno
