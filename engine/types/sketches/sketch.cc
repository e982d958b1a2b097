// SPDX-License-Identifier: Apache-2.0
#include "engine/types/sketches/sketch.h"

#include "engine/types/murmur.h"

namespace dyno::sketches {

const Table::Block Table::kUnused{};

std::unique_ptr<Sketch> Sketch::copy() const {
  auto fresh = std::make_unique<Sketch>(shape_, born_);
  for_each(0, [&](const Cell& each) { return fresh->put(each), true; });
  return fresh;
}

const Table& Sketch::table(uint32_t number) const {
  static const Table kEmpty;
  const auto found = std::ranges::find(tables_, number, &Table::number_);
  return found != tables_.end() ? *found : kEmpty;
}

uint32_t Sketch::first_share() const {
  const auto found = std::ranges::upper_bound(tables_, kSharedTable, {}, &Table::number_);
  return found != tables_.end() ? found->number_ : 1;
}

int64_t Sketch::sum(uint64_t offset) const {
  uint64_t total = 0;
  for (const Table& each : tables_) total += each.get<uint64_t>(offset);
  return static_cast<int64_t>(total);
}

Cell Sketch::cell(Address address) const {
  if (table_of(address) != kTextTable) {
    return table(table_of(address)).block(index_of(address)).cell(address);
  }
  const Text* found = texts_.find(index_of(address));
  return found != nullptr ? Cell{address, found->stamp, found->bytes} : Cell{address};
}

// The timestamps with which an Editor marks cells count as none.
uint64_t Sketch::fingerprint_of(const Cell& cell) {
  if (cell.stamp == 0 || cell.stamp >= kStampTopBit) return 0;
  return murmur(cell.bytes, cell.stamp + cell.address * kMurmurMultiplier);
}

void Sketch::put(const Cell& cell) {
  summary_.reset();
  fingerprint_ += fingerprint_of(cell);
  table_of(cell.address) == kTextTable ? put_text(cell) : put_block(cell);
}

void Sketch::put_block(const Cell& cell) {
  const uint32_t number = table_of(cell.address);
  auto at = std::ranges::lower_bound(tables_, number, {}, &Table::number_);
  if (at == tables_.end() || at->number_ != number) at = tables_.emplace(at, number);
  Table::Block& block = at->blocks_.make(index_of(cell.address));
  fingerprint_ -= fingerprint_of(block.cell(cell.address));
  at->used_ -= block.is_used();
  block.stamp = cell.stamp;
  std::memmove(block.bytes.data(), cell.bytes.data(), kBlockBytes);
  at->used_ += block.is_used();
  if (at->used_ == 0) tables_.erase(at);
}

void Sketch::put_text(const Cell& cell) {
  Text& kept = texts_.make(index_of(cell.address));
  fingerprint_ -= fingerprint_of({cell.address, kept.stamp, kept.bytes});
  text_bytes_ += cell.bytes.size() - kept.bytes.size();
  kept.stamp = cell.stamp;
  // An assignment would keep the memory of a longer text.
  if (cell.bytes.size() != kept.bytes.size()) return memory::Text(cell.bytes).swap(kept.bytes);
  kept.bytes = cell.bytes;
}

bool Sketch::for_each(Address first, const std::function<bool(const Cell&)>& visit) const {
  const auto start_in = [first](uint32_t number) {
    return number == table_of(first) ? index_of(first) : 0;
  };
  for (const Table& each : tables_) {
    const auto visit_block = [&](size_t index, const Table::Block& block) {
      return !block.is_used() || visit(block.cell(address_of(each.number_, index)));
    };
    if (each.number_ < table_of(first)) continue;
    if (!each.blocks_.for_each(start_in(each.number_), visit_block)) return false;
  }
  return texts_.for_each(start_in(kTextTable), [&](size_t index, const Text& each) {
    return (each.stamp == 0 && each.bytes.empty()) ||
           visit({address_of(kTextTable, index), each.stamp, each.bytes});
  });
}

void Sketch::create_at(Stamp born, uint8_t rack) {
  born_ = born;
  for (Table& each : tables_) {
    each.used_ = 0;
    each.blocks_.for_each(0, [&](size_t index, const Table::Block& block) {
      each.blocks_.make(index).stamp = block.has_zeros() ? 0 : born;
      each.used_ += block.is_used();
      return true;
    });
  }
  texts_.for_each(0, [&](size_t index, const Text& each) {
    texts_.make(index).stamp = each.bytes.empty() ? 0 : born;
    return true;
  });
  std::erase_if(tables_, [](const Table& each) { return each.used_ == 0; });
  if (!tables_.empty() && tables_.back().number_ == first_share()) tables_.back().number_ = rack;
  fingerprint_ = 0;
  for_each(0, [this](const Cell& each) { return fingerprint_ += fingerprint_of(each), true; });
}

size_t Sketch::pages() const {
  size_t count = texts_.pages();
  for (const Table& each : tables_) count += each.blocks_.pages();
  return count;
}

size_t Sketch::memory_bytes() const {
  size_t bytes = sizeof(Sketch) + tables_.capacity() * sizeof(Table);
  for (const Table& each : tables_) bytes += each.blocks_.memory_bytes();
  if (summary_ != nullptr) bytes += summary_->memory_bytes();
  return bytes + texts_.memory_bytes() + text_bytes_;
}

bool Sketch::drop_some(size_t pages) {
  while (!tables_.empty() && tables_.back().blocks_.drop_some(pages)) tables_.pop_back();
  return tables_.empty() && texts_.drop_some(pages);
}

}  // namespace dyno::sketches
