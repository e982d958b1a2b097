// SPDX-License-Identifier: Apache-2.0
//
// 4,096 bits of a sparse bitmap, in one of the three forms that Roaring has (Lemire et al. 2016).
// The size tells which:
//
//   code := position:u16*          under 512 bytes: the bits that are set, ascending
//         | position:u16+ 0:u8     under 512 bytes: where runs of ones begin and end, ascending
//         | byte[512]              plain, as in a string: bit 0 is the highest of byte 0
//
// Codes are replicated and stored. A block without ones has the empty code.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

namespace dyno::bitmap {

inline constexpr uint32_t kBlockBytes = 512;
inline constexpr uint32_t kBlockBits = 8 * kBlockBytes;

// Room for plain bits, or for a code.
using BlockBytes = std::array<uint8_t, kBlockBytes>;

// The 64 plain bits from byte `at` on, the first as the highest.
[[nodiscard]] uint64_t load_bits(const uint8_t* at);
// Sets the plain bits from `first` up to, but without, `end`.
void set_bits(uint8_t* plain, uint32_t first, uint32_t end);

// A view of a code. All functions but is_valid() require that it is valid.
class Block {
 public:
  explicit Block(std::string_view code) : code_(code) {}

  // The shortest code for 512 plain bytes. It may be a view of them, or of `room`.
  [[nodiscard]] static std::string_view encode(const uint8_t* plain, BlockBytes* room);

  // False also for a block without ones.
  [[nodiscard]] bool is_valid() const;
  [[nodiscard]] bool test(uint32_t bit) const;
  [[nodiscard]] uint32_t count() const;
  // The highest bit that is set. REQUIRES: there is one.
  [[nodiscard]] uint32_t last() const;
  void decode(uint8_t* plain) const;
  // The code with that bit inverted, in `room`. It need not be the shortest.
  [[nodiscard]] std::string_view flipped(uint32_t bit, BlockBytes* room) const;

 private:
  [[nodiscard]] bool is_plain() const { return code_.size() == kBlockBytes; }
  [[nodiscard]] bool has_runs() const { return code_.size() % 2 != 0; }
  [[nodiscard]] const uint8_t* bytes() const {
    return reinterpret_cast<const uint8_t*>(code_.data());
  }
  [[nodiscard]] uint32_t positions() const { return static_cast<uint32_t>(code_.size() / 2); }
  // After the last one, the end of the block.
  [[nodiscard]] uint32_t position(uint32_t number) const;
  // The number of positions up to and with that bit.
  [[nodiscard]] uint32_t rank(uint32_t bit) const;

  std::string_view code_;
};

}  // namespace dyno::bitmap
