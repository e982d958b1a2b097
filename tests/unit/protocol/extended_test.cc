// SPDX-License-Identifier: Apache-2.0
//
// Extended precision gives the same bits on every processor. On x86, its emulation is compared with
// the x87.
#include "protocol/extended.h"

#include <doctest/doctest.h>

#include <cmath>
#include <random>
#include <utility>

namespace dyno::extended_test {
namespace {

using Fields = std::pair<uint16_t, uint64_t>;

Fields fields_of(ExtendedBits bits) {
  return {+bits.sign_and_exponent, +bits.mantissa};
}

TEST_CASE("a sum is rounded once, to 64 bits") {
  CHECK(fields_of(Extended::bits(Extended::round(-0.1L))) == Fields{0xbffb, 0xcccccccccccccccd});
  CHECK(Extended::add(1, 0x1p-64L) == 1);
  CHECK(Extended::add(1, 0x1p-64L + 0x1p-127L) == 1 + 0x1p-63L);
  CHECK(Extended::add(1 + 0x1p-63L, 0x1p-64L - 0x1p-128L) == 1 + 0x1p-63L);
  CHECK(std::isinf(Extended::add(0x1.fffffffffffffffep16383L, 0x1p16319L)));
  CHECK(std::isnan(Extended::add(HUGE_VALL, -HUGE_VALL)));
}

#if defined(__x86_64__)
// Long runs of equal bits make ties and carries.
uint64_t draw_bits(std::mt19937_64& random) {
  uint64_t bits = random() % 4 == 0 ? random() : 0;
  for (uint64_t runs = random() % 4; runs > 0; --runs) bits ^= UINT64_MAX >> random() % 64;
  return bits;
}

ExtendedBits draw_number(std::mt19937_64& random, unsigned exponent) {
  const uint64_t integer_bit = exponent == 0 ? 0 : uint64_t{1} << 63;
  return {draw_bits(random) >> 1 | integer_bit, static_cast<uint16_t>(random() << 15 | exponent)};
}

TEST_CASE("the emulation gives what the x87 gives") {
  using Emulated = EmulatedExtended<__float128>;
  const auto are_same = [](__float128 emulated, long double native) {
    return emulated == native &&
           fields_of(Emulated::bits(emulated)) == fields_of(Extended::bits(native));
  };
  constexpr unsigned kSpread = 130;
  std::mt19937_64 random(1);
  for (const unsigned least : {0U, 0x3fffU, ExtendedBits::kExponentMask - kSpread}) {
    for (int i = 0; i < 500'000; ++i) {
      const ExtendedBits a = draw_number(random, least + random() % kSpread);
      const ExtendedBits b = draw_number(random, least + random() % kSpread);
      REQUIRE(are_same(Emulated::add(Emulated::of(a), Emulated::of(b)),
                       Extended::of(a) + Extended::of(b)));
      const __int128 high = draw_bits(random);
      const __int128 whole = high << 64 | draw_bits(random);
      REQUIRE(are_same(Emulated::of(whole), Extended::of(whole)));
    }
  }
}
#endif

}  // namespace
}  // namespace dyno::extended_test
