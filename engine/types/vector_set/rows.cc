// SPDX-License-Identifier: Apache-2.0
#include "engine/types/vector_set/rows.h"

#include <algorithm>
#include <cmath>
#include <cstring>

#include "engine/vectors/vector_rows.h"

namespace dyno::vector_set {
namespace {

using vectors::Neighbour;
using vectors::VectorBytes;

class FloatRows final : public Rows {
 public:
  explicit FloatRows(size_t dimensions)
      : shape_{dimensions, vectors::Component::kFloat32, vectors::Metric::kCosine},
        rows_(shape_, vectors::ScalarQuantizer::suits(shape_)) {}

  void set(DocId doc, const Embedding& embedding) override { rows_.set(doc, padded(embedding)); }
  void erase(DocId doc) override { rows_.erase(doc); }
  [[nodiscard]] std::string_view bytes_at(DocId doc) const override {
    return {rows_.at(doc), shape_.blob_bytes()};
  }
  [[nodiscard]] size_t row_bytes() const override { return rows_.row_bytes() + sizeof(char*); }
  [[nodiscard]] VectorBytes row_of(const Embedding& embedding) const override {
    return rows_.row_of(padded(embedding));
  }
  [[nodiscard]] float distance(const char* row, DocId doc) const override {
    return std::clamp(static_cast<float>(rows_.distance(row, doc)), 0.0F, 2.0F);
  }

  [[nodiscard]] const char* at(DocId doc) const override { return rows_.at(doc); }
  [[nodiscard]] double rough_distance(const char* row, DocId doc) const override {
    return rows_.rough_distance(row, doc);
  }
  void measure(const char* row, std::span<Neighbour> some) const override {
    rows_.measure(row, some);
  }
  [[nodiscard]] uint64_t hash_of(DocId doc) const override { return rows_.hash_of(doc); }
  [[nodiscard]] double tolerance_of(const char* row) const override {
    return rows_.tolerance_of(row);
  }

 private:
  [[nodiscard]] VectorBytes padded(const Embedding& embedding) const {
    VectorBytes vector(shape_.vector_bytes());
    std::ranges::copy(embedding.bytes, vector.begin());
    return vector;
  }

  const vectors::VectorShape shape_;
  vectors::VectorRows rows_;
};

// A row is a Head. So the bytes fill whole cache lines, and one read tells all else.
//
// Redis' distance of bytes assumes the length 1, which rounding has changed. That error makes some
// vectors seem nearer to all around them than those are to themselves. So the rough distance is the
// true cosine of the bytes.
template <bool kHasBits>
class QuantizedRows final : public Rows {
 public:
  explicit QuantizedRows(const Shape& shape)
      : dimensions_(static_cast<float>(shape.dimensions)),
        vector_bytes_(shape.vector_bytes()),
        width_(kHasBits ? vector_bytes_ : (vector_bytes_ + 63) / 64 * 64),
        compare_(kHasBits ? vectors::bit_differences().front() : vectors::byte_products().front()) {
  }
  QuantizedRows(const QuantizedRows&) = delete;
  QuantizedRows& operator=(const QuantizedRows&) = delete;
  ~QuantizedRows() override {
    for (DocId doc = 0; doc < heads_.size(); ++doc) erase(doc);
  }

  void set(DocId doc, const Embedding& embedding) override {
    if (heads_.size() <= doc) heads_.resize(size_t{doc} + 1);
    erase(doc);
    heads_[doc] = fill(embedding, static_cast<char*>(memory::allocate(width_)));
  }
  void erase(DocId doc) override {
    if (heads_[doc].bytes != nullptr) memory::release(heads_[doc].bytes);
    heads_[doc] = {};
  }
  [[nodiscard]] std::string_view bytes_at(DocId doc) const override {
    return {heads_[doc].bytes, vector_bytes_};
  }
  [[nodiscard]] size_t row_bytes() const override { return width_ + sizeof(Head); }
  [[nodiscard]] VectorBytes row_of(const Embedding& embedding) const override {
    VectorBytes row(sizeof(Head) + 64 + width_);
    char* bytes = row.data() + sizeof(Head);
    const Head head = fill(embedding, bytes + (64 - reinterpret_cast<uintptr_t>(bytes) % 64));
    std::memcpy(row.data(), &head, sizeof head);
    return row;
  }
  [[nodiscard]] float distance(const char* row, DocId doc) const override {
    const Head a = head_of(row);
    const Head& b = heads_[doc];
    const auto compared = static_cast<float>(compare_(a.bytes, b.bytes, width_));
    if (kHasBits) return compared * 2 / dimensions_;
    return std::clamp(1 - compared * (a.step * b.step), 0.0F, 2.0F);
  }

  [[nodiscard]] const char* at(DocId doc) const override {
    return reinterpret_cast<const char*>(&heads_[doc]);
  }
  [[nodiscard]] double rough_distance(const char* row, DocId doc) const override {
    return rough(head_of(row), heads_[doc]);
  }
  void measure(const char* row, std::span<Neighbour> some) const override {
    const Head head = head_of(row);
    for (const Neighbour& each : some) vectors::prefetch_bytes(heads_[each.doc].bytes, width_);
    for (Neighbour& each : some) each.distance = rough(head, heads_[each.doc]);
  }
  [[nodiscard]] uint64_t hash_of(DocId doc) const override {
    return vectors::hash_of_vector(bytes_at(doc));
  }
  [[nodiscard]] double tolerance_of(const char* /*row*/) const override { return -HUGE_VAL; }

 private:
  struct Head {
    char* bytes = nullptr;
    float step = 0;    // What a byte of 1 stands for.
    float factor = 0;  // One over the length of the bytes; for bits, two over their number.
  };

  [[nodiscard]] static Head head_of(const char* row) {
    Head head;
    std::memcpy(&head, row, sizeof head);
    return head;
  }
  [[nodiscard]] Head fill(const Embedding& embedding, char* bytes) const {
    std::fill(std::ranges::copy(embedding.bytes, bytes).out, bytes + width_, '\0');
    if (kHasBits) return {bytes, 0, 2 / dimensions_};
    const auto squares = static_cast<float>(compare_(bytes, bytes, width_));
    return {bytes, embedding.range / 127, squares == 0 ? 0 : 1 / std::sqrt(squares)};
  }
  [[nodiscard]] float rough(const Head& a, const Head& b) const {
    const auto compared = static_cast<float>(compare_(a.bytes, b.bytes, width_));
    return kHasBits ? compared * a.factor : 1 - compared * (a.factor * b.factor);
  }

  const float dimensions_;
  const size_t vector_bytes_;
  const size_t width_;
  const vectors::ByteProduct compare_;
  memory::Vector<Head> heads_;
};

}  // namespace

std::unique_ptr<Rows> Rows::make(const Shape& shape) {
  if (shape.quantization == Quantization::kNone) {
    return std::make_unique<FloatRows>(shape.dimensions);
  }
  if (shape.quantization == Quantization::kBits) {
    return std::make_unique<QuantizedRows<true>>(shape);
  }
  return std::make_unique<QuantizedRows<false>>(shape);
}

}  // namespace dyno::vector_set
