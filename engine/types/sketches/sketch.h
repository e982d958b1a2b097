// SPDX-License-Identifier: Apache-2.0
//
// The value of a cuckoo filter, a count-min sketch, a top-k sketch or a t-digest: a shape that
// never changes, and *cells* whose bytes only the type reads. The last write to a cell wins
// (parts.h).
//
//   table 0          blocks of 32 bytes that all racks write
//   tables 1 to 255  blocks that only the rack of that number writes: its *share*
//   table 256        texts of any size that all racks write
//
// Writes to different shares never conflict. So a type that adds up the shares when it reads loses
// no concurrent write. A replica may have some cells of a write and lack others, and they may come
// from a RESTORE: a type must be safe on any bytes.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstring>
#include <functional>
#include <memory>
#include <span>
#include <string_view>

#include "engine/replica/delta/stamp.h"
#include "engine/types/sketches/sparse_array.h"

namespace dyno::sketches {

// Of a sketch in Redis' form, which must fit into a string.
inline constexpr uint64_t kSketchBytesMax = uint64_t{500} << 20;
// An item writes a cell in each row, so the rows bound the work and the memory of one command.
inline constexpr uint64_t kDepthMax = 1024;
inline constexpr size_t kBlockBytes = 32;
inline constexpr uint32_t kSharedTable = 0;
inline constexpr uint32_t kTextTable = 256;

// The type says what the numbers mean.
using Shape = std::array<uint64_t, 4>;

// The table in the high half, and the cell's index in the low one.
using Address = uint64_t;
[[nodiscard]] constexpr Address address_of(uint32_t table, uint64_t index) {
  return Address{table} << 32 | index;
}
[[nodiscard]] constexpr uint32_t table_of(Address address) {
  return static_cast<uint32_t>(address >> 32);
}
[[nodiscard]] constexpr uint32_t index_of(Address address) {
  return static_cast<uint32_t>(address);
}

// At first it has zeros or an empty text, and the timestamp 0. A node without replicas or a disk
// leaves all timestamps 0.
struct Cell {
  Address address = 0;
  Stamp stamp = 0;
  std::string_view bytes = {};
};

// Blocks, read as one run of bytes.
class Table {
 public:
  explicit Table(uint32_t number = kSharedTable) : number_(number) {}

  // Up to `size` bytes, but only to the end of their block.
  [[nodiscard]] std::string_view run(uint64_t offset, uint64_t size) const {
    const size_t within = offset % kBlockBytes;
    return {block(offset / kBlockBytes).bytes.data() + within,
            std::min<uint64_t>(size, kBlockBytes - within)};
  }
  // REQUIRES: the bytes lie in one block.
  template <class T>
  [[nodiscard]] T get(uint64_t offset) const {
    T value;
    std::memcpy(&value, run(offset, sizeof(T)).data(), sizeof(T));
    return value;
  }

 private:
  friend class Sketch;

  struct Block {
    Stamp stamp = 0;
    std::array<char, kBlockBytes> bytes{};

    [[nodiscard]] bool has_zeros() const { return bytes == std::array<char, kBlockBytes>{}; }
    [[nodiscard]] bool is_used() const { return stamp != 0 || !has_zeros(); }
    [[nodiscard]] Cell cell(Address address) const {
      return {address, stamp, {bytes.data(), kBlockBytes}};
    }
  };
  static const Block kUnused;

  [[nodiscard]] const Block& block(size_t index) const {
    const Block* found = blocks_.find(index);
    return found != nullptr ? *found : kUnused;
  }

  uint32_t number_;
  size_t used_ = 0;
  SparseArray<Block> blocks_;
};

// What a type has computed from the cells, to be used until one changes.
class Summary : public memory::Counted {
 public:
  virtual ~Summary() = default;
  [[nodiscard]] virtual size_t memory_bytes() const = 0;
};

// References to tables and views of cells are valid until the next change.
class Sketch : public memory::Counted {
 public:
  explicit Sketch(const Shape& shape, Stamp born = 0) : shape_(shape), born_(born) {}
  [[nodiscard]] std::unique_ptr<Sketch> copy() const;

  [[nodiscard]] const Shape& shape() const { return shape_; }
  // The timestamp of the write that created it.
  [[nodiscard]] Stamp born() const { return born_; }

  [[nodiscard]] const Table& table(uint32_t number) const;
  // Those with blocks in use, by their numbers.
  [[nodiscard]] std::span<const Table> tables() const { return tables_; }
  // The number of the first share in use; 1 if there is none.
  [[nodiscard]] uint32_t first_share() const;
  // Of the integers that all tables have at this offset.
  [[nodiscard]] int64_t sum(uint64_t offset) const;
  [[nodiscard]] std::string_view text(uint64_t index) const {
    const Text* found = texts_.find(index);
    return found != nullptr ? std::string_view(found->bytes) : std::string_view();
  }

  [[nodiscard]] Cell cell(Address address) const;
  // Its bytes may be those that cell() gave.
  void put(const Cell& cell);
  // Visits the cells in use from this address on, until that returns false. Returns whether it
  // never did.
  bool for_each(Address first, const std::function<bool(const Cell&)>& visit) const;
  // Makes it the work of one write of that rack, which takes over a sole share.
  void create_at(Stamp born, uint8_t rack);

  // The sum of fingerprint_of() for all cells.
  [[nodiscard]] uint64_t fingerprint() const { return fingerprint_; }
  [[nodiscard]] static uint64_t fingerprint_of(const Cell& cell);

  [[nodiscard]] const Summary* summary() const { return summary_.get(); }
  void keep(std::unique_ptr<Summary> summary) const { summary_ = std::move(summary); }

  [[nodiscard]] size_t pages() const;
  [[nodiscard]] size_t memory_bytes() const;
  // As SparseArray::drop_some(). It must not be read afterwards.
  bool drop_some(size_t pages);

 private:
  struct Text {
    Stamp stamp = 0;
    memory::Text bytes;
  };

  void put_block(const Cell& cell);
  void put_text(const Cell& cell);

  Shape shape_;
  Stamp born_;
  uint64_t fingerprint_ = 0;
  memory::Vector<Table> tables_;
  SparseArray<Text> texts_;
  size_t text_bytes_ = 0;
  mutable std::unique_ptr<Summary> summary_;
};

}  // namespace dyno::sketches
