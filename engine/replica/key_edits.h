// SPDX-License-Identifier: Apache-2.0
//
// The before-image of a collection or a long string that is changed in place: which of its elements
// were changed, and what they were. To undo the changes, KeyMerge::retract() takes those elements
// out as if they had never been written, and then `facts` are merged. The key's slot is locked.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <unordered_set>
#include <vector>

#include "engine/replica/delta/delta.h"

namespace dyno {

class KeyState;
class Replica;

struct KeyEdits {
  struct Patch {
    size_t offset;
    std::string bytes;
  };
  struct ItemOrder {
    bool operator()(const ItemId& a, const ItemId& b) const { return comes_before(a, b); }
  };

  // `string_bytes` is the length of a string.
  KeyEdits(Replica& of, const KeyState& state, size_t string_bytes);

  // Only the first call for an element or an item counts. Unless the element `may_exist`, the value
  // is not looked at: it may have the new one already. A member that may exist does.
  void keep_element(KeyState& state, std::string_view name, bool may_exist);
  void keep_item(KeyState& state, size_t index, std::string_view value);
  void note_new_item(const ItemId& id) { items.insert(id); }
  // As a delta that needs the pages that retract() does (missing_values.h). Valid as long as this.
  [[nodiscard]] Delta reach(int db, std::string_view name) const;

  Replica& replica;
  const Type type;
  const Stamp type_stamp;
  const Stamp deadline_stamp;
  const int64_t deadline_ms;
  const bool is_blessed;
  // These four are for a string.
  const Stamp base;
  const Stamp latest;
  const size_t size;
  std::vector<Patch> patches;

  std::unordered_set<std::string> names;
  std::vector<std::string_view> elements;  // Those names, in the order of their first changes.
  std::set<ItemId, ItemOrder> items;
  FrameWriter facts;
};

}  // namespace dyno
