// SPDX-License-Identifier: Apache-2.0
#include "engine/types/sparse/cells.h"

#include <algorithm>

namespace dyno::sparse {

static_assert(std::endian::native == std::endian::little);

Cell Cell::make(std::string_view text) {
  if (int64_t integer = 0; is_canonical_int64(text, &integer)) {
    const Cell cell(static_cast<uint64_t>(integer) << kTagBits | kIntegerTag);
    if (cell.integer() == integer) return cell;
  }
  if (text.size() < sizeof(uint64_t)) {
    uint64_t word = text.size() << 1 | kShortTag;
    for (size_t i = 0; i < text.size(); ++i) {
      word |= uint64_t{static_cast<uint8_t>(text[i])} << (8 * i + 8);
    }
    return Cell(word);
  }
  auto* bytes =
      static_cast<uint8_t*>(memory::allocate_tight(varint_bytes(text.size()) + text.size()));
  std::memcpy(write_varint(bytes, text.size()), text.data(), text.size());
  return Cell(std::bit_cast<uint64_t>(bytes));
}

Cells::Cells(const Cells& other) : memory::Counted(other), header_(other.header_) {
  other.scan({}, [this](uint64_t index, Cell cell) {
    if (Cell::Buffer buffer; cell.allocation() != nullptr) {
      set(index, cell.view(&buffer));
    } else {
      words_.exchange(index, cell.word_);
    }
    return true;
  });
}

uint64_t Cells::end() const {
  const std::optional<uint64_t> last = first_in({UINT64_MAX, 0});
  return last ? *last + 1 : 0;
}

bool Cells::set(uint64_t index, std::string_view text) {
  const Cell cell = Cell::make(text);
  if (cell.allocation() != nullptr) text_bytes_ += memory::usable_bytes(cell.allocation());
  return !release(Cell(words_.exchange(index, cell.word_)));
}

bool Cells::release(Cell cell) {
  if (uint8_t* allocation = cell.allocation()) {
    text_bytes_ -= memory::usable_bytes(allocation);
    memory::release(allocation);
  }
  return cell.exists();
}

bool Cells::destroy_some(size_t budget) {
  return words_.destroy_some(budget, [](uint64_t word) {
    if (uint8_t* allocation = Cell(word).allocation()) memory::release(allocation);
  });
}

}  // namespace dyno::sparse
