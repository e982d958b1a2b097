// SPDX-License-Identifier: Apache-2.0
//
// Numbers of the x87's extended precision, in which Redis on x86 computes INCRBYFLOAT. Replicas
// must reach the same sums, and read each other's, whatever their processors. So where a long
// double is IEEE 754's binary128, as on ARM, every result is rounded as the x87 would round it.
//
//   extended  := sign:1 exponent:15 mantissa:64        the mantissa begins with the integer bit
//   binary128 := sign:1 exponent:15 fraction:112       the same exponents
#pragma once

#include <bit>
#include <cfloat>
#include <cstdint>
#include <cstring>

namespace dyno {

// As the x87 has them in memory.
struct [[gnu::packed]] ExtendedBits {
  static constexpr uint16_t kExponentMask = 0x7fff;

  uint64_t mantissa = 0;
  uint16_t sign_and_exponent = 0;
};

// The x87 itself.
struct NativeExtended {
  [[nodiscard]] static long double round(long double number) { return number; }
  [[nodiscard]] static long double add(long double a, long double b) { return a + b; }
  [[nodiscard]] static long double of(__int128 whole) { return static_cast<long double>(whole); }
  [[nodiscard]] static long double of(ExtendedBits bits) {
    long double number = 0;
    std::memcpy(&number, &bits, sizeof(bits));
    return number;
  }
  [[nodiscard]] static ExtendedBits bits(long double number) {
    ExtendedBits bits;
    std::memcpy(static_cast<void*>(&bits), &number, sizeof(bits));
    return bits;
  }
};

// The same results from `Quad`, a binary128. Arguments are extended numbers, but that of round().
template <class Quad>
class EmulatedExtended {
 public:
  // To the nearest; a tie goes to the even one. A carry rightly reaches the exponent.
  [[nodiscard]] static Quad round(Quad number) {
    if (__builtin_isnan(number)) return number;
    const auto word = std::bit_cast<Word>(number);
    return std::bit_cast<Quad>((word + kHalf - 1 + (word >> kSpareBits & 1)) & ~kSpareMask);
  }
  [[nodiscard]] static Quad add(Quad a, Quad b) {
    const Quad sum = a + b;
    auto word = std::bit_cast<Word>(sum);
    if ((word & kSpareMask) != kHalf) return round(sum);
    // It may be a tie only because it was rounded once already. This is exactly what was lost
    // (Knuth, The Art of Computer Programming, 4.2.2, theorem B).
    const Quad of_b = sum - a;
    const Quad lost = (a - (sum - of_b)) + (b - of_b);
    if (lost != 0) word = (lost > 0) == (sum > 0) ? word + 1 : word - 1;
    return round(std::bit_cast<Quad>(word));
  }
  [[nodiscard]] static Quad of(__int128 whole) {
    return add(static_cast<Quad>(static_cast<int64_t>(whole >> 64)) * 0x1p64,
               static_cast<Quad>(static_cast<uint64_t>(whole)));
  }
  [[nodiscard]] static Quad of(ExtendedBits bits) {
    return std::bit_cast<Quad>(Word{bits.sign_and_exponent} << kFractionBits |
                               Word{bits.mantissa & ~kIntegerBit} << kSpareBits);
  }
  [[nodiscard]] static ExtendedBits bits(Quad number) {
    const auto word = std::bit_cast<Word>(number);
    const auto head = static_cast<uint16_t>(word >> kFractionBits);
    const uint64_t fraction = static_cast<uint64_t>(word >> kSpareBits) & ~kIntegerBit;
    return {(head & ExtendedBits::kExponentMask) == 0 ? fraction : fraction | kIntegerBit, head};
  }

 private:
  using Word = unsigned __int128;

  static constexpr int kFractionBits = 112;
  static constexpr int kSpareBits = kFractionBits - 63;
  static constexpr Word kSpareMask = (Word{1} << kSpareBits) - 1;
  static constexpr Word kHalf = Word{1} << (kSpareBits - 1);
  static constexpr uint64_t kIntegerBit = uint64_t{1} << 63;
};

#if LDBL_MANT_DIG == 64
using Extended = NativeExtended;
#elif LDBL_MANT_DIG == 113
using Extended = EmulatedExtended<long double>;
#else
#error "a long double must be the x87's or a binary128"
#endif

}  // namespace dyno
