// SPDX-License-Identifier: Apache-2.0
//
// The records of a store (rocks_store.h), and their changes.
//
//   key     := slot:u16 database name        of a key of the data set; see protocol/database.h
//            | 0xffff name                   of another record; no slot has that number
//   changes := change*
//   change  := replaces:u8 key_size:u32 size:u32 key bytes
//
// The slot is big-endian, so that its records are adjacent; sizes are little-endian. A change
// either replaces the record, with no bytes by nothing, or is an entry to be folded into it
// (delta_fold.h).
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <shared_mutex>
#include <span>
#include <string>
#include <string_view>

#include "engine/replica/delta/flush_map.h"
#include "engine/replica/delta/stamp.h"
#include "protocol/token.h"

namespace dyno {

struct RecordKey {
  static constexpr SlotIndex kOther = 0xffff;
  static_assert(kSlotCount <= kOther);
  // Other records whose names begin so come and go all the time.
  static constexpr std::string_view kPassingPrefix = "log:";

  [[nodiscard]] static RecordKey other(std::string_view name) { return {kOther, 0, name}; }
  // The name points into `bytes`.
  [[nodiscard]] static RecordKey read(std::string_view bytes);
  void append_to(std::string* bytes) const;
  [[nodiscard]] std::string bytes() const;
  [[nodiscard]] size_t byte_count() const;
  friend bool operator==(const RecordKey&, const RecordKey&) = default;

  SlotIndex slot = 0;
  int db = 0;
  std::string_view name;
};

// A name for the record with that number: its eight bytes, big-endian, so that names sort alike.
[[nodiscard]] std::string numbered_name(uint64_t number);
[[nodiscard]] uint64_t number_of_name(std::string_view name);

struct Change {
  static void append(const RecordKey& key, std::string_view bytes, bool replaces,
                     std::string* changes);
  // All but the bytes, of which there are `size`.
  static void append_head(const RecordKey& key, size_t size, bool replaces, std::string* changes);
  // Takes the first change off `changes`; nothing if it is malformed. The views point into them.
  [[nodiscard]] static std::optional<Change> take(std::string_view* changes);
  // REQUIRES: a change that take() has accepted begins there.
  [[nodiscard]] static Change at(const char* first);

  std::string_view key;
  std::string_view bytes;
  bool replaces = false;
};

// Folds the entries of records, and drops what is older than a flush. Thread-safe.
class RecordFold {
 public:
  // Called before anything is folded.
  void set_hash_rule(const HashRule& rule) { hash_rule_ = rule; }
  // Returns all flushes that are known then.
  FlushMap raise_flushes(const FlushMap& more);
  // Forgets those of all other tokens, so that what they hid is there again. Returns the rest.
  FlushMap keep_flushes(std::span<const TokenRange> ranges, int db);
  // 0 if the record's key was never flushed, or it has none.
  [[nodiscard]] Stamp flushed(std::string_view key) const;

  // Sets `out` to the folded entries. `is_first` as in FoldBounds. False if they are refused.
  [[nodiscard]] bool fold(std::string_view key, std::span<const std::string_view> entries,
                          bool is_first, std::string* out);
  // For a record without new entries, which is not folded otherwise. False if it stays as it is.
  [[nodiscard]] bool drop_flushed(std::string_view key, std::string_view frame, std::string* out);
  // The one change that does what those of one key do in their order; nothing if they are refused.
  // Its bytes are theirs, or in `room`. REQUIRES: there is at least one.
  [[nodiscard]] std::optional<Change> join(std::span<const Change> changes, std::string* room);

  // How often entries were refused.
  [[nodiscard]] uint64_t refused() const { return refused_.load(); }

 private:
  HashRule hash_rule_{0};
  mutable std::shared_mutex mutex_;
  FlushMap flushes_;  // Guarded by mutex_.
  std::atomic<uint64_t> refused_{0};
};

}  // namespace dyno
