// SPDX-License-Identifier: Apache-2.0
//
// Cells as the value of a key: their entry, and the changes that are recorded as effects.
//
//   kPart        position = the index; value = the text, or the header's eight bytes
//   kPartErase   position = the index; the header becomes 0
#pragma once

#include <memory>

#include "engine/execution/context.h"
#include "engine/keyspace/value.h"
#include "engine/types/sparse/cells.h"

namespace dyno::sparse {

// What the types that are made of cells differ in.
struct Kind {
  Type type;
  std::string_view encoding_name;
  // Whether a key may have no cells. It then lives by its header.
  bool may_be_empty;
};

// A number as the bytes of a header, or as the name of an index's part.
class WordBytes {
 public:
  explicit WordBytes(uint64_t word) : word_(word) {}
  [[nodiscard]] std::string_view view() const {
    return {reinterpret_cast<const char*>(&word_), sizeof(word_)};
  }

 private:
  uint64_t word_;
};

// REQUIRES: its type is made of cells, and its value is in memory.
[[nodiscard]] inline Cells& cells_in(const Entry* entry) {
  return *entry->large<Cells>();
}
// For a key that is missing or of such a type. A missing one has none.
[[nodiscard]] const Cells& cells_of(const Key& key);

// Without a deadline.
[[nodiscard]] Entry* make_entry(Type type, int db, std::string_view name,
                                std::unique_ptr<Cells> cells);

// Changes a key that exists, and lives no longer than the command.
class CellWriter {
 public:
  explicit CellWriter(Key& key) : key_(key), cells_(cells_in(key.entry())) {}

  // Creates a missing key without cells. False, after an error has been answered, if it may not.
  [[nodiscard]] static bool create(Key& key, Type type);

  [[nodiscard]] const Cells& cells() const { return cells_; }
  // Returns whether the cell is new.
  bool set(uint64_t index, std::string_view text);
  // Returns whether there was one.
  bool erase(uint64_t index);
  void set_header(uint64_t header);
  // Removes the key after its last cell. Nothing else may be called afterwards.
  void erase_empty_key();

 private:
  void will_change(uint64_t index);
  void erase_header();

  Key& key_;
  Cells& cells_;
};

// Whether the effect is that of CellWriter::create(). An array's end has the same one.
[[nodiscard]] inline bool is_creation(const Effect& effect) {
  return effect.kind == EffectKind::kPartErase &&
         static_cast<uint64_t>(effect.position) == kHeaderIndex;
}

// Parts of kValueOps.
void destroy_cells(Entry* entry);
bool destroy_some_cells(Entry* entry, size_t budget);
Entry* copy_cells(const Entry* entry, int db, std::string_view name);
void record_cells(const Kind& kind, Key& key);

template <const Kind& kKind>
inline constexpr ValueOps kValueOps = {
    .length = [](const Entry* entry) { return cells_in(entry).count(); },
    .value_bytes = [](const Entry*) { return sizeof(void*); },
    .destroy = destroy_cells,
    .destroy_some = destroy_some_cells,
    .copy = copy_cells,
    .encoding_name = [](const Entry*) { return kKind.encoding_name; },
    .memory_bytes =
        [](const Entry* entry, size_t) {
          return memory::usable_bytes(entry) + cells_in(entry).memory_bytes();
        },
    .record = [](Key& key) { record_cells(kKind, key); },
};

}  // namespace dyno::sparse
