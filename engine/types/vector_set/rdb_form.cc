// SPDX-License-Identifier: Apache-2.0
#include "engine/types/vector_set/rdb_form.h"

#include <algorithm>
#include <bit>
#include <utility>
#include <vector>

#include "engine/types/rdb_module.h"

namespace dyno::vector_set {
namespace {

constexpr uint64_t kHasProjection = 1;
constexpr uint64_t kHasAttributes = 2;

// In version 0, for which Redis finds the farthest links itself. An id is never 0.
void save_node(const VectorSet& set, const Element& element, const Links& links,
               ModuleWriter* writer) {
  static const Links kNone(1);
  const Links& levels = links.empty() ? kNone : links;
  size_t numbers = 3;
  for (const std::vector<DocId>& level : levels) numbers += 2 + level.size();
  writer->put_unsigned(numbers);
  writer->put_unsigned(uint64_t{element.doc()} + 1);
  writer->put_unsigned(levels.size() - 1);
  for (const std::vector<DocId>& level : levels) {
    const uint64_t usual = (&level == levels.data() ? 2 : 1) * set.shape().links;
    writer->put_unsigned(level.size());
    writer->put_unsigned(std::max<uint64_t>(usual, level.size()));
    for (const DocId doc : level) writer->put_unsigned(uint64_t{doc} + 1);
  }
  const Embedding embedding = set.embedding_of(element);
  writer->put_unsigned(uint64_t{std::bit_cast<uint32_t>(embedding.range)} << 32 |
                       std::bit_cast<uint32_t>(embedding.norm));
}

uint16_t save_with(const VectorSet& set, std::string_view matrix, std::string* out) {
  const Shape& shape = set.shape();
  const bool has_projection = shape.input_dimensions != 0;
  const bool has_attributes = set.attribute_count() != 0;
  ModuleWriter writer(kModuleName, 0, out);
  writer.put_unsigned(shape.dimensions);
  writer.put_unsigned(set.size());
  writer.put_unsigned(shape.links << 8 | static_cast<uint8_t>(shape.quantization));
  writer.put_unsigned((has_projection ? kHasProjection : 0) |
                      (has_attributes ? kHasAttributes : 0));
  if (has_projection) {
    writer.put_unsigned(shape.input_dimensions);
    writer.put_string(matrix);
  }
  const std::vector<Links> links = set.mutual_links();
  for (const Element& element : set.elements()) {
    writer.put_string(element.name());
    if (has_attributes) writer.put_string(element.attributes());
    writer.put_string(set.embedding_of(element).bytes);
    save_node(set, element, links[element.doc()], &writer);
  }
  return writer.finish();
}

// Allocates only for what it has read.
class SetLoader {
 public:
  SetLoader(std::string_view* bytes, uint64_t string_bytes_max)
      : reader_(bytes, string_bytes_max) {}

  std::unique_ptr<VectorSet> load() {
    uint64_t count = 0;
    if (!take_head(&count)) return nullptr;
    for (; count > 0; --count) {
      if (!take_element()) return nullptr;
    }
    if (!reader_.finish() || !resolve_links()) return nullptr;
    if (set_->size() > VectorSet::kGraphlessMax) set_->restore_graph(links_);
    return std::move(set_);
  }

 private:
  bool take_head(uint64_t* count) {
    Shape shape{.dimensions = reader_.take_unsigned()};
    *count = reader_.take_unsigned();
    const uint64_t settings = reader_.take_unsigned();
    shape.quantization = static_cast<Quantization>(settings & 0xff);
    // It was fixed before it was saved.
    if (settings >> 8 != 0) shape.links = settings >> 8;
    const uint64_t flags = reader_.take_unsigned();
    has_attributes_ = (flags & kHasAttributes) != 0;
    std::string matrix;
    if ((flags & kHasProjection) != 0) {
      shape.input_dimensions = reader_.take_unsigned();
      matrix = reader_.take_string();
      if (shape.input_dimensions == 0) return false;
    }
    if (reader_.version() != 0 || *count == 0 || flags > (kHasProjection | kHasAttributes) ||
        !shape.is_valid()) {
      return false;
    }
    const size_t matrix_bytes = shape.dimensions * shape.input_dimensions * sizeof(float);
    if (!matrix.empty() && (matrix.size() != matrix_bytes || matrix != projection_matrix(shape))) {
      return false;
    }
    set_ = std::make_unique<VectorSet>(shape);
    return true;
  }

  bool take_element() {
    const std::string name = reader_.take_string();
    const std::string attributes = has_attributes_ ? reader_.take_string() : std::string();
    const std::string vector = reader_.take_string();
    numbers_left_ = reader_.take_unsigned();
    ids_.emplace_back(take_number(), static_cast<DocId>(ids_.size()));
    if (!take_levels() || numbers_left_ != 1) return false;
    const uint64_t floats = take_number();
    Embedding embedding{vector, std::bit_cast<float>(static_cast<uint32_t>(floats))};
    // Otherwise Redis saves whatever its memory has there.
    if (set_->shape().quantization == Quantization::kBytes) {
      embedding.range = std::bit_cast<float>(static_cast<uint32_t>(floats >> 32));
    }
    if (!reader_.is_good() || !embedding.fits(set_->shape()) || set_->find(name) != nullptr) {
      return false;
    }
    set_->set_attributes(set_->put(name, embedding), attributes);
    return true;
  }

  bool take_levels() {
    const uint64_t head = take_number();
    const uint64_t version = head >> 24;
    const uint64_t top = head & 0xff;
    if (version > 1 || top > vectors::Graph::kLevelMax) return false;
    for (std::vector<DocId>& level : links_.emplace_back(top + 1)) {
      const uint64_t count = take_number();
      if (count > take_number() || count > 4 * Shape::kLinksMax) return false;
      level.resize(count);
      for (uint64_t i = 0; i < count; ++i) targets_.push_back(take_number());
      if (version == 1) take_number();
      if (!reader_.is_good()) return false;
    }
    return true;
  }

  uint64_t take_number() {
    --numbers_left_;
    return reader_.take_unsigned();
  }

  // Turns ids into the numbers of elements.
  bool resolve_links() {
    std::ranges::sort(ids_);
    if (std::ranges::adjacent_find(ids_, {}, &Id::first) != ids_.end()) return false;
    const uint64_t* target = targets_.data();
    for (Links& links : links_) {
      for (std::vector<DocId>& level : links) {
        for (DocId& doc : level) {
          const auto found = std::ranges::lower_bound(ids_, *target, {}, &Id::first);
          if (found == ids_.end() || found->first != *target++) return false;
          doc = found->second;
        }
      }
    }
    return true;
  }

  using Id = std::pair<uint64_t, DocId>;

  ModuleReader reader_;
  std::unique_ptr<VectorSet> set_;
  bool has_attributes_ = false;
  uint64_t numbers_left_ = 0;
  std::vector<Id> ids_;
  std::vector<Links> links_;
  std::vector<uint64_t> targets_;  // The ids of all links, in their order.
};

}  // namespace

uint16_t save_set(VectorSet& set, std::string* out) {
  const std::unique_ptr<VectorSet> small =
      set.size() <= VectorSet::kGraphlessMax ? set.copy() : nullptr;
  VectorSet& saved = small != nullptr ? *small : set;
  saved.link_all();
  return save_with(saved, set.shape().input_dimensions != 0 ? projection_matrix(set.shape()) : "",
                   out);
}

void save_set_briefly(const VectorSet& set, std::string* out) {
  save_with(set, {}, out);
}

std::unique_ptr<VectorSet> load_set(std::string_view* bytes, uint64_t string_bytes_max) {
  return SetLoader(bytes, string_bytes_max).load();
}

}  // namespace dyno::vector_set
