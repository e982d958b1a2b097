// SPDX-License-Identifier: Apache-2.0
//
// An array in the RDB format (rdb_load.h), from version 14 on:
//
//   object  := 28 count:length inserted (index:length element)*
//   inserted := 0:length | 1:length index:length          the index before the cursor
//   element := 0:length string | 1:length i64 | 2:length f64 | 3:length string      up to 7 bytes
#include "engine/types/array/array.h"
#include "engine/types/byte_reader.h"
#include "engine/types/rdb_load.h"
#include "engine/types/rdb_save.h"
#include "engine/types/sparse/rdb_codes.h"

namespace dyno::array {
namespace {

enum Tag : uint8_t { kText, kInteger, kDouble, kShortText };
constexpr size_t kShortBytesMax = 7;

void save_element(Cell cell, std::string* out) {
  if (cell.is_integer()) {
    save_rdb_length(kInteger, out);
    return append_fixed(out, cell.integer());
  }
  Cell::Buffer buffer;
  const std::string_view text = cell.view(&buffer);
  if (const std::optional<double> number = double_in(text)) {
    save_rdb_length(kDouble, out);
    return append_fixed(out, *number);
  }
  save_rdb_length(text.size() <= kShortBytesMax ? kShortText : kText, out);
  save_rdb_string(text, out);
}

uint16_t save(const Entry* entry, std::string* out) {
  const Cells& cells = sparse::cells_in(entry);
  out->push_back(kRdbArray);
  save_rdb_length(cells.count(), out);
  save_rdb_length(cells.header() != 0 ? 1 : 0, out);
  if (cells.header() != 0) save_rdb_length(cells.header() - 1, out);
  cells.scan({}, [out](uint64_t index, Cell cell) {
    save_rdb_length(index, out);
    save_element(cell, out);
    return true;
  });
  return kRdbVersionArray;
}

std::optional<std::string> take_element(std::string_view* bytes, uint64_t string_bytes_max) {
  const uint64_t tag = take_rdb_length(bytes).value_or(UINT64_MAX);
  if (tag == kText || tag == kShortText) return take_rdb_string(bytes, string_bytes_max);
  ByteReader reader(*bytes);
  const auto number = reader.fixed<int64_t>();
  if (reader.failed() || (tag != kInteger && tag != kDouble)) return std::nullopt;
  *bytes = reader.rest();
  return tag == kInteger ? std::to_string(number) : text_of_double(std::bit_cast<double>(number));
}

std::optional<uint64_t> take_index(std::string_view* bytes) {
  const std::optional<uint64_t> index = take_rdb_length(bytes);
  return index && *index <= kIndexMax ? index : std::nullopt;
}

OwnedEntry load(std::string_view* bytes, uint64_t string_bytes_max) {
  bytes->remove_prefix(1);
  auto cells = std::make_unique<Cells>();
  const uint64_t count = take_rdb_length(bytes).value_or(0);
  const uint64_t has_inserted = take_rdb_length(bytes).value_or(UINT64_MAX);
  if (count == 0 || has_inserted > 1) return nullptr;
  if (has_inserted == 1) {
    const std::optional<uint64_t> inserted = take_index(bytes);
    if (!inserted) return nullptr;
    cells->set_header(*inserted + 1);
  }
  while (cells->count() < count) {
    const std::optional<uint64_t> index = take_index(bytes);
    const std::optional<std::string> text = take_element(bytes, string_bytes_max);
    if (!index || !text || !cells->set(*index, *text)) return nullptr;
  }
  return OwnedEntry(sparse::make_entry(kArray, 0, {}, std::move(cells)));
}

}  // namespace

const RdbOps kRdbOps{
    .save = save, .load = load, .has_code = [](uint8_t code) { return code == kRdbArray; }};

}  // namespace dyno::array
