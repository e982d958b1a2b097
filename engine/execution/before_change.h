// SPDX-License-Identifier: Apache-2.0
//
// Hears of a change while the key still has what it replaces, so that the change can be undone
// (replica/undo_log.h). Most effects are recorded too late for that. The key's slot is locked.
#pragma once

#include <cstddef>
#include <string_view>

#include "engine/execution/context.h"

namespace dyno {

class BeforeChange {
 public:
  // Null unless the key is one of a command whose writes may have to be undone.
  [[nodiscard]] static BeforeChange* of(const Key& key) {
    return key.records() ? listener : nullptr;
  }

  // A command that writes has looked the key up. For a type without PartOps::retract, that is all.
  virtual void will_use(Key& key) = 0;
  // The key gets a fresh entry of that type.
  virtual void will_put(Key& key, Type type) = 0;
  // Its value changes in a way that the functions below cannot tell.
  virtual void will_replace(Key& key) = 0;
  // A field, a member or a part, which need not exist.
  virtual void will_change_element(Key& key, std::string_view name) = 0;
  // An item of a list, which is `value` so far.
  virtual void will_change_item(Key& key, size_t index, std::string_view value) = 0;
  // Bytes of a string, which may lie beyond its end.
  virtual void will_patch(Key& key, size_t offset, size_t size) = 0;

 protected:
  ~BeforeChange() = default;

  static constinit inline thread_local BeforeChange* listener = nullptr;
};

}  // namespace dyno
