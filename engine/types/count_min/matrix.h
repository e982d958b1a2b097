// SPDX-License-Identifier: Apache-2.0
//
// A count-min sketch (Cormode and Muthukrishnan 2005), with the hashes of Redis.
//
// A counter is the sum of what each rack has added to it. A rack may subtract what another has
// added, and together they may exceed the counter's range. So a rack's part of a counter has one
// byte more than the counter, up to 8, and wraps around. The sum is signed, and is cut to the
// range.
//
//   share := total:i64 0:24 block+        a block has as many whole counters as fit
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/types/sketches/editor.h"
#include "engine/types/sketches/kind.h"

namespace dyno::count_min {

using sketches::Editor;
using sketches::Sketch;

inline constexpr Type kCountMin{12};
inline constexpr std::string_view kTypeName = "CMSk-TYPE";
inline constexpr uint64_t kUsualCounterBytes = 4;

struct Dimensions {
  uint64_t width;
  uint64_t depth;
  uint64_t counter_bytes;  // 1, 2, 4 or 8.
  uint64_t unused = 0;
};

// Reads a sketch, which may change meanwhile. Counters are numbered row by row.
class Matrix {
 public:
  explicit Matrix(const Sketch& sketch);

  [[nodiscard]] const Dimensions& dimensions() const { return dimensions_; }
  [[nodiscard]] uint64_t counters() const { return dimensions_.width * dimensions_.depth; }
  [[nodiscard]] int64_t counter(uint64_t number) const { return value_at(offset_of(number)); }
  [[nodiscard]] int64_t counter_max() const { return counter_max_; }
  // Of all increments.
  [[nodiscard]] int64_t total() const;
  [[nodiscard]] int64_t estimate(std::string_view item) const;

 protected:
  [[nodiscard]] uint64_t offset_of(uint64_t number) const;
  [[nodiscard]] uint64_t offset_of(std::string_view item, uint64_t row) const;
  [[nodiscard]] uint64_t part_at(const sketches::Table& share, uint64_t offset) const;
  [[nodiscard]] int64_t value_at(uint64_t offset) const;

  const Sketch& sketch_;
  const Dimensions dimensions_;
  const uint32_t part_bytes_;
  const int64_t counter_max_;
};

class MatrixWriter : public Matrix {
 public:
  explicit MatrixWriter(Editor& editor) : Matrix(editor.sketch()), editor_(editor) {}

  // Returns the new estimate. Nothing, and no change, if a counter or the total would leave its
  // range. REQUIRES: the amount is not INT64_MIN.
  std::optional<int64_t> add(std::string_view item, int64_t amount);
  void add_to_counter(uint64_t number, int64_t amount) { add_at(offset_of(number), amount); }
  void add_to_total(int64_t amount);

 private:
  void add_at(uint64_t offset, int64_t amount);

  Editor& editor_;
  std::vector<uint64_t> offsets_;
};

struct Weighted {
  Matrix matrix;
  int64_t weight;
};
// Null if a counter or the total is out of range. REQUIRES: all sources have this shape.
[[nodiscard]] std::unique_ptr<Sketch> sum_of(const sketches::Shape& shape,
                                             std::span<const Weighted> sources);

// See sketches::Kind.
[[nodiscard]] std::optional<sketches::Extent> extent_of(const sketches::Shape& shape);
uint16_t save(const Sketch& sketch, std::string* out);
[[nodiscard]] std::unique_ptr<Sketch> load(ModuleReader& reader);

}  // namespace dyno::count_min
