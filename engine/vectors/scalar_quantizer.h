// SPDX-License-Identifier: Apache-2.0
//
// Scalar quantization: a vector's *code* has one byte for each component. A walk through a graph
// waits mostly for memory, and codes are a quarter as large. Each code has its rounding error, so
// that vectors which differ by little more than that are compared exactly.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <optional>
#include <vector>

#include "engine/vectors/vector_math.h"

namespace dyno::vectors {

// Of bytes from -127 to 127. REQUIRES: `width` is a multiple of 64.
using ByteProduct = int32_t (*)(const char* a, const char* b, size_t width);
// All that this processor can run, the fastest first.
[[nodiscard]] std::vector<ByteProduct> byte_products();
// The same for the number of bits that differ. REQUIRES: `width` is a multiple of 8.
[[nodiscard]] std::vector<ByteProduct> bit_differences();

class ScalarQuantizer {
 public:
  // Codes save little for short or narrow vectors. Nor does any bound tell when they blur the
  // order of inner products.
  [[nodiscard]] static bool suits(const VectorShape& shape) {
    return shape.dimensions > 48 && !shape.is_narrow() && shape.metric != Metric::kInnerProduct;
  }
  // REQUIRES: suits().
  explicit ScalarQuantizer(const VectorShape& shape)
      : shape_(shape),
        width_((shape.dimensions + 63) / 64 * 64),
        share_(shape.metric == Metric::kCosine ? 0.5 : 1),
        product_(byte_products().front()) {}

  [[nodiscard]] size_t code_bytes() const { return width_ + sizeof(Measures); }
  void encode(const char* vector, char* code) const;
  // Within some percent of the vectors' distance; nothing if it might not be.
  [[nodiscard]] std::optional<double> distance(const char* a, const char* b) const {
    Measures x;
    Measures y;
    std::memcpy(&x, a + width_, sizeof x);
    std::memcpy(&y, b + width_, sizeof y);
    const double squares = x.squares + y.squares - 2 * x.step * y.step * product_(a, b, width_);
    return squares > x.doubt + y.doubt ? std::optional(squares * share_) : std::nullopt;
  }

 private:
  // They follow the bytes.
  struct Measures {
    double step;
    double squares;  // Of the rounded components.
    double doubt;    // A multiple of the squares of what rounding has lost.
  };

  VectorShape shape_;
  size_t width_;
  double share_;  // Between vectors of length 1, the cosine distance is half of L2.
  ByteProduct product_;
};

}  // namespace dyno::vectors
