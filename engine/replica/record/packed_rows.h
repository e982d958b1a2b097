// SPDX-License-Identifier: Apache-2.0
//
// Rows of numbers, each column in as many bits as its largest number needs: stamps drawn within a
// few minutes of each other take about 25 bits instead of 64.
//
//   block := header tag:u8{capacity} row{capacity}     the tags only if rows are tagged
//   row   := its columns; column 0 as its distance to the smallest that the block had to hold
//
// "Frame of reference" coding (Goldstein, Ramakrishnan and Shaft 1998). A number that does not fit
// forces a rebuild of the block, so numbers should grow slowly or be of similar size. Meant for a
// few dozen rows.
#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <limits>
#include <span>
#include <utility>
#include <vector>

#include "engine/base/prefetch.h"
#include "engine/memory/memory.h"
#include "protocol/check.h"

namespace dyno {

enum class RowLayout : uint8_t {
  // Rows are found by position. Each fills whole bytes, so that moving them is cheap.
  kOrdered,
  // Rows are found by their last column, a byte. They come and go only at the end, without gaps.
  kTagged,
};

// So many bits lie within eight bytes, wherever they begin.
inline constexpr unsigned kColumnBitsMax = 57;

// Not thread-safe. At most 65535 rows; numbers of at most kColumnBitsMax bits, in column 0 of 48.
// The last `kRare` columns, besides a tag, cost no time in blocks where they are all 0.
// If a column `kFramedBy` is named, rows that have 0 there keep column 0 as it is: so small numbers
// can lie among large ones without widening them.
template <size_t kColumns, RowLayout kLayout, size_t kRare = 0, size_t kFramedBy = 0>
class PackedRows {
  static constexpr bool kIsTagged = kLayout == RowLayout::kTagged;

 public:
  using Row = std::array<uint64_t, kColumns>;
  // Spare bits for column 0 of a block with few rows.
  static constexpr unsigned kEarlyBits = 4;

  PackedRows() = default;
  // Takes over what release() returned.
  explicit PackedRows(void* block) : block_(static_cast<Block*>(block)) {}
  ~PackedRows() { memory::release(block_); }
  PackedRows(PackedRows&& other) noexcept : block_(std::exchange(other.block_, nullptr)) {}
  PackedRows& operator=(PackedRows&& other) noexcept {
    std::swap(block_, other.block_);
    return *this;
  }

  // Hands its rows over as one word, null if there are none, and is empty afterwards.
  [[nodiscard]] void* release() { return std::exchange(block_, nullptr); }

  [[nodiscard]] size_t size() const { return block_ == nullptr ? 0 : block_->count; }
  [[nodiscard]] bool empty() const { return block_ == nullptr; }
  [[nodiscard]] size_t memory_bytes() const { return empty() ? 0 : memory::usable_bytes(block_); }
  // Prefetches the first cache lines, which hold most of what a search reads.
  [[gnu::always_inline]] void prefetch() const { prefetch_lines(block_, 5); }
  void leave_thin_span() {
    if (memory::in_thin_span(block_)) block_ = static_cast<Block*>(memory::move(block_));
  }

  [[nodiscard]] Row at(size_t i) const {
    Row row;
    read_row(i, &row);
    return row;
  }
  // The same with 0 in the rare columns.
  [[nodiscard]] Row usual_at(size_t i) const {
    Row row{};
    (void)read_usual(i, &row);
    return row;
  }
  // One column of a row, other than column 0 and the tag.
  [[nodiscard]] uint64_t at(size_t i, size_t column) const {
    size_t bit = first_bit(i);
    for (size_t c = 0; c < column; ++c) bit += block_->widths[c];
    return read(bit, block_->widths[column]);
  }
  // The first row from `from` on that has the tag; size() if there is none.
  [[nodiscard]] size_t next_tagged(uint8_t tag, size_t from) const {
    static_assert(kIsTagged);
    const void* found = from < size() ? std::memchr(body() + from, tag, size() - from) : nullptr;
    if (found == nullptr) return size();
    return static_cast<size_t>(static_cast<const uint8_t*>(found) - body());
  }
  // The first row with the tag that has the number in such a column; size() if there is none.
  [[nodiscard]] size_t find(uint8_t tag, size_t column, uint64_t number) const {
    size_t i = next_tagged(tag, 0);
    while (i < size() && at(i, column) != number) i = next_tagged(tag, i + 1);
    return i;
  }

  // Replaces all rows, with room for more rows and for somewhat larger numbers in column 0.
  void assign(std::span<const Row> rows, unsigned spare_bits = 1) {
    *this = PackedRows();
    if (rows.empty()) return;
    *this = make(rows, spare_bits, room_after(rows.size()));
    for (const Row& row : rows) write_row(block_->count++, row);
  }
  void set(size_t i, const Row& row) {
    if (!fits(row)) rebuild(size(), row);
    write_row(i, row);
  }
  void insert(size_t i, const Row& row) {
    const size_t room = room_after(size());
    if (!fits(row)) {
      rebuild(room, row);
    } else if (size() == block_->capacity) {
      resize(room);
    }
    move_rest(i + 1, i);
    ++block_->count;
    write_row(i, row);
  }
  void erase(size_t i, size_t count) {
    move_rest(i, i + count);
    block_->count = static_cast<uint16_t>(block_->count - count);
    if (block_->count == 0) {
      memory::release(std::exchange(block_, nullptr));
    } else if ((size() + kSpareRows) * 2 < block_->capacity) {
      rebuild(size() + kSpareRows, at(0));
    }
  }

 private:
  static_assert(std::endian::native == std::endian::little);
  static constexpr size_t kTagBits = kIsTagged ? 8 : 0;
  static constexpr size_t kPacked = kIsTagged ? kColumns - 1 : kColumns;  // Columns in the row.
  static constexpr size_t kUsualColumns = kPacked - kRare;
  static constexpr size_t kSpareRows = 2;
  static constexpr size_t kBaseBytes = 6;
  static constexpr size_t kFewRows = 8;

  struct Block {
    std::array<uint8_t, kBaseBytes> base{};
    uint16_t count = 0;
    uint16_t capacity = 0;
    std::array<uint8_t, kPacked> widths{};

    [[nodiscard]] size_t rare_bits() const {
      if constexpr (kRare == sizeof(uint64_t)) {
        // Adds the bytes in pairs, since the sum of all may exceed a byte.
        constexpr uint64_t kEven = 0x00ff00ff00ff00ff;
        uint64_t all;
        std::memcpy(&all, widths.data() + kUsualColumns, kRare);
        if (all == 0) return 0;
        return ((all & kEven) + (all >> 8 & kEven)) * 0x0001000100010001 >> 48;
      }
      size_t bits = 0;
      for (size_t c = kUsualColumns; c < kPacked; ++c) bits += widths[c];
      return bits;
    }
    [[nodiscard]] size_t row_bits() const {
      size_t bits = rare_bits();
      for (size_t c = 0; c < kUsualColumns; ++c) bits += widths[c];
      return kIsTagged ? bits : (std::max<size_t>(bits, 1) + 7) / 8 * 8;
    }
  };
  // A number is read and written as part of the eight bytes that end with it, which may begin in
  // the header.
  static_assert(sizeof(Block) >= sizeof(uint64_t));

  // A small block grows row by row, a larger one by an eighth. Tagged ones grow by a 24th: they
  // are the blocks of maps, which hold a row for every key or element, and are never so large that
  // copying them matters.
  [[nodiscard]] static size_t room_after(size_t rows) {
    return rows + 1 + (rows < 12 ? 0 : rows / (kIsTagged ? 24 : 8));
  }
  [[nodiscard]] uint64_t base() const {
    uint64_t word;
    std::memcpy(&word, block_, sizeof(word));
    return word & ((uint64_t{1} << 8 * kBaseBytes) - 1);
  }
  [[nodiscard]] static bool is_framed(const Row& row) {
    return kFramedBy == 0 || row[kFramedBy] != 0;
  }
  [[nodiscard]] uint64_t base_of(const Row& row) const { return is_framed(row) ? base() : 0; }
  [[nodiscard]] uint8_t* body() const { return reinterpret_cast<uint8_t*>(block_ + 1); }
  // Where a row begins in the body.
  [[nodiscard]] size_t first_bit(size_t i) const {
    return block_->capacity * kTagBits + i * block_->row_bits();
  }

  // The eight bytes that end with the one which has the bit before `end`.
  [[nodiscard]] uint8_t* word_before(size_t end) const {
    return body() + (end + 7) / 8 - sizeof(uint64_t);
  }
  // How many bits of that word follow `end`.
  [[nodiscard]] static size_t bits_after(size_t end) { return (8 - end % 8) % 8; }
  [[nodiscard]] static uint64_t mask_of(size_t width) { return (uint64_t{1} << width) - 1; }
  [[nodiscard]] uint64_t word_ending_at(size_t end) const {
    uint64_t word;
    std::memcpy(&word, word_before(end), sizeof(word));
    return word;
  }
  [[nodiscard]] uint64_t read(size_t bit, size_t width) const {
    // In two steps, since the width may be 0.
    return word_ending_at(bit + width) << bits_after(bit + width) >> 1 >> (63 - width);
  }
  // Returns where the rare columns begin.
  [[gnu::always_inline]] size_t read_usual(size_t i, Row* row) const {
    size_t bit = first_bit(i);
    for (size_t c = 0; c < kUsualColumns; bit += block_->widths[c++]) {
      (*row)[c] = read(bit, block_->widths[c]);
    }
    row->front() += base_of(*row);
    if constexpr (kIsTagged) row->back() = body()[i];
    return bit;
  }
  // The rare columns are narrow together as a rule, and 0 in most rows even of blocks with them.
  void read_row(size_t i, Row* row) const {
    size_t bit = read_usual(i, row);
    const size_t rare_bits = block_->rare_bits();
    if (rare_bits > kColumnBitsMax) {
      for (size_t c = kUsualColumns; c < kPacked; bit += block_->widths[c++]) {
        (*row)[c] = read(bit, block_->widths[c]);
      }
      return;
    }
    std::fill_n(row->begin() + kUsualColumns, kRare, 0);
    uint64_t rest = rare_bits == 0 ? 0 : read(bit, rare_bits);
    for (size_t c = kUsualColumns; c < kPacked && rest != 0; rest >>= block_->widths[c++]) {
      (*row)[c] = rest & mask_of(block_->widths[c]);
    }
  }
  [[nodiscard]] static bool has_rare(const Row& row) {
    uint64_t any = 0;
    for (size_t c = kUsualColumns; c < kPacked; ++c) any |= row[c];
    return any != 0;
  }
  // Gathers columns into pieces, and reads memory only before the first is written: reading back a
  // word that was just written in part stalls.
  void write_row(size_t i, const Row& row) {
    const size_t rare_bits = block_->rare_bits();
    size_t bit = first_bit(i);
    uint64_t recent = word_ending_at(bit) << bits_after(bit);  // The bits before `bit`, at the top.
    size_t end = bit + rare_bits;
    for (size_t c = 0; c < kUsualColumns; ++c) end += block_->widths[c];
    const uint64_t following = word_ending_at(end) & ~(UINT64_MAX >> bits_after(end));
    uint64_t piece = row[0] - base_of(row);
    size_t piece_width = block_->widths[0];
    const auto write_piece = [&](uint64_t after) __attribute__((always_inline)) {
      recent = recent >> piece_width | std::exchange(piece, 0) << 1 << (63 - piece_width);
      bit += std::exchange(piece_width, 0);
      const uint64_t word = recent >> bits_after(bit) | after;
      std::memcpy(word_before(bit), &word, sizeof(word));
    };
    const auto add = [&](size_t width, uint64_t number) __attribute__((always_inline)) {
      if (piece_width + width > kColumnBitsMax) write_piece(0);
      piece |= number << piece_width;
      piece_width += width;
    };
    for (size_t c = 1; c < kUsualColumns; ++c) add(block_->widths[c], row[c]);
    if (rare_bits > kColumnBitsMax) {
      for (size_t c = kUsualColumns; c < kPacked; ++c) add(block_->widths[c], row[c]);
    } else if (rare_bits != 0) {
      uint64_t rare = 0;
      for (size_t c = kPacked; c-- > kUsualColumns;) rare = rare << block_->widths[c] | row[c];
      add(rare_bits, rare);
    }
    write_piece(following);
    if constexpr (kIsTagged) body()[i] = static_cast<uint8_t>(row.back());
  }

  // Moves the rows from `from` on.
  void move_rest(size_t to, size_t from) {
    if (from == size()) return;
    DYNO_CHECK(!kIsTagged);
    const size_t step = block_->row_bits() / 8;
    std::memmove(body() + to * step, body() + from * step, (size() - from) * step);
  }

  [[nodiscard]] bool fits(const Row& row) const {
    if (block_ == nullptr || row[0] < base_of(row)) return false;
    uint64_t beyond = (row[0] - base_of(row)) >> block_->widths[0];
    for (size_t c = 1; c < kUsualColumns; ++c) beyond |= row[c] >> block_->widths[c];
    if (!has_rare(row)) return beyond == 0;
    for (size_t c = kUsualColumns; c < kPacked; ++c) beyond |= row[c] >> block_->widths[c];
    return beyond == 0;
  }
  // An empty block that is wide enough for these rows, with `spare_bits` for later distances.
  [[nodiscard]] static PackedRows make(std::span<const Row> rows, unsigned spare_bits,
                                       size_t capacity) {
    uint64_t base = (uint64_t{1} << 8 * kBaseBytes) - 1;
    for (const Row& row : rows) base = is_framed(row) ? std::min(base, row[0]) : base;
    Row bits{};
    for (const Row& row : rows) {
      bits[0] |= is_framed(row) ? (row[0] - base) << spare_bits : row[0];
      for (size_t c = 1; c < kPacked; ++c) bits[c] |= row[c];
    }
    Block head;
    std::memcpy(head.base.data(), &base, kBaseBytes);
    for (size_t c = 0; c < kPacked; ++c) {
      head.widths[c] = static_cast<uint8_t>(std::bit_width(bits[c]));
      DYNO_CHECK(head.widths[c] <= kColumnBitsMax);
    }
    return make(head, capacity);
  }
  // An empty block for at least `capacity` rows with the widths of `head`.
  [[nodiscard]] static PackedRows make(Block head, size_t capacity) {
    const size_t bits = kTagBits + head.row_bits();
    size_t bytes = memory::rounded_tight_bytes(sizeof(Block) + (capacity * bits + 7) / 8);
    capacity = (bytes - sizeof(Block)) * 8 / bits;
    DYNO_CHECK(capacity <= std::numeric_limits<uint16_t>::max());
    head.capacity = static_cast<uint16_t>(capacity);
    head.count = 0;
    PackedRows rows;
    rows.block_ = static_cast<Block*>(memory::allocate_tight(bytes));
    *rows.block_ = head;
    std::memset(rows.body(), 0, bytes - sizeof(Block));
    return rows;
  }
  void resize(size_t capacity) {
    PackedRows larger = make(*block_, capacity);
    if constexpr (kIsTagged) std::memcpy(larger.body(), body(), size());
    std::memcpy(larger.body() + larger.first_bit(0) / 8, body() + first_bit(0) / 8,
                (size() * block_->row_bits() + 7) / 8);
    larger.block_->count = block_->count;
    std::swap(block_, larger.block_);
  }
  // Moves the rows into a block with room for `capacity` rows and for the numbers of `row`. Small
  // blocks get more room in column 0, since larger numbers come soon.
  void rebuild(size_t capacity, const Row& row) {
    static thread_local std::vector<Row> rows;
    if (rows.size() <= size()) rows.resize(size() + 1);
    // In place, since copying a row that was just read would stall.
    for (size_t i = 0; i < size(); ++i) read_row(i, &rows[i]);
    rows[size()] = row;
    PackedRows fresh =
        make({rows.data(), size() + 1}, size() < kFewRows ? kEarlyBits : 1, capacity);
    for (size_t i = 0; i < size(); ++i) fresh.write_row(fresh.block_->count++, rows[i]);
    std::swap(block_, fresh.block_);
  }

  Block* block_ = nullptr;
};

}  // namespace dyno
