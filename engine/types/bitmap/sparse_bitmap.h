// SPDX-License-Identifier: Apache-2.0
//
// Sparse bitmaps: the bits of a string, without the memory for its zeros. Each block that has ones
// (block.h) is a cell (sparse/cells.h), and the header is the string's size in bytes. The commands
// are those of bitmaps that are strings (string/commands/bitmap.cc).
#pragma once

#include <memory>
#include <span>

#include "engine/types/bitmap/block.h"
#include "engine/types/sparse/cell_key.h"

namespace dyno::bitmap {

inline constexpr Type kSparseBitmap{17};
inline constexpr sparse::Kind kKind{kSparseBitmap, "bitmap-roaring", /*may_be_empty=*/true};
// The longest string has 512 MB, and a field of BITFIELD may begin at its last bit.
inline constexpr uint64_t kBytesMax = (uint64_t{512} << 20) + kBlockBytes;

// A view of the cells.
class SparseBitmap {
 public:
  explicit SparseBitmap(const sparse::Cells& cells) : cells_(cells) {}

  // In bytes.
  [[nodiscard]] uint64_t size() const;
  [[nodiscard]] bool test(uint64_t bit) const;
  // The ones in these blocks.
  [[nodiscard]] uint64_t count(sparse::Span blocks) const;
  // The first block from that one on that has ones.
  [[nodiscard]] std::optional<uint64_t> next_block(uint64_t from) const {
    return cells_.first_in({from});
  }
  // Writes the 512 plain bytes of any block. Returns whether they have ones.
  bool decode(uint64_t block, uint8_t* plain) const;
  // Beyond its size, it has zeros.
  void read(uint64_t offset, std::span<uint8_t> bytes) const;

 private:
  const sparse::Cells& cells_;
};

// Builds a bitmap that no key has yet.
class BitmapBuilder {
 public:
  explicit BitmapBuilder(uint64_t size) { cells_->set_header(size); }

  // From up to 512 plain bytes.
  void set_block(uint64_t block, std::span<const uint8_t> plain);
  [[nodiscard]] const sparse::Cells& cells() const { return *cells_; }
  // One of these two is the last call. The key loses its value and its deadline; may_create() has
  // been asked.
  void store(Key& key);
  [[nodiscard]] OwnedEntry take_nameless_entry();

 private:
  std::unique_ptr<sparse::Cells> cells_ = std::make_unique<sparse::Cells>();
};

// Makes a sparse bitmap of a key that is missing or a string, with the same bits and deadline.
// False, after an error has been answered, if it may not.
[[nodiscard]] bool convert(Key& key);

// Changes the sparse bitmap of a key, and lives no longer than the command.
class BitmapWriter {
 public:
  explicit BitmapWriter(Key& key) : writer_(key), size_(SparseBitmap(writer_.cells()).size()) {}

  // Returns whether it was shorter.
  bool grow(uint64_t size);
  // These require that grow() has been called for their bytes.
  void flip(uint64_t bit);
  void write(uint64_t offset, std::span<const uint8_t> bytes);

 private:
  void set_code(uint64_t block, std::string_view code);

  sparse::CellWriter writer_;
  uint64_t size_;
};

}  // namespace dyno::bitmap
