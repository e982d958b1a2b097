// SPDX-License-Identifier: Apache-2.0
//
// Vectors as they are computed with: components of their own type, padded with zeros to a multiple
// of 16. The instructions for distances are chosen at run time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

namespace dyno::vectors {

enum class Metric : uint8_t { kL2, kInnerProduct, kCosine };
inline constexpr std::string_view kMetricNames[] = {"L2", "IP", "COSINE"};

enum class Component : uint8_t { kFloat32, kFloat64, kFloat16, kBfloat16, kInt8, kUint8 };
inline constexpr std::string_view kComponentNames[] = {"FLOAT32",  "FLOAT64", "FLOAT16",
                                                       "BFLOAT16", "INT8",    "UINT8"};

struct VectorShape {
  [[nodiscard]] size_t width() const { return (dimensions + 15) / 16 * 16; }
  [[nodiscard]] size_t component_bytes() const;
  [[nodiscard]] size_t blob_bytes() const { return dimensions * component_bytes(); }
  [[nodiscard]] bool is_narrow() const { return component > Component::kFloat64; }
  // For cosines, a vector gets the length 1. Narrow components would lose too much by that, and are
  // followed by the factor instead.
  [[nodiscard]] bool has_factor() const { return is_narrow() && metric == Metric::kCosine; }
  [[nodiscard]] size_t vector_bytes() const {
    return width() * component_bytes() + (has_factor() ? sizeof(double) : 0);
  }

  size_t dimensions = 0;
  Component component = Component::kFloat32;
  Metric metric = Metric::kL2;
};

using VectorBytes = std::vector<char>;

// Both are empty if the size is wrong, or a number does not fit the type or is so large that
// distances could overflow.
[[nodiscard]] VectorBytes vector_of(const VectorShape& shape, std::string_view blob);
[[nodiscard]] VectorBytes vector_of(const VectorShape& shape, std::span<const double> numbers);
[[nodiscard]] std::vector<double> components_of(const VectorShape& shape, const char* vector);

[[nodiscard]] uint64_t hash_of_vector(std::span<const char> vector);
// The distance from this vector below which another differs only by rounding.
[[nodiscard]] double rounding_distance(const VectorShape& shape, const char* vector);

// L2 is squared; the others are one minus the similarity.
using Distance = double (*)(const char* a, const char* b, size_t width);
// All that this processor can run, the fastest first.
[[nodiscard]] std::vector<Distance> distances_for(const VectorShape& shape);

}  // namespace dyno::vectors
