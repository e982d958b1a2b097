// SPDX-License-Identifier: Apache-2.0
//
// Converts a key's value to the bytes that are on disk while the key is cold, and back. They don't
// include the name, the type, the deadline and the clock, which stay in the entry.
//
//   bytes  := 0 encoding:u8 value              as in the entry (entry.h)
//           | 1 object                         for a large collection (rdb_load.h)
//
// A value so large that saving it would lock its slot for more than about a millisecond is saved in
// parts instead (string_parts.h), or in pages (pager.h).
//
// Only the process that wrote the bytes reads them; they are void when it ends.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "engine/execution/context.h"
#include "engine/keyspace/value.h"
#include "engine/replica/record/slot_digest.h"

namespace dyno {

// No larger value leaves memory as a whole: a command that waits for it should get it within
// seconds.
inline constexpr size_t kColdBytesMax = size_t{256} << 20;  // The approximate size in memory.

// How the value of an entry may go to disk.
enum class DiskForm : uint8_t {
  kNone,   // Not at all: it is too small to be worth a read, too long a string, or a hash with
           // fields that expire, which sweeps must visit.
  kWhole,  // At once, while its slot is locked.
  kParts,  // A long string, in many steps.
  kPages,  // A large collection.
};
// A glance is for the many candidates of a search. It may miss a few long elements among short
// ones, and say kWhole instead of kPages.
enum class Scrutiny : uint8_t { kExact, kGlance };
// Sets `memory_bytes` to the approximate size in memory, unless the result is kNone.
[[nodiscard]] DiskForm disk_form(const Entry* entry, size_t* memory_bytes,
                                 Scrutiny scrutiny = Scrutiny::kExact);

// Appends the value of a key that exists and is not cold. Returns false if its form is not kWhole.
[[nodiscard]] bool save_cold_value(Key& key, std::string* out);

// Restores the value of a cold key; the disk keeps its copy. Returns false and changes nothing if
// the bytes are not a value of the key's type.
[[nodiscard]] bool restore_cold_value(Key& key, std::string_view bytes);

// A value that was built without locking any slot of the node, and does not belong to a key yet.
struct LooseValue {
  OwnedEntry entry;  // With the name of its key.
  Digest state;      // Of the key's replicated state, if it has any.
};

// The same with a complete value, in a time that does not depend on its size. A refused value stays
// in `value`, to be freed after the lock is released.
[[nodiscard]] bool restore_cold_value(Key& key, LooseValue& value);

}  // namespace dyno
