// SPDX-License-Identifier: Apache-2.0
//
// Sparse bitmaps as a data type. In the RDB format (rdb_load.h), from version 17 on:
//
//   object := 33 size:length string            the size in bytes, and the bits as in roaring.h
#include "engine/types/bitmap/roaring.h"
#include "engine/types/data_type.h"
#include "engine/types/rdb_load.h"
#include "engine/types/rdb_ops.h"
#include "engine/types/rdb_save.h"
#include "engine/types/sparse/cell_parts.h"
#include "engine/types/sparse/rdb_codes.h"

namespace dyno::bitmap {
namespace {

uint16_t save(const Entry* entry, std::string* out) {
  const SparseBitmap bitmap(sparse::cells_in(entry));
  out->push_back(kRdbSparseBitmap);
  save_rdb_length(bitmap.size(), out);
  save_rdb_string(write_roaring(bitmap), out);
  return kRdbVersionSparseBitmap;
}

OwnedEntry load(std::string_view* bytes, uint64_t string_bytes_max) {
  bytes->remove_prefix(1);
  const uint64_t size = take_rdb_length(bytes).value_or(UINT64_MAX);
  if (size > kBytesMax) return nullptr;
  const std::optional<std::string> roaring = take_rdb_string(bytes, string_bytes_max);
  BitmapBuilder builder(size);
  return roaring && read_roaring(*roaring, &builder) ? builder.take_nameless_entry() : nullptr;
}

bool is_valid(const KeyPart& part) {
  if (!sparse::is_cell_part(part)) return false;
  if (part.is_gone) return true;
  const uint64_t block = sparse::word_of(part.name);
  if (block == sparse::kHeaderIndex) return sparse::word_of(part.value) <= kBytesMax;
  return block < kBytesMax / kBlockBytes && Block(part.value).is_valid();
}

constexpr RdbOps kRdbOps{
    .save = save, .load = load, .has_code = [](uint8_t code) { return code == kRdbSparseBitmap; }};
constexpr PartFormat kPartFormat{is_valid};

}  // namespace
}  // namespace dyno::bitmap

namespace dyno {

// It has no commands of its own.
extern const DataType kSparseBitmapType{.type = bitmap::kSparseBitmap,
                                        .name = "bitmap",
                                        .title = "Sparse bitmaps",
                                        .group = "bitmap",
                                        .values = &sparse::kValueOps<bitmap::kKind>,
                                        .add_commands = [](CommandTable&) {},
                                        .rdb = &bitmap::kRdbOps,
                                        .format = &bitmap::kPartFormat,
                                        .parts = &sparse::kPartOps<bitmap::kKind>,
                                        .peer_version = kPeerVersion3};

}  // namespace dyno
