// SPDX-License-Identifier: Apache-2.0
//
// A filter in Redis' formats: the RDB object, and the header that BF.SCANDUMP begins with.
//
//   object := items layers options expansion layer*                       rdb_module.h, version 4
//   layer  := capacity error:f64 hashes bits_per_item:f64 bits exponent bytes:string items
//
//   header := items:u64 layers:u32 options:u32 expansion:u32 link*        little-endian
//   link   := bytes:u64 bits:u64 items:u64 error:f64 bits_per_item:f64 hashes:u32 capacity:u64
//             exponent:u8
//
// Options and expansion are those of the last layer. A value that leaves memory for a while has
// version 1023, where each layer goes on with: options expansion born number stamp, the number of
// its counts, and for each the actor and the items.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "engine/types/bloom/filter.h"

namespace dyno::bloom {

inline constexpr std::string_view kModuleName = "MBbloom--";

// See RdbOps.
uint16_t save_filter(const Filter& filter, bool is_exact, std::string* out);
[[nodiscard]] std::unique_ptr<Filter> load_filter(std::string_view* bytes,
                                                  uint64_t string_bytes_max);

[[nodiscard]] std::string header_of(const Filter& filter);
// A filter whose bits are all 0. Null if the bytes are no header.
[[nodiscard]] std::unique_ptr<Filter> filter_of_header(std::string_view header);

}  // namespace dyno::bloom
