// SPDX-License-Identifier: Apache-2.0
#include "engine/types/bitmap/block.h"

#include <algorithm>
#include <bit>
#include <cstring>

namespace dyno::bitmap {
namespace {

constexpr uint32_t kPositionsMax = kBlockBytes / 2 - 1;

std::string_view text_of(const uint8_t* bytes, size_t size) {
  return {reinterpret_cast<const char*>(bytes), size};
}

uint8_t mask_of(uint32_t bit) {
  return static_cast<uint8_t>(0x80 >> bit % 8);
}

uint8_t* put_position(uint8_t* at, uint32_t position) {
  const auto narrow = static_cast<uint16_t>(position);
  std::memcpy(at, &narrow, sizeof(narrow));
  return at + sizeof(narrow);
}

// The bits that differ from the one before them.
uint64_t edges_of(uint64_t word, uint64_t word_before) {
  return word ^ (word >> 1 | word_before << 63);
}

}  // namespace

uint64_t load_bits(const uint8_t* at) {
  uint64_t word;
  std::memcpy(&word, at, sizeof(word));
  return __builtin_bswap64(word);
}

void set_bits(uint8_t* plain, uint32_t first, uint32_t end) {
  for (; first < end && first % 8 != 0; ++first) plain[first / 8] |= mask_of(first);
  for (; first < end && end % 8 != 0; --end) plain[(end - 1) / 8] |= mask_of(end - 1);
  std::memset(plain + first / 8, 0xff, (end - first) / 8);
}

std::string_view Block::encode(const uint8_t* plain, BlockBytes* room) {
  uint32_t ones = 0;
  uint32_t edges = 0;
  uint64_t before = 0;
  for (uint32_t at = 0; at < kBlockBytes; at += 8) {
    const uint64_t word = load_bits(plain + at);
    const uint64_t changes = edges_of(word, before);
    before = word;
    if (changes == 0) {
      ones += word % 2 == 0 ? 0 : 64;
      continue;
    }
    ones += static_cast<uint32_t>(std::popcount(word));
    edges += static_cast<uint32_t>(std::popcount(changes));
    if (std::min(ones, edges) > kPositionsMax) return text_of(plain, kBlockBytes);
  }
  const bool has_runs = edges < ones;
  uint8_t* out = room->data();
  const uint8_t* end = out + size_t{2} * std::min(ones, edges);
  before = 0;
  for (uint32_t at = 0; out != end; at += 8) {
    const uint64_t word = load_bits(plain + at);
    for (uint64_t left = has_runs ? edges_of(word, before) : word; left != 0;) {
      out = put_position(out, 8 * at + static_cast<uint32_t>(std::countl_zero(left)));
      left ^= std::bit_floor(left);
    }
    before = word;
  }
  if (has_runs) *out++ = 0;
  return text_of(room->data(), static_cast<size_t>(out - room->data()));
}

uint32_t Block::position(uint32_t number) const {
  if (number == positions()) return kBlockBits;
  uint16_t position;
  std::memcpy(&position, bytes() + size_t{2} * number, sizeof(position));
  return position;
}

uint32_t Block::rank(uint32_t bit) const {
  uint32_t low = 0;
  for (uint32_t high = positions(); low < high;) {
    const uint32_t middle = (low + high) / 2;
    if (position(middle) <= bit) {
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  return low;
}

bool Block::is_valid() const {
  if (is_plain()) return code_.find_first_not_of('\0') != code_.npos;
  if (code_.size() > kBlockBytes || positions() == 0) return false;
  for (uint32_t i = 0; i < positions(); ++i) {
    if (position(i) >= position(i + 1)) return false;
  }
  return true;
}

bool Block::test(uint32_t bit) const {
  if (is_plain()) return (bytes()[bit / 8] & mask_of(bit)) != 0;
  const uint32_t before = rank(bit);
  return has_runs() ? before % 2 != 0 : before != 0 && position(before - 1) == bit;
}

uint32_t Block::count() const {
  if (!is_plain() && !has_runs()) return positions();
  uint32_t ones = 0;
  if (has_runs()) {
    for (uint32_t i = 0; i < positions(); i += 2) ones += position(i + 1) - position(i);
    return ones;
  }
  for (uint32_t at = 0; at < kBlockBytes; at += 8) {
    ones += static_cast<uint32_t>(std::popcount(load_bits(bytes() + at)));
  }
  return ones;
}

uint32_t Block::last() const {
  if (is_plain()) {
    const size_t at = code_.find_last_not_of('\0');
    return static_cast<uint32_t>(8 * at + 7) - static_cast<uint32_t>(std::countr_zero(bytes()[at]));
  }
  return has_runs() ? position((positions() - 1) | 1) - 1 : position(positions() - 1);
}

void Block::decode(uint8_t* plain) const {
  if (is_plain()) {
    std::memcpy(plain, bytes(), kBlockBytes);
    return;
  }
  std::memset(plain, 0, kBlockBytes);
  if (has_runs()) {
    for (uint32_t i = 0; i < positions(); i += 2) set_bits(plain, position(i), position(i + 1));
  } else {
    for (uint32_t i = 0; i < positions(); ++i) plain[position(i) / 8] |= mask_of(position(i));
  }
}

std::string_view Block::flipped(uint32_t bit, BlockBytes* room) const {
  if (has_runs() || positions() >= kPositionsMax) {
    BlockBytes plain;
    decode(plain.data());
    plain[bit / 8] ^= mask_of(bit);
    const std::string_view code = encode(plain.data(), room);
    if (code.size() == kBlockBytes) *room = plain;
    return text_of(room->data(), code.size());
  }
  const uint32_t before = rank(bit);
  const bool is_set = before != 0 && position(before - 1) == bit;
  const uint8_t* rest = bytes() + size_t{2} * before;
  uint8_t* out = std::copy(bytes(), is_set ? rest - 2 : rest, room->data());
  if (!is_set) out = put_position(out, bit);
  out = std::copy(rest, bytes() + code_.size(), out);
  return text_of(room->data(), static_cast<size_t>(out - room->data()));
}

}  // namespace dyno::bitmap
