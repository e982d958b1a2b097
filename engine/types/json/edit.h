// SPDX-License-Identifier: Apache-2.0
//
// One change that a command wants, before it has a version. Its fact depends on that, so where
// timestamps are kept, the edit travels as an effect, and is made by whoever draws them (parts.h).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "engine/keyspace/effect.h"
#include "engine/types/json/document.h"

namespace dyno::json {

struct Edit {
  enum class Form : uint8_t {
    kRoot,    // The key has been given a new root. Nothing is left to do.
    kSet,     // `value` replaces what is at the address, or becomes a member. Not for the root.
    kRemove,  // Not for the root.
    kInsert,  // `value` comes before the element at `index` of the array. There is an ID for it.
    kAdd,     // `amount` is added to the number, which gives `value`.
    kOpen,    // A missing member becomes an empty object.
    kEmpty,   // The root has lost its last item, and the key is about to go.
  };

  Form form = Form::kRoot;
  std::string_view address = {};
  Packed value = {};
  size_t index = 0;
  Packed amount = {};
};

[[nodiscard]] Effect effect_of(const Edit& edit);
[[nodiscard]] Edit edit_of(const Effect& effect);

// The ID for an element before the one at `index`; nothing if the array must first be written anew.
[[nodiscard]] std::optional<std::string> id_before(const Value& array, size_t index, Version birth);

struct MadeEdit {
  // With views of the edit, or of `address`. A write with an empty address has replaced the root.
  Fact fact;
  bool is_kept = true;  // See Document::erase().
  std::string address;
};
// REQUIRES: the version is later than all of the document, and the edit is no kEmpty.
void make_edit(Document& document, const Edit& edit, Version version, uint32_t actor,
               MadeEdit* out);

}  // namespace dyno::json
