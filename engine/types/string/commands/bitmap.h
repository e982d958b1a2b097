// SPDX-License-Identifier: Apache-2.0
//
// Declarations that the files of the bitmap commands share.
#pragma once

#include <cstdint>
#include <string_view>

#include "engine/execution/context.h"
#include "engine/types/bitmap/sparse_bitmap.h"

namespace dyno {

// Reads an offset in bits. With `multiple` > 0 it may be "#n", the nth field of that many bits.
// Replies with an error and returns false if it is not an integer, negative, or beyond the largest
// string.
[[nodiscard]] bool read_bit_offset(Context& context, std::string_view text, int multiple,
                                   int64_t* offset);

// True if the key is missing, a string or a sparse bitmap. Otherwise answers WRONGTYPE.
[[nodiscard]] inline bool allows_bits(Key& key) {
  return key.is(bitmap::kSparseBitmap) || key.allows(Type::kString);
}
// The same before a write. It first makes the key a sparse bitmap if the setting says so.
[[nodiscard]] bool prepare_bits(Key& key);

inline constexpr KeyEvent kSparseBitsSet{"setbit", kBitmapEvent};

// Bodies of BITFIELD and BITFIELD_RO.
void bitfield(Context& context);
void bitfield_ro(Context& context);

}  // namespace dyno
