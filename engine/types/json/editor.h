// SPDX-License-Identifier: Apache-2.0
//
// Changes a key's document for one command, and records the effects.
//
// Where other racks write too, every edit stays a fact of its own, so that it merges with theirs.
// Elsewhere the document is packed anew once its edits outweigh it.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>

#include "engine/execution/context.h"
#include "engine/types/json/edit.h"
#include "engine/types/json/entry_form.h"

namespace dyno::json {

// Each change ends all views of the document, and no argument may be one. Addresses stay valid,
// except for those below a value that is set or removed, or an array that gets an element.
class Editor {
 public:
  // The key is missing, or of the type. A missing one must first be set at its root.
  explicit Editor(Key& key);

  // None if nothing is there.
  [[nodiscard]] Value find(std::string_view address) const {
    return value_in(key_.entry()).find(address);
  }

  // Replaces a value, or adds a member to an object.
  void set(std::string_view address, Packed value);
  // Adds a member, so that an object keeps the members that other racks give it at the same time.
  void create(std::string* address, Packed value);
  // REQUIRES: a value other than the root is there.
  void remove(std::string_view address);
  // Before the element at `index` of the array, or at its end.
  void insert(std::string_view address, size_t index, Packed value);
  // `result` is the number with the amount added.
  void add(std::string_view address, const Number& amount, const Number& result);

  // Ends the command's changes, and publishes the event if there were any.
  void finish(std::string_view event);
  // In place of all else: removes these addresses, which are all items of the root, and the key. If
  // another rack adds an item at the same time, the document returns with that.
  void empty(std::span<const std::string> addresses);

 private:
  void make(const Edit& edit);
  // Sets a value inside the key's packed one. False if it is not small, or is shared.
  bool splice(std::string_view address, Packed value);
  void record_root();

  Key& key_;
  const bool is_shared_;
  bool is_changed_ = false;
  bool is_root_unrecorded_ = false;
};

}  // namespace dyno::json
