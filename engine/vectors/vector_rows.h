// SPDX-License-Identifier: Apache-2.0
//
// The vectors of one field, by the numbers of their documents. A row is a vector, followed by its
// sketch if the field has those. It never moves.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>

#include "engine/memory/containers.h"
#include "engine/vectors/space.h"
#include "engine/vectors/vector_sketch.h"

namespace dyno::vectors {

class VectorRows final : public Space {
 public:
  VectorRows(const VectorShape& shape, bool has_sketches)
      : shape_(shape),
        width_(shape.width()),
        vector_bytes_(shape.vector_bytes()),
        distance_(distances_for(shape).front()),
        sketcher_(has_sketches ? std::optional(Sketcher(shape)) : std::nullopt),
        // With that size it begins at a cache line.
        row_bytes_(sketcher_ ? (vector_bytes_ + sketcher_->sketch_bytes() + 63) / 64 * 64
                             : vector_bytes_) {}

  [[nodiscard]] size_t row_bytes() const { return row_bytes_; }
  [[nodiscard]] bool has_sketches() const { return sketcher_.has_value(); }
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
  // By the sketches, where they will do.
  [[nodiscard]] double rough_distance(const char* row, DocId doc) const override {
    if (!sketcher_) return distance(row, doc);
    const auto rough = sketcher_->distance(row + vector_bytes_, at(doc) + vector_bytes_);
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
    if (!sketcher_) return prefetch_bytes(at(doc), vector_bytes_);
    prefetch_bytes(at(doc) + vector_bytes_, sketcher_->sketch_bytes());
  }
  void fill(std::span<const char> vector, char* row) const {
    std::ranges::copy(vector, row);
    if (sketcher_) sketcher_->draw(row, row + vector_bytes_);
  }

  VectorShape shape_;
  size_t width_;
  size_t vector_bytes_;
  Distance distance_;
  std::optional<Sketcher> sketcher_;
  size_t row_bytes_;
  memory::Vector<std::unique_ptr<char, Release>> rows_;
};

}  // namespace dyno::vectors
