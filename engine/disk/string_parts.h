// SPDX-License-Identifier: Apache-2.0
//
// Saves and loads strings that are too long to copy while their slot is locked. They are written to
// disk in parts, each a stretch of their bytes, and joined without any lock.
//
// While a string is saved, its entry is marked as having a copy on disk (Entry::has_copy()), and
// every change removes the mark. So the parts form one consistent value if and only if the mark is
// still there after the last one.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "engine/disk/cold_value.h"
#include "engine/execution/context.h"

namespace dyno {

// Saves one string. REQUIRES: the key's slot is locked for each call, but not in between.
class PartSaver {
 public:
  // What can be copied in a fraction of a millisecond.
  static constexpr size_t kPartBytes = size_t{128} << 10;

  // Sets `part` to the next one. Returns false if the value has changed since the last call, or is
  // not one to save in parts.
  [[nodiscard]] bool save(Key& key, std::string* part);
  // All parts have been saved.
  [[nodiscard]] bool is_done() const { return is_done_; }

 private:
  size_t saved_bytes_ = 0;
  bool is_done_ = false;
};

// The value of a key whose parts, joined, are `text`.
[[nodiscard]] LooseValue make_loose_string(int db, std::string_view name, std::string_view text);

}  // namespace dyno
