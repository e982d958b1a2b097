// SPDX-License-Identifier: Apache-2.0
#include "engine/types/stream/id_log.h"

#include <algorithm>
#include <cstring>
#include <utility>
#include <vector>

#include "protocol/check.h"

namespace dyno {
namespace {

constexpr size_t kBlockBytesMax = 4096;
// The three numbers that begin an item, and the size of its names.
constexpr size_t kItemHeadBytesMax = 40;

uint8_t* copy_to(uint8_t* at, std::string_view bytes) {
  if (!bytes.empty()) std::memcpy(at, bytes.data(), bytes.size());
  return at + bytes.size();
}

}  // namespace

IdLog::IdLog(const IdLog& other) : size_(other.size_) {
  blocks_.reserve(other.blocks_.size() - other.front_);
  for (const Block* block : std::span(other.blocks_).subspan(other.front_)) {
    auto* copy = static_cast<Block*>(memory::allocate(sizeof(Block) + block->size));
    std::memcpy(copy, block, sizeof(Block) + block->size);
    copy->capacity = memory::usable_bytes(copy) - sizeof(Block);
    bytes_ += sizeof(Block) + copy->capacity;
    blocks_.push_back(copy);
  }
}

IdLog::IdLog(IdLog&& other) noexcept
    : blocks_(std::exchange(other.blocks_, {})),
      front_(std::exchange(other.front_, 0)),
      size_(std::exchange(other.size_, 0)),
      bytes_(std::exchange(other.bytes_, 0)) {}

StreamId IdLog::first_of(const Block& block) {
  Item item;
  read(block, block.begin(), &item);
  return item.id;
}

size_t IdLog::block_at(StreamId id) const {
  if (empty() || id > last_id()) return blocks_.size();
  // Readers mostly follow the end, and trims are at the front.
  if (id >= blocks_.back()->base && (blocks_.size() == front_ + 1 || id > blocks_.end()[-2]->last))
    return blocks_.size() - 1;
  if (id <= blocks_[front_]->last) return front_;
  const auto found =
      std::partition_point(blocks_.begin() + static_cast<ptrdiff_t>(front_), blocks_.end(),
                           [id](const Block* block) { return block->last < id; });
  return static_cast<size_t>(found - blocks_.begin());
}

std::optional<IdLog::Item> IdLog::find(StreamId id) const {
  std::optional<Item> found;
  for_each({id, id}, [&](const Item& item) {
    found = item;
    return false;
  });
  return found;
}

IdLog::Stretch IdLog::first_stretch(IdRange range) const {
  const size_t index = block_at(range.first);
  if (index == blocks_.size()) return {};
  const Block& block = *blocks_[index];
  Stretch stretch{{first_of(block), block.last}, block.count};
  if (range.first <= stretch.ids.first && block.last <= range.last) return stretch;
  stretch.count = 0;
  for_each({range.first, std::min(range.last, block.last)}, [&](const Item& item) {
    if (stretch.count++ == 0) stretch.ids.first = item.id;
    stretch.ids.last = item.id;
    return true;
  });
  return stretch;
}

// --- Blocks -------------------------------------------------------------------------------------

IdLog::Block* IdLog::make_block(const Item& first) {
  constexpr size_t kShortHeadBytes = 8;
  const size_t bytes = sizeof(Block) + first.names.size() + kShortHeadBytes + first.values.size();
  auto* block = static_cast<Block*>(memory::allocate(bytes));
  *block = {.base = first.id,
            .last = first.id,
            .names_size = first.names.size(),
            .size = first.names.size(),
            .capacity = memory::usable_bytes(block) - sizeof(Block),
            .count = 0};
  bytes_ += sizeof(Block) + block->capacity;
  copy_to(block->bytes(), first.names);
  DYNO_CHECK(append(block, first));
  return block;
}

void IdLog::release(Block* block) {
  bytes_ -= sizeof(Block) + block->capacity;
  memory::release(block);
}

void IdLog::resize(Block*& block, size_t capacity) {
  if (memory::rounded_bytes(sizeof(Block) + capacity) == sizeof(Block) + block->capacity) return;
  auto* moved = static_cast<Block*>(memory::allocate(sizeof(Block) + capacity));
  std::memcpy(moved, block, sizeof(Block) + block->size);
  moved->capacity = memory::usable_bytes(moved) - sizeof(Block);
  bytes_ += sizeof(Block) + moved->capacity;
  release(std::exchange(block, moved));
}

bool IdLog::append(Block*& block, const Item& item, uint32_t count_max) {
  const bool has_names = item.names != block->names();
  const std::string_view names = has_names ? item.names : std::string_view();
  const size_t body =
      (has_names ? varint_bytes(names.size()) : 0) + names.size() + item.values.size();
  const uint64_t ms = item.id.ms - block->base.ms;
  uint8_t head[kItemHeadBytesMax];
  uint8_t* head_end = write_varint(head, ms);
  head_end = write_varint(head_end, ms == 0 ? item.id.seq - block->base.seq : item.id.seq);
  head_end = write_varint(head_end, body << 1 | (has_names ? 1 : 0));
  if (has_names) head_end = write_varint(head_end, names.size());
  const auto head_size = static_cast<size_t>(head_end - head);

  const size_t size = block->size + head_size + names.size() + item.values.size();
  if (block->count != 0 && (block->count >= count_max || size > kBlockBytesMax)) {
    resize(block, block->size);
    return false;
  }
  if (size > block->capacity) resize(block, std::max(size, std::min(2 * size, kBlockBytesMax)));
  std::memcpy(block->end(), head, head_size);
  copy_to(copy_to(block->end() + head_size, names), item.values);
  block->size = size;
  block->last = item.id;
  ++block->count;
  return true;
}

void IdLog::remove_blocks(size_t begin, size_t end) {
  if (begin == end) return;
  for (size_t index = begin; index < end; ++index) release(blocks_[index]);
  if (begin == front_) {
    front_ = end;
    if (front_ * 2 < blocks_.size()) return;
    begin = 0;
    front_ = 0;
  }
  blocks_.erase(blocks_.begin() + static_cast<ptrdiff_t>(begin),
                blocks_.begin() + static_cast<ptrdiff_t>(end));
  if (blocks_.size() * 4 < blocks_.capacity()) blocks_.shrink_to_fit();
}

// --- Changes ------------------------------------------------------------------------------------

void IdLog::put(const Item& item) {
  const size_t index = block_at(item.id);
  const bool is_last = index == blocks_.size();
  if (is_last || item.id < first_of(*blocks_[index])) {
    if (index > front_ && append(blocks_[index - 1], item)) {
      ++size_;
      return;
    }
    // Items that come in descending order must not get a block each.
    if (is_last || blocks_[index]->count >= kBlockItemsMax / 2) {
      blocks_.insert(blocks_.begin() + static_cast<ptrdiff_t>(index), make_block(item));
      ++size_;
      return;
    }
  }
  rewrite(index, item);
}

void IdLog::rewrite(size_t index, const Item& item) {
  Block* const old = blocks_[index];
  std::vector<Item> items(old->count);
  const uint8_t* at = old->begin();
  for (Item& each : items) at = read(*old, at, &each);
  const auto place = std::ranges::lower_bound(items, item.id, {}, &Item::id);
  if (place->id == item.id) {
    *place = item;
  } else {
    items.insert(place, item);
    ++size_;
  }
  const uint32_t count_max =
      items.size() > kBlockItemsMax ? kBlockItemsMax / 2 + 1 : kBlockItemsMax;
  blocks_[index] = make_block(items.front());
  for (const Item& each : std::span(items).subspan(1)) {
    if (append(blocks_[index], each, count_max)) continue;
    blocks_.insert(blocks_.begin() + static_cast<ptrdiff_t>(++index), make_block(each));
  }
  resize(blocks_[index], blocks_[index]->size);
  release(old);
}

size_t IdLog::erase_within(Block*& block, IdRange range) {
  uint8_t* begin = block->begin();
  const uint8_t* end = begin;
  StreamId before;
  uint32_t count = 0;
  while (end != block->end()) {
    Item item;
    const uint8_t* const next = read(*block, end, &item);
    if (item.id > range.last) break;
    if (item.id < range.first) {
      begin += next - end;
      before = item.id;
    } else {
      ++count;
    }
    end = next;
  }
  if (count == 0) return 0;
  if (end == block->end()) block->last = before;
  std::memmove(begin, end, static_cast<size_t>(block->end() - end));
  block->size -= static_cast<size_t>(end - begin);
  block->count -= count;
  if (block->size * 3 < block->capacity) resize(block, block->size);
  return count;
}

size_t IdLog::erase(IdRange range) {
  size_t begin = block_at(range.first);
  if (range.empty() || begin == blocks_.size()) return 0;
  size_t count = 0;
  if (first_of(*blocks_[begin]) < range.first) count += erase_within(blocks_[begin++], range);
  size_t end = begin;
  for (; end < blocks_.size() && blocks_[end]->last <= range.last; ++end) {
    count += blocks_[end]->count;
  }
  if (end < blocks_.size()) count += erase_within(blocks_[end], range);
  remove_blocks(begin, end);
  size_ -= count;
  return count;
}

bool IdLog::destroy_some(size_t budget) {
  for (; budget > 0 && blocks_.size() > front_; --budget) {
    size_ -= blocks_.back()->count;
    release(blocks_.back());
    blocks_.pop_back();
  }
  return empty();
}

uint64_t IdLog::leave_thin_spans(uint64_t first, uint32_t count) {
  const std::span<Block*> blocks = std::span(blocks_).subspan(front_);
  const uint64_t end = std::min<uint64_t>(first + count, blocks.size());
  for (uint64_t n = first; n < end; ++n) blocks[n] = memory::out_of_thin_span(blocks[n]);
  return end < blocks.size() ? end : 0;
}

}  // namespace dyno
