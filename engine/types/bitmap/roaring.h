// SPDX-License-Identifier: Apache-2.0
//
// The ones of a bitmap in the portable 64-bit format of Roaring, which Redis has in RDB files
// (github.com/RoaringBitmap/RoaringFormatSpec). Numbers are little-endian.
//
//   bitmap    := buckets:u64 (high:u32 bucket)*                      a bucket has 2^32 bits
//   bucket    := cookie (key:u16 ones_less_1:u16)* offset:u32* container*
//   cookie    := 12346:u32 containers:u32
//              | 12347:u16 containers_less_1:u16 has_runs:bit*       under 4, there are no offsets
//   container := position:u16*                                       up to 4,096 ones
//              | word:u64[1024]                                      the lowest bit first
//              | runs:u16 (first:u16 length_less_1:u16)*
#pragma once

#include <string>
#include <string_view>

#include "engine/types/bitmap/sparse_bitmap.h"

namespace dyno::bitmap {

// The result depends only on the bits.
[[nodiscard]] std::string write_roaring(const SparseBitmap& bitmap);

// False if the bytes are malformed, or have ones beyond the size that the builder was given.
[[nodiscard]] bool read_roaring(std::string_view bytes, BitmapBuilder* builder);

}  // namespace dyno::bitmap
