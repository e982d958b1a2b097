// SPDX-License-Identifier: Apache-2.0
//
// Vectors as Redis stores them: projected to fewer dimensions if the set asks for that, scaled to
// the length 1, and quantized.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace dyno::vector_set {

// With the numbers of Redis' RDB format.
enum class Quantization : uint8_t {
  kNone,   // A float for each component.
  kBytes,  // From -127 to 127, where 127 stands for the vector's range.
  kBits,   // 1 for a positive component, in words of 64 bits.
};
inline constexpr std::string_view kQuantizationNames[] = {"f32", "int8", "bin"};

// What the first element fixes for the whole set.
struct Shape {
  static constexpr uint64_t kDimensionsMax = 65'536;
  static constexpr uint64_t kLinksMin = 4;
  static constexpr uint64_t kLinksMax = 4096;
  // The RDB form has the matrix of a projection, with a float for each of its cells.
  static constexpr uint64_t kMatrixCellsMax = uint64_t{1} << 25;

  [[nodiscard]] bool is_valid() const;
  [[nodiscard]] size_t vector_bytes() const;
  bool operator==(const Shape&) const = default;

  uint64_t dimensions = 0;
  uint64_t input_dimensions = 0;  // Before the projection; 0 if there is none.
  uint64_t links = 16;            // M.
  Quantization quantization = Quantization::kBytes;
};

// A view of a stored vector.
struct Embedding {
  // Whether its distances are numbers. For bytes from elsewhere.
  [[nodiscard]] bool fits(const Shape& shape) const;

  std::string_view bytes;
  float norm = 1;   // Its length before it was scaled.
  float range = 0;  // Of Quantization::kBytes: the largest size of a scaled component.
};

// The bytes are in `buffer`. Its norm is not finite if a number is not, or they are too large; it
// must not be used then. REQUIRES: the shape has as many dimensions as there are numbers.
[[nodiscard]] Embedding quantize(const Shape& shape, std::span<const float> numbers,
                                 std::string* buffer);
[[nodiscard]] std::vector<float> dequantize(const Shape& shape, const Embedding& embedding);

// Multiplies by the first rows of a Hadamard matrix, in O(N log N). REQUIRES: there are at least as
// many numbers as `dimensions`.
[[nodiscard]] std::vector<float> project(std::span<const float> numbers, size_t dimensions);
// Those rows, as floats.
[[nodiscard]] std::string projection_matrix(const Shape& shape);

}  // namespace dyno::vector_set
