// SPDX-License-Identifier: Apache-2.0
//
// The vectors of a set, by the numbers of its elements, and the distances between them.
#pragma once

#include <memory>
#include <string_view>

#include "engine/memory/containers.h"
#include "engine/types/vector_set/quantization.h"
#include "engine/vectors/space.h"
#include "engine/vectors/vector_math.h"

namespace dyno::vector_set {

using vectors::DocId;

class Rows : public vectors::Space, public memory::Counted {
 public:
  [[nodiscard]] static std::unique_ptr<Rows> make(const Shape& shape);

  // REQUIRES, here and below: the embedding fits the shape.
  virtual void set(DocId doc, const Embedding& embedding) = 0;
  virtual void erase(DocId doc) = 0;
  [[nodiscard]] virtual std::string_view bytes_at(DocId doc) const = 0;
  // What each takes.
  [[nodiscard]] virtual size_t row_bytes() const = 0;

  // For the vector of a query. It may be moved, but not copied.
  [[nodiscard]] virtual vectors::VectorBytes row_of(const Embedding& embedding) const = 0;
  // From 0 to 2, as Redis computes it.
  [[nodiscard]] virtual float distance(const char* row, DocId doc) const = 0;
};

}  // namespace dyno::vector_set
