// SPDX-License-Identifier: Apache-2.0
//
// Vectors as they are computed with: 32-bit floats, padded with zeros to a multiple of 16. The
// instructions for distances are chosen when the process starts.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

namespace dyno::search {

enum class Metric : uint8_t { kL2, kInnerProduct, kCosine };
inline constexpr std::string_view kMetricNames[] = {"L2", "IP", "COSINE"};

enum class Component : uint8_t { kFloat32, kFloat64, kFloat16, kBfloat16, kInt8, kUint8 };
inline constexpr std::string_view kComponentNames[] = {"FLOAT32",  "FLOAT64", "FLOAT16",
                                                       "BFLOAT16", "INT8",    "UINT8"};

struct VectorShape {
  [[nodiscard]] size_t width() const { return (dimensions + 15) / 16 * 16; }
  [[nodiscard]] size_t blob_bytes() const;

  size_t dimensions = 0;
  Component component = Component::kFloat32;
  Metric metric = Metric::kL2;
};

// Both are empty if the size is wrong, or a component is so large that distances could overflow.
// Vectors for cosines get the length 1.
[[nodiscard]] std::vector<float> vector_of(const VectorShape& shape, std::string_view blob);
[[nodiscard]] std::vector<float> vector_of(const VectorShape& shape,
                                           std::span<const double> numbers);

// L2 is squared; the others are one minus the similarity.
using Distance = float (*)(const float* a, const float* b, size_t width);
// All that this processor can run, the fastest first.
[[nodiscard]] std::vector<Distance> distances_for(Metric metric);

}  // namespace dyno::search
