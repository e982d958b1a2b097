// SPDX-License-Identifier: Apache-2.0
#include "engine/vectors/scalar_quantizer.h"

#include <algorithm>
#include <cmath>

#if defined(__x86_64__)
#include <immintrin.h>
#endif

namespace dyno::vectors {
namespace {

// A fixed count lets the compiler use vector instructions.
int32_t plain_product(const char* a, const char* b, size_t width) {
  int32_t sum = 0;
  for (size_t at = 0; at < width; at += 64) {
    for (size_t i = 0; i < 64; ++i) {
      sum += static_cast<int8_t>(a[at + i]) * static_cast<int8_t>(b[at + i]);
    }
  }
  return sum;
}

[[gnu::always_inline]] inline int32_t count_differences(const char* a, const char* b,
                                                        size_t width) {
  int32_t count = 0;
  for (size_t at = 0; at < width; at += sizeof(uint64_t)) {
    uint64_t x = 0;
    uint64_t y = 0;
    std::memcpy(&x, a + at, sizeof x);
    std::memcpy(&y, b + at, sizeof y);
    count += __builtin_popcountll(x ^ y);
  }
  return count;
}

int32_t plain_differences(const char* a, const char* b, size_t width) {
  return count_differences(a, b, width);
}

#if defined(__x86_64__)
[[gnu::target("popcnt")]] int32_t popcnt_differences(const char* a, const char* b, size_t width) {
  return count_differences(a, b, width);
}

[[gnu::target("avx2")]] inline int32_t sum_of_lanes(__m256i sums) {
  __m128i half = _mm_add_epi32(_mm256_castsi256_si128(sums), _mm256_extracti128_si256(sums, 1));
  half = _mm_add_epi32(half, _mm_shuffle_epi32(half, 0x4e));
  return _mm_cvtsi128_si32(_mm_add_epi32(half, _mm_shuffle_epi32(half, 0xb1)));
}

// The instructions multiply unsigned by signed bytes, so `b` gets the signs of `a`.
[[gnu::target("avx2")]] int32_t avx2_product(const char* a, const char* b, size_t width) {
  __m256i sums = _mm256_setzero_si256();
  for (size_t at = 0; at < width; at += 32) {
    const __m256i x = _mm256_loadu_si256(reinterpret_cast<const __m256i*>(a + at));
    const __m256i y = _mm256_loadu_si256(reinterpret_cast<const __m256i*>(b + at));
    const __m256i pairs = _mm256_maddubs_epi16(_mm256_abs_epi8(x), _mm256_sign_epi8(y, x));
    sums = _mm256_add_epi32(sums, _mm256_madd_epi16(pairs, _mm256_set1_epi16(1)));
  }
  return sum_of_lanes(sums);
}

[[gnu::target("avx512bw,avx512vnni")]] int32_t avx512_product(const char* a, const char* b,
                                                              size_t width) {
  const __m512i zero = _mm512_setzero_si512();
  __m512i sums = zero;
  for (size_t at = 0; at < width; at += 64) {
    const __m512i x = _mm512_loadu_si512(a + at);
    const __m512i y = _mm512_loadu_si512(b + at);
    const __mmask64 negative = _mm512_movepi8_mask(x);
    sums = _mm512_dpbusd_epi32(sums, _mm512_mask_sub_epi8(x, negative, zero, x),
                               _mm512_mask_sub_epi8(y, negative, zero, y));
  }
  __m256i halves[2];
  std::memcpy(halves, &sums, sizeof sums);
  return sum_of_lanes(_mm256_add_epi32(halves[0], halves[1]));
}
#endif

}  // namespace

std::vector<ByteProduct> byte_products() {
  std::vector<ByteProduct> all;
#if defined(__x86_64__)
  if (__builtin_cpu_supports("avx512bw") && __builtin_cpu_supports("avx512vnni")) {
    all.push_back(avx512_product);
  }
  if (__builtin_cpu_supports("avx2")) all.push_back(avx2_product);
#endif
  all.push_back(plain_product);
  return all;
}

std::vector<ByteProduct> bit_differences() {
  std::vector<ByteProduct> all;
#if defined(__x86_64__)
  if (__builtin_cpu_supports("popcnt")) all.push_back(popcnt_differences);
#endif
  all.push_back(plain_differences);
  return all;
}

void ScalarQuantizer::encode(const char* vector, char* code) const {
  // Beyond so many times the loss, a distance errs by about 1%. In many dimensions, errors cancel.
  const double doubt = std::max(100.0, 40'000.0 / static_cast<double>(shape_.dimensions));
  constexpr double kLeast = 1e-100;
  const std::vector<double> numbers = components_of(shape_, vector);
  double peak = kLeast;
  for (const double number : numbers) peak = std::max(peak, std::abs(number));
  const double step = peak / 127;
  const double steps_of_one = 127 / peak;
  double lost = 0;
  for (size_t i = 0; i < numbers.size(); ++i) {
    const double steps = numbers[i] * steps_of_one;
    const int rounded = static_cast<int>(steps + 128.5) - 128;
    code[i] = static_cast<char>(rounded);
    lost += (steps - rounded) * (steps - rounded);
  }
  std::fill(code + numbers.size(), code + width_, 0);
  const Measures measures{step, step * step * product_(code, code, width_),
                          peak == kLeast ? HUGE_VAL : doubt * step * step * lost};
  std::memcpy(code + width_, &measures, sizeof measures);
}

}  // namespace dyno::vectors
