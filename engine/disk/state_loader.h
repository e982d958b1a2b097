// SPDX-License-Identifier: Apache-2.0
//
// Loads cold values of keys with replicated state. On disk such a value is the frame of that state
// (delta.h), which is there anyway if all writes are persisted. While the key is cold, its stamps
// stay in memory, in the slot's map, and do not change when the value goes or comes back.
//
// A value is built by merging the frame into a separate, empty data set, without locking the node's
// own slots. It belongs to the key if the merged state has the same digest as the state in memory:
// then the stamps of all live elements are equal, and so are their values.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>

#include "engine/disk/cold_value.h"
#include "engine/execution/context.h"
#include "engine/replica/delta/delta.h"
#include "engine/replica/replica.h"

namespace dyno {

// Whether the value of a key with replicated state may leave memory: it must be worth it
// (cold_value.h), and may_be_cold(). The slot is locked. Sets `memory_bytes` to the approximate
// size in memory.
[[nodiscard]] bool may_go(Replica& replica, const Key& key, size_t* memory_bytes);
// Whether collection can do without the value: it needs it for counters, registers and deadlines
// that have passed, but not for tombstones, which may stay for hours.
[[nodiscard]] bool may_be_cold(Replica& replica, const Entry* entry);
// Differs after every write, even one that undoes another: the disk may have only the first of the
// two. REQUIRES: the key exists, and the slot is locked.
[[nodiscard]] Digest written_version(Replica& replica, int db, std::string_view name);

// Thread-safe, except that it must be constructed before other threads access keys, since it has a
// keyspace of its own. REQUIRES: only one load() runs per key at a time.
class StateLoader {
 public:
  explicit StateLoader(Replica& replica);

  // Builds the value from a frame of the key's state; empty if the frame has none. Calls `pause`
  // now and then, since a large value takes long.
  [[nodiscard]] LooseValue load(
      int db, std::string_view name, std::string_view frame,
      const std::function<void()>& pause = [] {});
  // The same without pauses, for a thread that has the lock of the key's slot and so cannot wait
  // for a load() of that key. Such a load() then returns a wrong value, or none.
  [[nodiscard]] LooseValue load_at_once(int db, std::string_view name, std::string_view frame);
  // Gives a cold key the loaded value. Returns false and changes nothing if the value does not
  // match the state in memory. The slot is locked.
  [[nodiscard]] bool give(Key& key, LooseValue& value);

 private:
  // REQUIRES for all three: the key's slot in keyspace_ is locked, except while `pause` runs.
  [[nodiscard]] LooseValue build(int db, std::string_view name, std::string_view frame,
                                 const std::function<void()>& pause);
  void merge_part(const Delta& delta);
  [[nodiscard]] LooseValue take(int db, std::string_view name);

  Replica& replica_;
  Keyspace keyspace_;  // Holds only values being built, like scratch_.
  Executor executor_;
  Replica scratch_;
};

}  // namespace dyno
