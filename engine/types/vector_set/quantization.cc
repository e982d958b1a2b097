// SPDX-License-Identifier: Apache-2.0
#include "engine/types/vector_set/quantization.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstring>

namespace dyno::vector_set {
namespace {

constexpr float kSteps = 127;

float float_at(std::string_view bytes, size_t index) {
  float number = 0;
  std::memcpy(&number, bytes.data() + index * sizeof number, sizeof number);
  return number;
}

bool bit_at(std::string_view bytes, size_t index) {
  return (static_cast<uint8_t>(bytes[index / 8]) >> index % 8 & 1) != 0;
}

// In floats and four at a time, which rounds as Redis does: the same input gives the same bytes.
float norm_of(std::span<const float> numbers) {
  const auto square = [numbers](size_t at) { return numbers[at] * numbers[at]; };
  float sum = 0;
  size_t at = 0;
  for (; at + 4 <= numbers.size(); at += 4) {
    sum += square(at) + square(at + 1) + square(at + 2) + square(at + 3);
  }
  for (; at < numbers.size(); ++at) sum += square(at);
  return sum == 0 ? 1 : std::sqrt(sum);
}

// Returns the range.
float round_to_bytes(std::span<const float> numbers, float norm, char* out) {
  float peak = 0;
  for (const float number : numbers) peak = std::max(peak, std::abs(number));
  const float range = peak / norm;
  const float scale = kSteps / range;
  if (!std::isfinite(scale)) return 0;
  // With it, truncation rounds halves away from zero, and nothing less.
  constexpr float kBelowHalf = 0x1.fffffep-2F;
  for (size_t i = 0; i < numbers.size(); ++i) {
    const float steps = numbers[i] / norm * scale;
    out[i] = static_cast<char>(static_cast<int>(steps + std::copysign(kBelowHalf, steps)));
  }
  return range;
}

float projection_scale(size_t input_dimensions) {
  return static_cast<float>(1 / std::sqrt(static_cast<double>(input_dimensions)));
}

}  // namespace

bool Shape::is_valid() const {
  if (dimensions == 0 || dimensions > kDimensionsMax || input_dimensions > kDimensionsMax) {
    return false;
  }
  return (input_dimensions == 0 || input_dimensions >= dimensions) &&
         input_dimensions * dimensions <= kMatrixCellsMax && links >= kLinksMin &&
         links <= kLinksMax && quantization <= Quantization::kBits;
}

size_t Shape::vector_bytes() const {
  if (quantization == Quantization::kBits) return (dimensions + 63) / 64 * 8;
  return quantization == Quantization::kBytes ? dimensions : dimensions * sizeof(float);
}

bool Embedding::fits(const Shape& shape) const {
  // The norm of a tiny vector is imprecise, so a scaled component may exceed 1.
  constexpr float kComponentMax = 2;
  if (bytes.size() != shape.vector_bytes()) return false;
  if (shape.quantization == Quantization::kBytes) {
    return range >= 0 && range <= kComponentMax && bytes.find('\x80') == std::string_view::npos;
  }
  bool is_good = range == 0;
  if (shape.quantization == Quantization::kBits) {
    for (size_t i = shape.dimensions; i < 8 * bytes.size(); ++i) is_good &= !bit_at(bytes, i);
    return is_good;
  }
  for (size_t i = 0; i < shape.dimensions; ++i) {
    is_good &= std::abs(float_at(bytes, i)) <= kComponentMax;
  }
  return is_good;
}

Embedding quantize(const Shape& shape, std::span<const float> numbers, std::string* buffer) {
  buffer->assign(shape.vector_bytes(), '\0');
  char* const out = buffer->data();
  Embedding embedding{.bytes = *buffer, .norm = norm_of(numbers)};
  if (!std::isfinite(embedding.norm)) return embedding;
  if (shape.quantization == Quantization::kBytes) {
    embedding.range = round_to_bytes(numbers, embedding.norm, out);
    return embedding;
  }
  for (size_t i = 0; i < numbers.size(); ++i) {
    const float scaled = numbers[i] / embedding.norm;
    if (shape.quantization == Quantization::kNone) {
      std::memcpy(out + i * sizeof scaled, &scaled, sizeof scaled);
    } else {
      out[i / 8] = static_cast<char>(out[i / 8] | (scaled > 0 ? 1 : 0) << i % 8);
    }
  }
  return embedding;
}

std::vector<float> dequantize(const Shape& shape, const Embedding& embedding) {
  std::vector<float> numbers(shape.dimensions);
  for (size_t i = 0; i < numbers.size(); ++i) {
    if (shape.quantization == Quantization::kBytes) {
      const auto steps = static_cast<float>(static_cast<int8_t>(embedding.bytes[i]));
      numbers[i] = steps * embedding.range / kSteps * embedding.norm;
    } else if (shape.quantization == Quantization::kNone) {
      numbers[i] = float_at(embedding.bytes, i) * embedding.norm;
    } else {
      numbers[i] = bit_at(embedding.bytes, i) ? 1 : -1;
    }
  }
  return numbers;
}

// The fast Walsh-Hadamard transform.
std::vector<float> project(std::span<const float> numbers, size_t dimensions) {
  std::vector<double> sums(std::bit_ceil(numbers.size()));
  std::ranges::copy(numbers, sums.begin());
  for (size_t half = 1; half < sums.size(); half *= 2) {
    for (size_t block = 0; block < sums.size(); block += 2 * half) {
      for (size_t i = block; i < block + half; ++i) {
        const double other = sums[i + half];
        sums[i + half] = sums[i] - other;
        sums[i] += other;
      }
    }
  }
  const float scale = projection_scale(numbers.size());
  std::vector<float> projected(dimensions);
  for (size_t i = 0; i < dimensions; ++i) projected[i] = static_cast<float>(sums[i] * scale);
  return projected;
}

std::string projection_matrix(const Shape& shape) {
  const float scale = projection_scale(shape.input_dimensions);
  std::string matrix(shape.dimensions * shape.input_dimensions * sizeof(float), '\0');
  char* out = matrix.data();
  for (uint64_t row = 0; row < shape.dimensions; ++row) {
    for (uint64_t column = 0; column < shape.input_dimensions; ++column, out += sizeof(float)) {
      const float cell = std::popcount(row & column) % 2 == 0 ? scale : -scale;
      std::memcpy(out, &cell, sizeof cell);
    }
  }
  return matrix;
}

}  // namespace dyno::vector_set
