// SPDX-License-Identifier: Apache-2.0
//
// The value of an array or a sparse bitmap: strings at 64-bit indexes, and one number, the header.
// A cell is an element of the array, or a block of the bitmap.
#pragma once

#include <cstring>
#include <string_view>

#include "engine/keyspace/entry.h"
#include "engine/memory/containers.h"
#include "engine/types/sparse/word_trie.h"
#include "protocol/number.h"

namespace dyno::sparse {

// No cell has this index. In changes, it stands for the header.
inline constexpr uint64_t kHeaderIndex = UINT64_MAX;

// A string in a word, or none. Valid until its index changes.
//
//   word := text:56 size:7 1  |  integer:62 1 0  |  pointer:62 0 0      to size:varint byte[size]
class Cell {
 public:
  struct Buffer {
    char bytes[kInt64TextMax];
  };

  explicit Cell(uint64_t word) : word_(word) {}

  [[nodiscard]] bool exists() const { return word_ != 0; }
  // True for all canonical integers of up to 62 bits.
  [[nodiscard]] bool is_integer() const { return (word_ & kTagMask) == kIntegerTag; }
  [[nodiscard]] int64_t integer() const { return static_cast<int64_t>(word_) >> kTagBits; }
  // Empty if it does not exist.
  [[nodiscard]] std::string_view view(Buffer* buffer) const {
    if ((word_ & kShortTag) != 0) {
      std::memcpy(buffer->bytes, &word_, sizeof(word_));
      return {buffer->bytes + 1, (word_ & 0xff) >> 1};
    }
    if (is_integer()) return {buffer->bytes, format_int64(integer(), buffer->bytes)};
    if (!exists()) return {};
    uint64_t size;
    const uint8_t* text = read_varint(allocation(), &size);
    return {reinterpret_cast<const char*>(text), size};
  }

 private:
  friend class Cells;
  static constexpr int kTagBits = 2;
  static constexpr uint64_t kTagMask = 3;
  static constexpr uint64_t kShortTag = 1;
  static constexpr uint64_t kIntegerTag = 2;

  [[nodiscard]] static Cell make(std::string_view text);
  // Null if the word is all.
  [[nodiscard]] uint8_t* allocation() const {
    return (word_ & kTagMask) == 0 ? std::bit_cast<uint8_t*>(word_) : nullptr;
  }

  uint64_t word_;
};

// Not thread-safe.
class Cells : public memory::Counted {
 public:
  Cells() = default;
  Cells(const Cells& other);
  Cells& operator=(const Cells&) = delete;
  ~Cells() { (void)destroy_some(SIZE_MAX); }

  [[nodiscard]] size_t count() const { return words_.size(); }
  [[nodiscard]] Cell at(uint64_t index) const { return Cell(words_.find(index)); }
  [[nodiscard]] std::optional<uint64_t> first_in(Span span) const { return words_.first_in(span); }
  // The highest index and 1; 0 if there are no cells.
  [[nodiscard]] uint64_t end() const;
  // As WordTrie::scan(), with visit(index, Cell).
  template <class Visit>
  void scan(Span span, Visit&& visit) const {
    words_.scan(span, [&visit](uint64_t index, uint64_t word) { return visit(index, Cell(word)); });
  }
  [[nodiscard]] uint64_t header() const { return header_; }
  [[nodiscard]] const WordTrie& trie() const { return words_; }
  [[nodiscard]] size_t memory_bytes() const {
    return sizeof(*this) + words_.memory_bytes() + text_bytes_;
  }

  // Returns whether the cell is new.
  bool set(uint64_t index, std::string_view text);
  // Returns whether there was one.
  bool erase(uint64_t index) { return release(Cell(words_.exchange(index, 0))); }
  void set_header(uint64_t header) { header_ = header; }
  // As ValueOps::destroy_some.
  [[nodiscard]] bool destroy_some(size_t budget);

 private:
  // Returns whether it existed.
  bool release(Cell cell);

  WordTrie words_;
  size_t text_bytes_ = 0;
  uint64_t header_ = 0;
};

}  // namespace dyno::sparse
