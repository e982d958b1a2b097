// SPDX-License-Identifier: Apache-2.0
//
// The sum of increments: an integer part, exact in any order of addition, and a floating part, for
// INCRBYFLOAT and its kin. The integer part cannot overflow in 2^63 increments; larger sums, which
// only a broken peer can send, wrap around, with the same result in any order.
#pragma once

#include <cmath>

#include "protocol/extended.h"

namespace dyno {

struct Amount {
  __int128 whole = 0;
  long double part = 0;  // An extended number (extended.h).

  // With the digits before the point in `whole`, where adding to them loses nothing.
  [[nodiscard]] static Amount of(long double number) {
    constexpr long double kWholeMax = 0x1p100L;
    if (!(number > -kWholeMax && number < kWholeMax)) return {0, number};
    const auto whole = static_cast<__int128>(number);
    return {whole, number - static_cast<long double>(whole)};
  }
  // Whether `whole` alone would not restore the bits: a negative zero counts.
  [[nodiscard]] bool has_part() const {
    const ExtendedBits bits = Extended::bits(part);
    return (bits.mantissa | bits.sign_and_exponent) != 0;
  }
  [[nodiscard]] long double rounded() const { return Extended::add(Extended::of(whole), part); }

  friend Amount operator+(Amount a, Amount b) {
    return {static_cast<__int128>(Bits(a.whole) + Bits(b.whole)), Extended::add(a.part, b.part)};
  }
  friend Amount operator-(Amount a, Amount b) {
    return {static_cast<__int128>(Bits(a.whole) - Bits(b.whole)), Extended::add(a.part, -b.part)};
  }
  friend bool operator==(const Amount& a, const Amount& b) = default;

 private:
  using Bits = unsigned __int128;
};

}  // namespace dyno
