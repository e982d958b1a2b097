// SPDX-License-Identifier: Apache-2.0
#include "engine/types/count_min/matrix.h"

#include <algorithm>
#include <bit>

#include "engine/types/murmur.h"

namespace dyno::count_min {
namespace {

using sketches::kBlockBytes;

constexpr uint64_t kTotalAt = 0;
// Version 0 lacks the size of a counter, which is then the usual one.
constexpr uint16_t kSizedVersion = 1;

uint32_t part_bytes_of(const Dimensions& dimensions) {
  return static_cast<uint32_t>(std::min<uint64_t>(dimensions.counter_bytes + 1, 8));
}

uint64_t offset_in_share(uint64_t number, uint32_t part_bytes) {
  const uint32_t per_block = static_cast<uint32_t>(kBlockBytes) / part_bytes;
  const auto narrow = static_cast<uint32_t>(number);
  return (1 + uint64_t{narrow / per_block}) * kBlockBytes +
         uint64_t{narrow % per_block} * part_bytes;
}

// Negative if it is out of range.
template <class Read>
int64_t weighted_sum(std::span<const Weighted> sources, const Read& read) {
  int64_t sum = 0;
  for (const Weighted& source : sources) {
    int64_t product = 0;
    if (__builtin_mul_overflow(read(source.matrix), source.weight, &product) ||
        __builtin_add_overflow(sum, product, &sum)) {
      return -1;
    }
  }
  return sum;
}

}  // namespace

Matrix::Matrix(const Sketch& sketch)
    : sketch_(sketch),
      dimensions_(std::bit_cast<Dimensions>(sketch.shape())),
      part_bytes_(part_bytes_of(dimensions_)),
      counter_max_(dimensions_.counter_bytes == 8
                       ? INT64_MAX
                       : (int64_t{1} << 8 * dimensions_.counter_bytes) - 1) {}

uint64_t Matrix::offset_of(uint64_t number) const {
  return offset_in_share(number, part_bytes_);
}

uint64_t Matrix::offset_of(std::string_view item, uint64_t row) const {
  const uint32_t hash = murmur32(item, static_cast<uint32_t>(row));
  return offset_of(row * dimensions_.width + hash % static_cast<uint32_t>(dimensions_.width));
}

uint64_t Matrix::part_at(const sketches::Table& share, uint64_t offset) const {
  uint64_t part = 0;
  int shift = 0;
  for (const char byte : share.run(offset, part_bytes_)) {
    part |= uint64_t{static_cast<uint8_t>(byte)} << shift;
    shift += 8;
  }
  return part;
}

int64_t Matrix::value_at(uint64_t offset) const {
  uint64_t sum = 0;
  for (const sketches::Table& share : sketch_.tables()) sum += part_at(share, offset);
  const uint32_t spare_bits = 64 - 8 * part_bytes_;
  return std::clamp(static_cast<int64_t>(sum << spare_bits) >> spare_bits, int64_t{0},
                    counter_max_);
}

int64_t Matrix::total() const {
  return std::max<int64_t>(sketch_.sum(kTotalAt), 0);
}

int64_t Matrix::estimate(std::string_view item) const {
  int64_t least = INT64_MAX;
  for (uint64_t row = 0; row < dimensions_.depth; ++row) {
    least = std::min(least, value_at(offset_of(item, row)));
  }
  return least;
}

void MatrixWriter::add_at(uint64_t offset, int64_t amount) {
  const uint64_t part =
      part_at(sketch_.table(editor_.own()), offset) + static_cast<uint64_t>(amount);
  editor_.write(editor_.own(), offset, {reinterpret_cast<const char*>(&part), part_bytes_});
}

void MatrixWriter::add_to_total(int64_t amount) {
  editor_.add_to_sum(kTotalAt, amount);
}

std::optional<int64_t> MatrixWriter::add(std::string_view item, int64_t amount) {
  const auto fits = [amount](int64_t value, int64_t most) {
    return amount < 0 ? value >= -amount : value <= most - amount;
  };
  if (!fits(total(), INT64_MAX)) return std::nullopt;
  offsets_.resize(dimensions_.depth);
  for (uint64_t row = 0; row < dimensions_.depth; ++row) {
    offsets_[row] = offset_of(item, row);
    if (!fits(value_at(offsets_[row]), counter_max_)) return std::nullopt;
  }
  add_to_total(amount);
  int64_t least = INT64_MAX;
  for (const uint64_t offset : offsets_) {
    add_at(offset, amount);
    least = std::min(least, value_at(offset));
  }
  return least;
}

std::unique_ptr<Sketch> sum_of(const sketches::Shape& shape, std::span<const Weighted> sources) {
  auto sketch = std::make_unique<Sketch>(shape);
  Editor editor(*sketch);
  MatrixWriter sum(editor);
  const int64_t total = weighted_sum(sources, [](const Matrix& each) { return each.total(); });
  if (total < 0) return nullptr;
  sum.add_to_total(total);
  for (uint64_t i = 0; i < sum.counters(); ++i) {
    const int64_t value =
        weighted_sum(sources, [i](const Matrix& each) { return each.counter(i); });
    if (value < 0 || value > sum.counter_max()) return nullptr;
    if (value != 0) sum.add_to_counter(i, value);
  }
  return sketch;
}

std::optional<sketches::Extent> extent_of(const sketches::Shape& shape) {
  const auto dimensions = std::bit_cast<Dimensions>(shape);
  const auto [width, depth, bytes, unused] = dimensions;
  if (!std::has_single_bit(bytes) || bytes > 8 || width == 0 || depth == 0 || unused != 0 ||
      depth > sketches::kDepthMax || width > sketches::kSketchBytesMax / bytes / depth) {
    return std::nullopt;
  }
  return sketches::Extent{offset_in_share(width * depth, part_bytes_of(dimensions))};
}

// object := width depth total [counter_bytes] counters:string
uint16_t save(const Sketch& sketch, std::string* out) {
  const Matrix matrix(sketch);
  const uint64_t bytes = matrix.dimensions().counter_bytes;
  ModuleWriter writer(kTypeName, bytes == kUsualCounterBytes ? 0 : kSizedVersion, out);
  writer.put_unsigned(matrix.dimensions().width);
  writer.put_unsigned(matrix.dimensions().depth);
  writer.put_unsigned(static_cast<uint64_t>(matrix.total()));
  if (bytes != kUsualCounterBytes) writer.put_unsigned(bytes);
  std::string counters(matrix.counters() * bytes, '\0');
  for (uint64_t i = 0; i < matrix.counters(); ++i) {
    const int64_t value = matrix.counter(i);
    std::memcpy(&counters[i * bytes], &value, bytes);
  }
  writer.put_string(counters);
  return writer.finish();
}

std::unique_ptr<Sketch> load(ModuleReader& reader) {
  const uint64_t width = reader.take_unsigned();
  const uint64_t depth = reader.take_unsigned();
  const uint64_t total = reader.take_unsigned();
  const uint64_t bytes = reader.version() == 0 ? kUsualCounterBytes : reader.take_unsigned();
  const auto shape = std::bit_cast<sketches::Shape>(Dimensions{width, depth, bytes});
  if (reader.version() > kSizedVersion || !extent_of(shape) || total > INT64_MAX) return nullptr;
  const std::string counters = reader.take_string();
  if (counters.size() != width * depth * bytes) return nullptr;
  auto sketch = std::make_unique<Sketch>(shape);
  Editor editor(*sketch);
  MatrixWriter matrix(editor);
  matrix.add_to_total(static_cast<int64_t>(total));
  for (uint64_t i = 0; i < matrix.counters(); ++i) {
    int64_t value = 0;
    std::memcpy(&value, &counters[i * bytes], bytes);
    if (value < 0) return nullptr;
    if (value != 0) matrix.add_to_counter(i, value);
  }
  return sketch;
}

}  // namespace dyno::count_min
