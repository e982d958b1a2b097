// SPDX-License-Identifier: Apache-2.0
//
// Count-min sketches as a data type: the commands CMS.* of Redis, with its replies and errors.
#include <algorithm>
#include <bit>
#include <cmath>

#include "engine/types/count_min/matrix.h"
#include "engine/types/sketches/parts.h"
#include "protocol/number.h"
#include "protocol/words.h"

namespace dyno::count_min {
namespace {

using sketches::read_in_range;
using sketches::refuse;
using sketches::refuse_arity;

constexpr std::string_view kBadDimensions = "CMS: invalid init arguments";

// Null after an error.
const Sketch* existing(Key& key) {
  return sketches::existing_sketch(key, kCountMin, "CMS: key does not exist");
}

bool read_size(Context& c, Dimensions* dimensions) {
  const auto width = read_in_range(c, c.args[2], 1, INT64_MAX, "CMS: invalid width");
  if (!width) return false;
  const auto depth = read_in_range(c, c.args[3], 1, INT64_MAX, "CMS: invalid depth");
  if (!depth) return false;
  dimensions->width = static_cast<uint64_t>(*width);
  dimensions->depth = static_cast<uint64_t>(*depth);
  return true;
}

bool read_bounds(Context& c, Dimensions* dimensions) {
  const double error = parse_double(c.args[2]).value_or(0);
  if (error <= 0 || error >= 1) return refuse(c, "CMS: invalid overestimation value");
  const double probability = parse_double(c.args[3]).value_or(0);
  if (probability <= 0 || probability >= 1) return refuse(c, "CMS: invalid prob value");
  const double width = std::ceil(2 / error);
  // In floats, as in Redis: sketches can be merged only if they have the same depth.
  const float depth = std::ceil(std::log10(static_cast<float>(probability)) / std::log10(0.5F));
  if (width >= 0x1p63 || depth < 1 || std::isinf(depth)) return refuse(c, kBadDimensions);
  dimensions->width = static_cast<uint64_t>(width);
  dimensions->depth = static_cast<uint64_t>(depth);
  return true;
}

bool read_counter_bytes(Context& c, Dimensions* dimensions) {
  if (!is_word(c.args[4], "CELL_SIZE")) return refuse(c, "CMS: unknown argument");
  const auto bytes = static_cast<uint64_t>(parse_int64(c.args[5]).value_or(0));
  dimensions->counter_bytes = bytes;
  return (std::has_single_bit(bytes) && bytes <= 8) ||
         refuse(c, "CMS: CELL_SIZE must be 1, 2, 4 or 8");
}

template <bool (*Read)(Context&, Dimensions*)>
void create(Context& c) {
  if (c.args.size() != 4 && c.args.size() != 6) return void(refuse_arity(c));
  Key key(c, c.args[1], Key::Use::kWrite);
  if (key.exists()) return c.error("CMS: key already exists");
  Dimensions dimensions{.counter_bytes = kUsualCounterBytes};
  if (!Read(c, &dimensions)) return;
  if (dimensions.width > INT64_MAX / dimensions.depth) return c.error(kBadDimensions);
  if (c.args.size() == 6 && !read_counter_bytes(c, &dimensions)) return;
  const auto shape = std::bit_cast<sketches::Shape>(dimensions);
  if (!extent_of(shape)) return c.error("CMS: Insufficient memory to create the key");
  store_and_confirm(key, kCountMin, std::make_unique<Sketch>(shape));
}

// An increment that does not fit gets an error in its place, and the others are made.
void increment(Context& c) {
  if (c.args.size() % 2 != 0) return void(refuse_arity(c));
  Key key(c, c.args[1], Key::Use::kWrite);
  if (existing(key) == nullptr) return;
  for (size_t at = 3; at < c.args.size(); at += 2) {
    const std::optional<int64_t> amount = parse_int64(c.args[at]);
    if (!amount) return c.error("CMS: Cannot parse number");
    if (amount == INT64_MIN) return c.error("CMS: invalid increment");
  }
  Editor editor(key);
  MatrixWriter matrix(editor);
  bool is_changed = false;
  c.reply.array(c.args.size() / 2 - 1);
  for (size_t at = 2; at < c.args.size(); at += 2) {
    const int64_t amount = parse_int64(c.args[at + 1]).value();
    const std::optional<int64_t> estimate = matrix.add(c.args[at], amount);
    is_changed = is_changed || (estimate && amount != 0);
    estimate ? c.reply.integer(*estimate)
             : c.reply.error(amount < 0 ? "CMS: INCRBY underflow" : "CMS: INCRBY overflow");
  }
  editor.finish();
  if (is_changed) key.changed();
}

void query(Context& c) {
  Key key(c, c.args[1], Key::Use::kRead);
  const Sketch* sketch = existing(key);
  if (sketch == nullptr) return;
  const Matrix matrix(*sketch);
  c.reply.array(c.args.size() - 2);
  for (const std::string_view item : c.args.subspan(2)) c.reply.integer(matrix.estimate(item));
}

// Nothing after an error.
std::optional<size_t> read_source_count(Context& c) {
  const std::optional<int64_t> count = parse_int64(c.args[2]);
  if (!count) return c.error("CMS: invalid numkeys"), std::nullopt;
  if (*count <= 0) return c.error("CMS: Number of keys must be positive"), std::nullopt;
  const auto size = static_cast<size_t>(*count);
  const Args rest = c.args.subspan(3);
  const auto is_marker = [](std::string_view word) { return is_word(word, "WEIGHTS"); };
  if (rest.size() == size) return size;
  if (rest.size() == 2 * size + 1 && is_marker(rest[size])) return size;
  c.error(std::ranges::any_of(rest, is_marker) ? "CMS: wrong number of keys/weights"
                                               : "CMS: wrong number of keys");
  return std::nullopt;
}

bool has_dimensions(Context& c, const Matrix& source, const Dimensions& wanted) {
  const Dimensions& its = source.dimensions();
  if (its.width != wanted.width || its.depth != wanted.depth) {
    return refuse(c, "CMS: width/depth is not equal");
  }
  return its.counter_bytes == wanted.counter_bytes || refuse(c, "CMS: cell size is not equal");
}

void merge(Context& c) {
  const std::optional<size_t> count = read_source_count(c);
  if (!count) return;
  Key key(c, c.args[1], Key::Use::kWrite);
  const Sketch* destination = existing(key);
  if (destination == nullptr) return;
  const Matrix model(*destination);
  std::vector<Weighted> sources;
  for (size_t at = 3; at < 3 + *count; ++at) {
    const size_t weight_at = at + *count + 1;
    const auto weight = parse_int64(weight_at < c.args.size() ? c.args[weight_at] : "1");
    if (!weight) return c.error("CMS: invalid weight value");
    Key source(c, c.args[at], Key::Use::kRead);
    const Sketch* sketch = existing(source);
    if (sketch == nullptr) return;
    sources.push_back({Matrix(*sketch), *weight});
    if (!has_dimensions(c, sources.back().matrix, model.dimensions())) return;
  }
  std::unique_ptr<Sketch> sum = sum_of(destination->shape(), sources);
  if (sum == nullptr) return c.error("CMS: MERGE overflow");
  store_and_confirm(key, kCountMin, std::move(sum));
}

void info(Context& c) {
  Key key(c, c.args[1], Key::Use::kRead);
  const Sketch* sketch = existing(key);
  if (sketch == nullptr) return;
  const Matrix matrix(*sketch);
  sketches::reply_figures(c, {{"width", matrix.dimensions().width},
                              {"depth", matrix.dimensions().depth},
                              {"count", static_cast<uint64_t>(matrix.total())},
                              {"cell_size", matrix.dimensions().counter_bytes}});
}

constexpr CommandGroup kGroup = command_group(kCountMin);
constexpr KeyRange kKey{1, 1, 1};
constexpr uint32_t kGrows = kWrite | kDenyOom;
constexpr std::string_view kSince = "8.0.0";
constexpr std::string_view kPerItem = "O(D) for each item, with D the depth";

// clang-format off
const CommandSpec kRows[] = {
    {"CMS.INITBYDIM", -4, kGrows | kFast, kKey, kGroup, kSince, "O(1)",
     "Creates a count-min sketch of the given size.", "key width depth [CELL_SIZE bytes]",
     create<read_size>},
    {"CMS.INITBYPROB", -4, kGrows | kFast, kKey, kGroup, kSince, "O(1)",
     "Creates a count-min sketch with the given bounds of error.",
     "key error probability [CELL_SIZE bytes]", create<read_bounds>},
    {"CMS.INCRBY", -4, kGrows, kKey, kGroup, kSince, kPerItem,
     "Changes the counts of items in a count-min sketch.",
     "key item increment [item increment ...]", increment},
    {"CMS.QUERY", -3, kReadonly, kKey, kGroup, kSince, kPerItem,
     "Estimates the counts of items in a count-min sketch.", "key item [item ...]", query},
    {"CMS.MERGE", -4, kGrows | kMovableKeys, kKey, kGroup, kSince,
     "O(N) with N the counters of all sketches",
     "Replaces a count-min sketch by the weighted sum of others.",
     "destination numkeys source [source ...] [WEIGHTS weight [weight ...]]", merge,
     keys_counted_with_destination},
    {"CMS.INFO", 2, kReadonly | kFast, kKey, kGroup, kSince, "O(1)",
     "Returns the figures of a count-min sketch.", "key", info},
};
// clang-format on

constexpr sketches::Kind kKind{kCountMin, kTypeName, extent_of, save, load};

}  // namespace
}  // namespace dyno::count_min

namespace dyno {

extern constexpr DataType kCountMinType = sketches::data_type_of<count_min::kKind>(
    "Count-min sketches", "cms", [](CommandTable& table) { table.add(count_min::kRows); });

}  // namespace dyno
