// SPDX-License-Identifier: Apache-2.0
//
// How a command changes a sketch. The editor notes what each cell had before, and records that as
// one effect, of which parts.cc makes the delta and the before-image.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "engine/execution/context.h"
#include "engine/types/sketches/sketch.h"

namespace dyno::sketches {

// The `count` of a kPart effect, which is recorded after the change.
enum class Change : uint8_t {
  kCreated,  // The whole sketch is new.
  kEdited,   // value: the sketch's birth as a u64, and the cells as they were (cell_list.h).
};

class Editor {
 public:
  // REQUIRES: the key has a sketch, and finish() is called before anything else uses it.
  explicit Editor(Key& key);
  // For a sketch that is in no key yet.
  explicit Editor(Sketch& fresh) : sketch_(fresh), own_(fresh.first_share()) {}
  Editor(const Editor&) = delete;
  Editor& operator=(const Editor&) = delete;

  [[nodiscard]] const Sketch& sketch() const { return sketch_; }
  // The number of this rack's share.
  [[nodiscard]] uint32_t own() const { return own_; }

  void write(uint32_t table, uint64_t offset, std::string_view bytes);
  template <class T>
  void put(uint32_t table, uint64_t offset, const T& value) {
    write(table, offset, {reinterpret_cast<const char*>(&value), sizeof(T)});
  }
  // Changes Sketch::sum() by that much.
  void add_to_sum(uint64_t offset, int64_t amount);
  void put_text(uint64_t index, std::string_view text);

  // Records what has changed. The command still calls Key::changed().
  void finish();

 private:
  void replace(const Cell& old, std::string_view bytes);

  Sketch& sketch_;
  uint32_t own_;
  Key* recording_ = nullptr;
  std::string before_;
};

}  // namespace dyno::sketches
