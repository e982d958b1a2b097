// SPDX-License-Identifier: Apache-2.0
//
// Redis' packed encodings as they lie inside a DUMP payload: listpack, ziplist, intset, zipmap.
// They are only read, never stored: their elements are taken out one by one.
//
//   listpack := bytes:u32 count:u16 item* ff        item := encoding content back-length
//   ziplist  := bytes:u32 tail:u32 count:u16 item* ff   item := previous-length encoding content
//   intset   := width:u32 count:u32 integer*        ascending
//   zipmap   := count:u8 (size field size unused:u8 value byte[unused])* ff   size := u8 | fe u32
//
// All little endian, but for some lengths inside items. The count may be unknown: 65535, or 254.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>

namespace dyno {

// One item: a text, or an integer.
struct BlobItem {
  bool is_integer = false;
  std::string_view text;
  int64_t integer = 0;
};
using VisitBlobItem = std::function<void(const BlobItem&)>;

// Each visits the items in order. False when any byte of the blob is invalid, headers and
// back-lengths included; items before it may have been visited. Texts are views into the blob. Safe
// on any bytes.
[[nodiscard]] bool read_listpack(std::string_view blob, const VisitBlobItem& visit);
[[nodiscard]] bool read_ziplist(std::string_view blob, const VisitBlobItem& visit);
[[nodiscard]] bool read_intset(std::string_view blob, const VisitBlobItem& visit);
[[nodiscard]] bool read_zipmap(std::string_view blob, const VisitBlobItem& visit);

}  // namespace dyno
