// SPDX-License-Identifier: Apache-2.0
//
// The vectors of one field, by the numbers of their documents. A row is a vector, followed by its
// code if the field is quantized. It never moves.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>

#include "engine/memory/containers.h"
#include "engine/vectors/scalar_quantizer.h"
#include "engine/vectors/space.h"

namespace dyno::vectors {

class VectorRows final : public Space {
 public:
  VectorRows(const VectorShape& shape, bool is_quantized)
      : shape_(shape),
        width_(shape.width()),
        vector_bytes_(shape.vector_bytes()),
        distance_(distances_for(shape).front()),
        quantizer_(is_quantized ? std::optional(ScalarQuantizer(shape)) : std::nullopt),
        // With that size it begins at a cache line.
        row_bytes_(quantizer_ ? (vector_bytes_ + quantizer_->code_bytes() + 63) / 64 * 64
                              : vector_bytes_) {}

  [[nodiscard]] size_t row_bytes() const { return row_bytes_; }
  [[nodiscard]] bool is_quantized() const { return quantizer_.has_value(); }
  // These two REQUIRE that it is set.
  [[nodiscard]] const char* at(DocId doc) const override { return rows_[doc].get(); }
  [[nodiscard]] std::span<const char> vector_at(DocId doc) const {
    return {at(doc), vector_bytes_};
  }
  void set(DocId doc, std::span<const char> vector) {
    if (rows_.size() <= doc) rows_.resize(size_t{doc} + 1);
    rows_[doc].reset(static_cast<char*>(memory::allocate(row_bytes_)));
    fill(vector, rows_[doc].get());
  }
  void erase(DocId doc) { rows_[doc].reset(); }
  // For the vector of a query.
  [[nodiscard]] VectorBytes row_of(std::span<const char> vector) const {
    VectorBytes row(row_bytes_);
    fill(vector, row.data());
    return row;
  }

  [[nodiscard]] double distance(const char* vector, DocId doc) const {
    return distance_(vector, at(doc), width_);
  }
  [[gnu::always_inline]] void prefetch(DocId doc) const { prefetch_bytes(at(doc), vector_bytes_); }
  // By the codes, where they will do.
  [[nodiscard]] double rough_distance(const char* row, DocId doc) const override {
    if (!quantizer_) return distance(row, doc);
    const auto rough = quantizer_->distance(row + vector_bytes_, at(doc) + vector_bytes_);
    return rough ? *rough : distance(row, doc);
  }
  void measure(const char* row, std::span<Neighbour> some) const override {
    for (const Neighbour& each : some) prefetch_rough(each.doc);
    for (Neighbour& each : some) each.distance = rough_distance(row, each.doc);
  }

  [[nodiscard]] uint64_t hash_of(DocId doc) const override {
    return hash_of_vector(vector_at(doc));
  }
  [[nodiscard]] double tolerance_of(const char* row) const override {
    return rounding_distance(shape_, row);
  }

 private:
  struct Release {
    void operator()(char* row) const { memory::release(row); }
  };

  [[gnu::always_inline]] void prefetch_rough(DocId doc) const {
    if (!quantizer_) return prefetch_bytes(at(doc), vector_bytes_);
    prefetch_bytes(at(doc) + vector_bytes_, quantizer_->code_bytes());
  }
  void fill(std::span<const char> vector, char* row) const {
    std::ranges::copy(vector, row);
    if (quantizer_) quantizer_->encode(row, row + vector_bytes_);
  }

  VectorShape shape_;
  size_t width_;
  size_t vector_bytes_;
  Distance distance_;
  std::optional<ScalarQuantizer> quantizer_;
  size_t row_bytes_;
  memory::Vector<std::unique_ptr<char, Release>> rows_;
};

}  // namespace dyno::vectors
