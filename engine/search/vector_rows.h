// SPDX-License-Identifier: Apache-2.0
//
// The vectors of one field, by the numbers of their documents. They never move.
#pragma once

#include <algorithm>
#include <bit>
#include <compare>
#include <cstdint>
#include <span>

#include "engine/memory/containers.h"
#include "engine/search/vector_math.h"

namespace dyno::search {

// The number of a document in an index. Those of removed documents are used again.
using DocId = uint32_t;

struct Neighbour {
  float distance = 0;
  DocId doc = 0;

  bool operator<(const Neighbour& other) const { return distance < other.distance; }
};

class VectorRows {
 public:
  explicit VectorRows(const VectorShape& shape)
      : width_(shape.width()),
        shift_(std::countr_zero(std::bit_floor(std::max<size_t>(kChunkFloats / width_, 1)))),
        distance_(distances_for(shape.metric).front()) {}

  // REQUIRES: it has been set.
  [[nodiscard]] const float* at(DocId doc) const {
    return chunks_[doc >> shift_].data() + offset_of(doc);
  }
  void set(DocId doc, std::span<const float> vector) {
    if (chunks_.size() <= doc >> shift_) chunks_.resize((doc >> shift_) + 1);
    memory::Vector<float>& chunk = chunks_[doc >> shift_];
    chunk.resize(width_ << shift_);
    std::ranges::copy(vector, chunk.data() + offset_of(doc));
  }
  [[nodiscard]] float distance(const float* vector, DocId doc) const {
    return distance_(vector, at(doc), width_);
  }
  void prefetch(DocId doc) const {
    constexpr size_t kFloatsAhead = 128;
    const float* row = at(doc);
    for (size_t i = 0; i < std::min(width_, kFloatsAhead); i += 16) __builtin_prefetch(row + i);
  }

 private:
  static constexpr size_t kChunkFloats = 16384;

  [[nodiscard]] size_t offset_of(DocId doc) const { return (doc & ((1U << shift_) - 1)) * width_; }

  size_t width_;
  int shift_;
  Distance distance_;
  memory::Vector<memory::Vector<float>> chunks_;
};

}  // namespace dyno::search
