// SPDX-License-Identifier: Apache-2.0
//
// Bytes by stream ID, in the order of the IDs: the entries of a stream, and their stamps on a node
// with replicas. It is made for appending at one end and trimming at the other. A change anywhere
// else rewrites one block.
//
//   block := header names item+                  at most 100 items and, if there are several, 4 KiB
//   item  := ms:varint seq:varint head:varint body
//            ms counts from the block's base; so does seq if ms is 0
//            head: twice the size of the body, plus 1 if the item has names of its own
//   body  := [size:varint names] values
//
// The entries of a stream mostly have the same fields. So an item has two runs of bytes, and its
// `names` are stored only if they differ from those of the block.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "engine/keyspace/entry.h"
#include "engine/memory/containers.h"
#include "engine/types/stream/stream_id.h"

namespace dyno {

// Not thread-safe.
class IdLog {
 public:
  static constexpr uint32_t kBlockItemsMax = 100;

  // Views that the log gives out are valid until it changes.
  struct Item {
    StreamId id;
    std::string_view names;
    std::string_view values;
  };
  // Adjacent items.
  struct Stretch {
    IdRange ids;
    uint64_t count = 0;
  };

  IdLog() = default;
  IdLog(const IdLog& other);
  IdLog(IdLog&& other) noexcept;
  IdLog& operator=(const IdLog&) = delete;
  ~IdLog() { (void)destroy_some(SIZE_MAX); }

  [[nodiscard]] size_t size() const { return size_; }
  [[nodiscard]] bool empty() const { return size_ == 0; }
  // Exact, in O(1).
  [[nodiscard]] size_t memory_bytes() const { return bytes_ + blocks_.capacity() * sizeof(void*); }
  // REQUIRES: !empty().
  [[nodiscard]] StreamId first_id() const { return first_of(*blocks_[front_]); }
  [[nodiscard]] StreamId last_id() const { return blocks_.back()->last; }

  [[nodiscard]] std::optional<Item> find(StreamId id) const;
  // The first items of the range, as far as they share a block. Their count is 0 if it has none.
  [[nodiscard]] Stretch first_stretch(IdRange range) const;

  // These call visit(const Item&) until it returns false. It must not change the log.
  template <class Visit>
  void for_each(IdRange range, Visit&& visit) const;
  template <class Visit>
  void for_each_reverse(IdRange range, Visit&& visit) const;

  // Inserts the item, or replaces the one with its ID. Its views must not point into the log.
  void put(const Item& item);
  // Returns how many items there were.
  size_t erase(IdRange range);
  // Frees about `budget` blocks; true when nothing is left.
  bool destroy_some(size_t budget);
  // Moves `count` blocks from the `first` on out of thin spans (memory.h). Returns where to go on,
  // or 0 at the end.
  [[nodiscard]] uint64_t leave_thin_spans(uint64_t first, uint32_t count);

 private:
  struct Block {
    StreamId base;  // No item is below it.
    StreamId last;
    size_t names_size;
    size_t size;  // Of the names and the items.
    size_t capacity;
    uint32_t count;

    [[nodiscard]] uint8_t* bytes() const {
      return reinterpret_cast<uint8_t*>(const_cast<Block*>(this) + 1);
    }
    [[nodiscard]] std::string_view names() const {
      return {reinterpret_cast<const char*>(bytes()), names_size};
    }
    [[nodiscard]] uint8_t* begin() const { return bytes() + names_size; }
    [[nodiscard]] uint8_t* end() const { return bytes() + size; }
  };

  // Returns where the next item begins.
  static const uint8_t* read(const Block& block, const uint8_t* at, Item* item);
  [[nodiscard]] static StreamId first_of(const Block& block);
  // The index of the first block that ends at the ID or later.
  [[nodiscard]] size_t block_at(StreamId id) const;

  [[nodiscard]] Block* make_block(const Item& first);
  void release(Block* block);
  void resize(Block*& block, size_t capacity);
  // False if the block is full. REQUIRES: the item is behind its last.
  [[nodiscard]] bool append(Block*& block, const Item& item, uint32_t count_max = kBlockItemsMax);
  void rewrite(size_t index, const Item& item);
  // REQUIRES: the range does not cover the block.
  size_t erase_within(Block*& block, IdRange range);
  void remove_blocks(size_t begin, size_t end);

  memory::Vector<Block*> blocks_;  // From front_ on. None is empty.
  size_t front_ = 0;
  size_t size_ = 0;
  size_t bytes_ = 0;
};

inline const uint8_t* IdLog::read(const Block& block, const uint8_t* at, Item* item) {
  uint64_t ms = 0;
  uint64_t seq = 0;
  uint64_t head = 0;
  at = read_varint(read_varint(read_varint(at, &ms), &seq), &head);
  item->id = {block.base.ms + ms, ms == 0 ? block.base.seq + seq : seq};
  const uint8_t* const end = at + (head >> 1);
  item->names = block.names();
  if ((head & 1) != 0) {
    uint64_t size = 0;
    at = read_varint(at, &size);
    item->names = {reinterpret_cast<const char*>(at), size};
    at += size;
  }
  item->values = {reinterpret_cast<const char*>(at), static_cast<size_t>(end - at)};
  return end;
}

template <class Visit>
void IdLog::for_each(IdRange range, Visit&& visit) const {
  for (size_t index = block_at(range.first); index < blocks_.size(); ++index) {
    const Block& block = *blocks_[index];
    Item item;
    for (const uint8_t* at = block.begin(); at != block.end();) {
      at = read(block, at, &item);
      if (item.id < range.first) continue;
      if (item.id > range.last || !visit(item)) return;
    }
  }
}

template <class Visit>
void IdLog::for_each_reverse(IdRange range, Visit&& visit) const {
  std::array<const uint8_t*, kBlockItemsMax> starts;
  for (size_t end = std::min(block_at(range.last) + 1, blocks_.size()); end > front_; --end) {
    const Block& block = *blocks_[end - 1];
    Item item;
    size_t count = 0;
    for (const uint8_t* at = block.begin(); at != block.end(); ++count) {
      starts[count] = at;
      at = read(block, at, &item);
      if (item.id > range.last) break;
    }
    while (count > 0) {
      read(block, starts[--count], &item);
      if (item.id < range.first || !visit(item)) return;
    }
  }
}

}  // namespace dyno
