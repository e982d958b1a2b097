// SPDX-License-Identifier: Apache-2.0
#include "engine/vectors/vector_math.h"

#include <xxhash.h>

#include <algorithm>
#include <cmath>
#include <cstring>
#include <limits>
#include <tuple>
#include <type_traits>

namespace dyno::vectors {
namespace {

template <class Number, size_t kCount>
using Lanes [[gnu::vector_size(sizeof(Number) * kCount)]] = Number;

template <Component kComponent>
using Stored = std::tuple_element_t<static_cast<size_t>(kComponent),
                                    std::tuple<float, double, uint16_t, uint16_t, int8_t, uint8_t>>;
template <Component kComponent>
using Real = std::conditional_t<kComponent == Component::kFloat64, double, float>;

// Calls visit<component>().
template <class Visit>
auto with_component(Component component, const Visit& visit) {
  switch (component) {
    case Component::kFloat32:
      return visit.template operator()<Component::kFloat32>();
    case Component::kFloat64:
      return visit.template operator()<Component::kFloat64>();
    case Component::kFloat16:
      return visit.template operator()<Component::kFloat16>();
    case Component::kBfloat16:
      return visit.template operator()<Component::kBfloat16>();
    case Component::kInt8:
      return visit.template operator()<Component::kInt8>();
    case Component::kUint8:
      break;
  }
  return visit.template operator()<Component::kUint8>();
}

// Infinite halves, and those that are no number, become 65536 or more.
template <Component kComponent, size_t kCount>
[[gnu::always_inline]] inline void load_lanes(const char* vector, size_t at,
                                              Lanes<Real<kComponent>, kCount>* out) {
  using Reals = Lanes<Real<kComponent>, kCount>;
  using Words = Lanes<int32_t, kCount>;
  Lanes<Stored<kComponent>, kCount> stored;
  std::memcpy(&stored, vector + at * sizeof(Stored<kComponent>), sizeof stored);
  if constexpr (kComponent <= Component::kFloat64) {
    *out = stored;
  } else if constexpr (kComponent >= Component::kInt8) {
    const auto shorts = __builtin_convertvector(stored, Lanes<int16_t, kCount>);
    *out = __builtin_convertvector(__builtin_convertvector(shorts, Words), Reals);
  } else if constexpr (kComponent == Component::kBfloat16) {
    *out = __builtin_bit_cast(Reals, __builtin_convertvector(stored, Words) << 16);
  } else {
    const Words bits = __builtin_convertvector(stored, Words);
    const Words size = bits & 0x7fff;
    const Words normal = (size << 13) + (112 << 23);
    const Words tiny = __builtin_bit_cast(Words, __builtin_convertvector(size, Reals) * 0x1p-24F);
    const Words is_tiny = (size - 1024) >> 31;
    *out = __builtin_bit_cast(Reals, (tiny & is_tiny) | (normal & ~is_tiny) | (bits ^ size) << 16);
  }
}

template <Component kComponent, Metric kMetric, size_t kCount>
[[gnu::always_inline]] inline void add_lanes(const char* a, const char* b, size_t at,
                                             Lanes<Real<kComponent>, kCount>* sum) {
  Lanes<Real<kComponent>, kCount> x;
  Lanes<Real<kComponent>, kCount> y;
  load_lanes<kComponent, kCount>(a, at, &x);
  load_lanes<kComponent, kCount>(b, at, &y);
  if constexpr (kMetric == Metric::kL2) {
    *sum += (x - y) * (x - y);
  } else {
    *sum += x * y;
  }
}

// Four sums, since an addition takes several cycles.
template <Component kComponent, Metric kMetric, size_t kRegisterBytes>
[[gnu::always_inline]] inline double distance_in(const char* a, const char* b, size_t width) {
  using Number = Real<kComponent>;
  constexpr size_t kStep = kRegisterBytes / sizeof(Number);
  Lanes<Number, kStep> first{};
  Lanes<Number, kStep> second{};
  Lanes<Number, kStep> third{};
  Lanes<Number, kStep> fourth{};
  size_t at = 0;
  for (; at + 4 * kStep <= width; at += 4 * kStep) {
    add_lanes<kComponent, kMetric, kStep>(a, b, at, &first);
    add_lanes<kComponent, kMetric, kStep>(a, b, at + kStep, &second);
    add_lanes<kComponent, kMetric, kStep>(a, b, at + 2 * kStep, &third);
    add_lanes<kComponent, kMetric, kStep>(a, b, at + 3 * kStep, &fourth);
  }
  for (; at < width; at += kStep) add_lanes<kComponent, kMetric, kStep>(a, b, at, &first);
  first = (first + second) + (third + fourth);
  Lanes<Number, 16 / sizeof(Number)> pieces[kRegisterBytes / 16];
  std::memcpy(pieces, &first, sizeof first);
  for (size_t i = 1; i < kRegisterBytes / 16; ++i) pieces[0] += pieces[i];
  Number sum = pieces[0][0] + pieces[0][1];
  if constexpr (sizeof(Number) == 4) sum += pieces[0][2] + pieces[0][3];
  if constexpr (kMetric == Metric::kCosine && kComponent > Component::kFloat64) {
    double factors[2];
    std::memcpy(&factors[0], a + width * sizeof(Stored<kComponent>), sizeof(double));
    std::memcpy(&factors[1], b + width * sizeof(Stored<kComponent>), sizeof(double));
    sum = static_cast<Number>(sum * (factors[0] * factors[1]));
  }
  return kMetric == Metric::kL2 ? sum : 1 - sum;
}

template <Component kComponent, Metric kMetric>
double plain_distance(const char* a, const char* b, size_t width) {
  return distance_in<kComponent, kMetric, 16>(a, b, width);
}

#if defined(__x86_64__)
template <Component kComponent, Metric kMetric>
[[gnu::target("avx2,fma")]] double avx2_distance(const char* a, const char* b, size_t width) {
  return distance_in<kComponent, kMetric, 32>(a, b, width);
}

template <Component kComponent, Metric kMetric>
[[gnu::target("avx512bw")]] double avx512_distance(const char* a, const char* b, size_t width) {
  return distance_in<kComponent, kMetric, 64>(a, b, width);
}
#endif

template <Component kComponent, Metric kMetric>
std::vector<Distance> runnable_distances() {
  std::vector<Distance> all;
#if defined(__x86_64__)
  if (__builtin_cpu_supports("avx512bw")) all.push_back(avx512_distance<kComponent, kMetric>);
  if (__builtin_cpu_supports("avx2") && __builtin_cpu_supports("fma")) {
    all.push_back(avx2_distance<kComponent, kMetric>);
  }
#endif
  all.push_back(plain_distance<kComponent, kMetric>);
  return all;
}

// The nearest float of 16 bits. REQUIRES: the number is not beyond them.
uint16_t short_float_of(double number, int fraction_bits) {
  const int least_exponent = 2 - (1 << (14 - fraction_bits));
  const int exponent = std::max(number == 0 ? INT16_MIN : std::ilogb(number), least_exponent);
  // With the leading one, which so counts for the exponent, as does a carry.
  const double digits = std::nearbyint(std::ldexp(std::abs(number), fraction_bits - exponent));
  const int bits = ((exponent - least_exponent) << fraction_bits) + static_cast<int>(digits);
  return static_cast<uint16_t>(bits | (std::signbit(number) ? 0x8000 : 0));
}

template <Component kComponent>
bool fits_component(double number) {
  using Limits = std::numeric_limits<Stored<kComponent>>;
  if constexpr (kComponent >= Component::kInt8) {
    return number >= Limits::min() && number <= Limits::max() && number == std::trunc(number);
  } else {
    constexpr double kMost[] = {1e15, 1e150, 65504, 1e15};
    return std::abs(number) <= kMost[static_cast<size_t>(kComponent)];
  }
}

template <Component kComponent>
Stored<kComponent> stored_of(double number) {
  if constexpr (kComponent == Component::kFloat16 || kComponent == Component::kBfloat16) {
    return short_float_of(number, kComponent == Component::kFloat16 ? 10 : 7);
  } else {
    return static_cast<Stored<kComponent>>(number);
  }
}

// In several sums, which do not wait for each other.
double inverse_length_of(std::span<const double> numbers) {
  double sums[4] = {};
  size_t at = 0;
  for (; at + 4 <= numbers.size(); at += 4) {
    for (size_t i = 0; i < 4; ++i) sums[i] += numbers[at + i] * numbers[at + i];
  }
  for (; at < numbers.size(); ++at) sums[0] += numbers[at] * numbers[at];
  const double squares = (sums[0] + sums[1]) + (sums[2] + sums[3]);
  return squares > 0 ? 1 / std::sqrt(squares) : 1;
}

}  // namespace

size_t VectorShape::component_bytes() const {
  return with_component(component, []<Component kEach>() { return sizeof(Stored<kEach>); });
}

std::vector<double> components_of(const VectorShape& shape, const char* vector) {
  std::vector<double> numbers(shape.width());
  with_component(shape.component, [&]<Component kEach>() {
    constexpr size_t kStep = 16 / sizeof(Real<kEach>);
    for (size_t at = 0; at < numbers.size(); at += kStep) {
      Lanes<Real<kEach>, kStep> some;
      load_lanes<kEach, kStep>(vector, at, &some);
      for (size_t i = 0; i < kStep; ++i) numbers[at + i] = some[i];
    }
  });
  numbers.resize(shape.dimensions);
  return numbers;
}

VectorBytes vector_of(const VectorShape& shape, std::string_view blob) {
  if (blob.size() != shape.blob_bytes()) return {};
  VectorBytes padded(shape.vector_bytes());
  std::memcpy(padded.data(), blob.data(), blob.size());
  return vector_of(shape, components_of(shape, padded.data()));
}

VectorBytes vector_of(const VectorShape& shape, std::span<const double> numbers) {
  if (numbers.size() != shape.dimensions) return {};
  const bool is_scaled = shape.metric == Metric::kCosine && !shape.has_factor();
  const double scale = is_scaled ? inverse_length_of(numbers) : 1;
  VectorBytes vector(shape.vector_bytes());
  const auto store = [numbers, scale, bytes = vector.data()]<Component kEach>() {
    for (size_t i = 0; i < numbers.size(); ++i) {
      if (!fits_component<kEach>(numbers[i])) return false;
      const Stored<kEach> stored = stored_of<kEach>(numbers[i] * scale);
      std::memcpy(bytes + i * sizeof stored, &stored, sizeof stored);
    }
    return true;
  };
  if (!with_component(shape.component, store)) return {};
  if (shape.has_factor()) {
    const double factor = inverse_length_of(components_of(shape, vector.data()));
    std::memcpy(vector.data() + vector.size() - sizeof factor, &factor, sizeof factor);
  }
  return vector;
}

uint64_t hash_of_vector(std::span<const char> vector) {
  return XXH3_64bits(vector.data(), vector.size());
}

// A cosine has the rounding errors of a sum near 1. Inner products do not tell that two are near.
double rounding_distance(const VectorShape& shape, const char* vector) {
  const bool is_precise = shape.component == Component::kFloat64;
  if (shape.metric == Metric::kInnerProduct) return -HUGE_VAL;
  if (shape.metric == Metric::kCosine) return is_precise ? 1e-14 : 1e-6;
  double squares = 0;
  for (const double number : components_of(shape, vector)) squares += number * number;
  return squares * (is_precise ? 1e-24 : 1e-9);
}

std::vector<Distance> distances_for(const VectorShape& shape) {
  return with_component(shape.component, [&]<Component kEach>() {
    if (shape.metric == Metric::kL2) return runnable_distances<kEach, Metric::kL2>();
    if constexpr (kEach > Component::kFloat64) {
      if (shape.has_factor()) return runnable_distances<kEach, Metric::kCosine>();
    }
    return runnable_distances<kEach, Metric::kInnerProduct>();
  });
}

}  // namespace dyno::vectors
