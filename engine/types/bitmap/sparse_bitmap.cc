// SPDX-License-Identifier: Apache-2.0
#include "engine/types/bitmap/sparse_bitmap.h"

#include <algorithm>

#include "engine/types/data_type.h"
#include "engine/types/string/string.h"

namespace dyno::bitmap {

using sparse::Cell;

// The header may be too small: a write in another datacenter has replaced or deleted it, and has
// not seen the last block.
uint64_t SparseBitmap::size() const {
  uint64_t size = cells_.header();
  cells_.scan({UINT64_MAX, size / kBlockBytes}, [&size](uint64_t block, Cell cell) {
    Cell::Buffer buffer;
    size = std::max(size, block * kBlockBytes + Block(cell.view(&buffer)).last() / 8 + 1);
    return false;
  });
  return size;
}

bool SparseBitmap::test(uint64_t bit) const {
  Cell::Buffer buffer;
  return Block(cells_.at(bit / kBlockBits).view(&buffer)).test(bit % kBlockBits);
}

uint64_t SparseBitmap::count(sparse::Span blocks) const {
  uint64_t ones = 0;
  cells_.scan(blocks, [&ones](uint64_t, Cell cell) {
    Cell::Buffer buffer;
    ones += Block(cell.view(&buffer)).count();
    return true;
  });
  return ones;
}

bool SparseBitmap::decode(uint64_t block, uint8_t* plain) const {
  Cell::Buffer buffer;
  const Cell cell = cells_.at(block);
  Block(cell.view(&buffer)).decode(plain);
  return cell.exists();
}

void SparseBitmap::read(uint64_t offset, std::span<uint8_t> bytes) const {
  while (!bytes.empty()) {
    BlockBytes plain;
    decode(offset / kBlockBytes, plain.data());
    const size_t size = std::min<size_t>(bytes.size(), kBlockBytes - offset % kBlockBytes);
    std::copy_n(plain.data() + offset % kBlockBytes, size, bytes.data());
    offset += size;
    bytes = bytes.subspan(size);
  }
}

void BitmapBuilder::set_block(uint64_t block, std::span<const uint8_t> plain) {
  BlockBytes padded;
  if (plain.size() < kBlockBytes) {
    std::fill(std::copy(plain.begin(), plain.end(), padded.begin()), padded.end(), 0);
    plain = padded;
  }
  BlockBytes room;
  const std::string_view code = Block::encode(plain.data(), &room);
  if (!code.empty()) cells_->set(block, code);
}

void BitmapBuilder::store(Key& key) {
  key.context().replaces = key.exists();
  key.begin_anew();
  key.put(sparse::make_entry(kSparseBitmap, key.db(), key.name(), std::move(cells_)));
  if (key.records()) sparse::record_cells(kKind, key);
}

OwnedEntry BitmapBuilder::take_nameless_entry() {
  return OwnedEntry(sparse::make_entry(kSparseBitmap, 0, {}, std::move(cells_)));
}

bool convert(Key& key) {
  if (!key.exists()) {
    // Not stored as a whole, which would delete what other datacenters are writing meanwhile.
    if (!sparse::CellWriter::create(key, kSparseBitmap)) return false;
    sparse::CellWriter(key).set_header(0);
    return true;
  }
  if (!may_create(key.context(), kSparseBitmap)) return false;
  String::Buffer buffer;
  const std::string_view text = String(key).view(&buffer);
  BitmapBuilder builder(text.size());
  for (size_t at = 0; at < text.size(); at += kBlockBytes) {
    const std::string_view plain = text.substr(at, kBlockBytes);
    builder.set_block(at / kBlockBytes,
                      {reinterpret_cast<const uint8_t*>(plain.data()), plain.size()});
  }
  const int64_t deadline = key.deadline();
  builder.store(key);
  if (deadline >= 0) key.set_deadline(deadline);
  return true;
}

bool BitmapWriter::grow(uint64_t size) {
  if (size <= size_) return false;
  size_ = size;
  writer_.set_header(size);
  return true;
}

void BitmapWriter::flip(uint64_t bit) {
  Cell::Buffer buffer;
  BlockBytes room;
  const Block block(writer_.cells().at(bit / kBlockBits).view(&buffer));
  set_code(bit / kBlockBits, block.flipped(bit % kBlockBits, &room));
}

void BitmapWriter::write(uint64_t offset, std::span<const uint8_t> bytes) {
  while (!bytes.empty()) {
    BlockBytes plain;
    BlockBytes room;
    SparseBitmap(writer_.cells()).decode(offset / kBlockBytes, plain.data());
    const size_t size = std::min<size_t>(bytes.size(), kBlockBytes - offset % kBlockBytes);
    std::copy_n(bytes.data(), size, plain.data() + offset % kBlockBytes);
    set_code(offset / kBlockBytes, Block::encode(plain.data(), &room));
    offset += size;
    bytes = bytes.subspan(size);
  }
}

void BitmapWriter::set_code(uint64_t block, std::string_view code) {
  const auto has_last_byte = [&](std::string_view of) {
    return !of.empty() && block * kBlockBytes + Block(of).last() / 8 + 1 == size_;
  };
  // The size may rest on the ones that are about to go, and not on the header.
  if (Cell::Buffer buffer; block == (size_ - 1) / kBlockBytes && !has_last_byte(code) &&
                           has_last_byte(writer_.cells().at(block).view(&buffer))) {
    writer_.set_header(size_);
  }
  code.empty() ? writer_.erase(block) : writer_.set(block, code);
}

}  // namespace dyno::bitmap
