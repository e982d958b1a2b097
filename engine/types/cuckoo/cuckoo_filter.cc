// SPDX-License-Identifier: Apache-2.0
#include "engine/types/cuckoo/cuckoo_filter.h"

#include <algorithm>
#include <bit>
#include <utility>
#include <vector>

#include "engine/types/byte_reader.h"
#include "engine/types/murmur.h"

namespace dyno::cuckoo {
namespace {

using sketches::kSharedTable;
using sketches::kSketchBytesMax;

constexpr uint64_t kItemsAt = 0;
constexpr uint64_t kDeletionsAt = 8;
constexpr uint64_t kMoreLayersAt = 32;
constexpr uint64_t kSlotsAt = 64;
constexpr char kEmpty = 0;
constexpr uint16_t kRdbVersion = 4;

struct Figures {
  Geometry geometry;
  uint64_t layers;
  uint64_t items;
  uint64_t deletions;
};

std::unique_ptr<Sketch> filter_with(const Figures& figures) {
  if (figures.layers == 0 || figures.layers > figures.geometry.layers_max() ||
      std::max(figures.items, figures.deletions) > INT64_MAX) {
    return nullptr;
  }
  auto sketch = std::make_unique<Sketch>(std::bit_cast<sketches::Shape>(figures.geometry));
  Editor editor(*sketch);
  editor.put(kSharedTable, kMoreLayersAt, figures.layers - 1);
  editor.put(editor.own(), kItemsAt, figures.items);
  editor.put(editor.own(), kDeletionsAt, figures.deletions);
  return sketch;
}

}  // namespace

uint64_t Geometry::layers_max() const {
  if (!std::has_single_bit(buckets) || buckets > kSketchBytesMax || bucket_size == 0 ||
      bucket_size > kBucketSizeMax || iterations == 0 || iterations > kIterationsMax ||
      std::popcount(expansion) > 1 || expansion > kExpansionMax) {
    return 0;
  }
  if (expansion <= 1) {
    return std::min(kSketchBytesMax / bytes_of(0), expansion == 0 ? uint64_t{1} : kLayersMax);
  }
  uint64_t layers = 0;
  for (uint64_t bytes = bytes_of(0); bytes <= kSketchBytesMax;) bytes += bytes_of(++layers);
  return layers;
}

uint64_t Geometry::buckets_of(uint64_t layer) const {
  return expansion <= 1 ? buckets : buckets << (layer * std::countr_zero(expansion));
}

uint64_t Geometry::bytes_before(uint64_t layer) const {
  return expansion <= 1 ? layer * bytes_of(0) : (bytes_of(layer) - bytes_of(0)) / (expansion - 1);
}

Item Item::of(std::string_view text) {
  const uint64_t hash = murmur(text, 0);
  return {hash, static_cast<char>(hash % 255 + 1)};
}

Item Item::other() const {
  return {hash ^ (static_cast<uint8_t>(fingerprint) * uint64_t{0x5bd1e995}), fingerprint};
}

// --- Reading ------------------------------------------------------------------------------------

Filter::Filter(const Sketch& sketch)
    : sketch_(sketch),
      geometry_(std::bit_cast<Geometry>(sketch.shape())),
      layers_max_(geometry_.layers_max()) {}

uint64_t Filter::layers() const {
  return 1 + std::min(sketch_.table(kSharedTable).get<uint64_t>(kMoreLayersAt), layers_max_ - 1);
}

// Two racks may have deleted the same item.
uint64_t Filter::items() const {
  return static_cast<uint64_t>(std::max<int64_t>(sketch_.sum(kItemsAt), 0));
}

uint64_t Filter::deletions() const {
  return static_cast<uint64_t>(std::max<int64_t>(sketch_.sum(kDeletionsAt), 0));
}

std::string_view Filter::run(uint64_t offset, uint64_t size) const {
  return sketch_.table(kSharedTable).run(kSlotsAt + offset, size);
}

uint64_t Filter::bucket_of(Item item, uint64_t layer) const {
  const uint64_t number = item.hash & (geometry_.buckets_of(layer) - 1);
  return geometry_.bytes_before(layer) + number * geometry_.bucket_size;
}

std::optional<uint64_t> Filter::find_in(uint64_t bucket, char content) const {
  for (uint64_t at = bucket, end = at + geometry_.bucket_size; at < end;) {
    for (const char slot : run(at, end - at)) {
      if (slot == content) return at;
      ++at;
    }
  }
  return std::nullopt;
}

std::optional<uint64_t> Filter::find(Item item, uint64_t layer, char content) const {
  const std::optional<uint64_t> found = find_in(bucket_of(item, layer), content);
  return found ? found : find_in(bucket_of(item.other(), layer), content);
}

bool Filter::has(Item item) const {
  for (uint64_t layer = layers(); layer-- > 0;) {
    if (find(item, layer, item.fingerprint)) return true;
  }
  return false;
}

// As in Redis, a bucket that is both of an item's counts twice.
uint64_t Filter::count(Item item) const {
  uint64_t found = 0;
  for (uint64_t layer = layers(); layer-- > 0;) {
    for (const Item side : {item, item.other()}) {
      const std::string bucket = bytes(bucket_of(side, layer), geometry_.bucket_size);
      found += static_cast<uint64_t>(std::ranges::count(bucket, item.fingerprint));
    }
  }
  return found;
}

std::string Filter::bytes(uint64_t offset, uint64_t size) const {
  std::string out;
  out.reserve(size);
  while (out.size() < size) out += run(offset + out.size(), size - out.size());
  return out;
}

uint64_t Filter::rest_of_layer(uint64_t offset) const {
  for (uint64_t next = 1; next <= layers(); ++next) {
    if (offset < geometry_.bytes_before(next)) return geometry_.bytes_before(next) - offset;
  }
  return 0;
}

// --- Writing ------------------------------------------------------------------------------------

void FilterWriter::write(uint64_t offset, std::string_view bytes) {
  editor_.write(kSharedTable, kSlotsAt + offset, bytes);
}

bool FilterWriter::place(Item item, uint64_t layer) {
  const std::optional<uint64_t> slot = find(item, layer, kEmpty);
  if (slot) set_slot(*slot, item.fingerprint);
  return slot.has_value();
}

// Changes nothing if it fails.
bool FilterWriter::displace(Item item, uint64_t layer) {
  std::vector<std::pair<uint64_t, char>> displaced;
  for (uint64_t step = 0; step < geometry_.iterations; ++step) {
    const uint64_t slot = bucket_of(item, layer) + step % geometry_.bucket_size;
    const char victim = run(slot, 1)[0];
    displaced.emplace_back(slot, victim);
    set_slot(slot, item.fingerprint);
    item = Item{item.hash, victim}.other();
    if (const std::optional<uint64_t> empty = find_in(bucket_of(item, layer), kEmpty)) {
      return set_slot(*empty, victim), true;
    }
  }
  for (size_t i = displaced.size(); i-- > 0;) set_slot(displaced[i].first, displaced[i].second);
  return false;
}

FilterWriter::Outcome FilterWriter::add(Item item) {
  bool is_placed = false;
  for (uint64_t layer = layers(); layer-- > 0 && !is_placed;) is_placed = place(item, layer);
  for (uint64_t last = layers() - 1; !is_placed && !displace(item, last);) {
    if (++last == layers_max_)
      return geometry_.expansion == 0 ? Outcome::kFull : Outcome::kTooLarge;
    editor_.put(kSharedTable, kMoreLayersAt, last);
    is_placed = place(item, last);
  }
  editor_.add_to_sum(kItemsAt, 1);
  return Outcome::kAdded;
}

bool FilterWriter::remove(Item item) {
  for (uint64_t layer = layers(); layer-- > 0;) {
    const std::optional<uint64_t> slot = find(item, layer, item.fingerprint);
    if (!slot) continue;
    set_slot(*slot, kEmpty);
    editor_.add_to_sum(kItemsAt, -1);
    editor_.add_to_sum(kDeletionsAt, 1);
    if (layers() > 1 && deletions() > items() / 10) compact(false);
    return true;
  }
  return false;
}

// Returns whether the layer is empty now. Earlier layers have no more buckets, so the number of a
// fingerprint's bucket has all the bits that they need.
bool FilterWriter::vacate(uint64_t layer) {
  const uint64_t first = geometry_.bytes_before(layer);
  const uint64_t size = geometry_.bytes_of(layer);
  bool is_empty = true;
  for (uint64_t at = 0; at < size;) {
    const std::string_view slots = run(first + at, size - at);
    const size_t skipped = std::min(slots.find_first_not_of(kEmpty), slots.size());
    at += skipped;
    if (skipped == slots.size()) continue;
    const Item item{at / geometry_.bucket_size, slots[skipped]};
    bool is_moved = false;
    for (uint64_t earlier = 0; earlier < layer && !is_moved; ++earlier) {
      is_moved = place(item, earlier);
    }
    if (is_moved) set_slot(first + at, kEmpty);
    is_empty = is_empty && is_moved;
    ++at;
  }
  return is_empty;
}

void FilterWriter::compact(bool all_layers) {
  for (uint64_t layer = layers() - 1; layer > 0; --layer) {
    const bool is_empty = vacate(layer);
    if (is_empty && layer + 1 == layers()) editor_.put(kSharedTable, kMoreLayersAt, layer - 1);
    if (!is_empty && !all_layers) break;
  }
  editor_.add_to_sum(kDeletionsAt, -static_cast<int64_t>(deletions()));
}

// --- Redis' formats -----------------------------------------------------------------------------
//
//   header := items:u64 buckets:u64 deletions:u64 layers:u64 bucket_size:u16 iterations:u16
//             expansion:u16
//   object := layers buckets items deletions bucket_size iterations expansion (buckets string)+

std::string Filter::header() const {
  std::string out;
  for (const uint64_t wide : {items(), geometry_.buckets, deletions(), layers()}) {
    append_fixed(&out, wide);
  }
  for (const uint64_t narrow : {geometry_.bucket_size, geometry_.iterations, geometry_.expansion}) {
    append_fixed(&out, static_cast<uint16_t>(narrow));
  }
  return out;
}

std::unique_ptr<Sketch> filter_of_header(std::string_view header) {
  ByteReader in(header);
  Figures all{};
  for (uint64_t* wide : {&all.items, &all.geometry.buckets, &all.deletions, &all.layers}) {
    *wide = in.fixed<uint64_t>();
  }
  all.geometry.bucket_size = in.fixed<uint16_t>();
  all.geometry.iterations = in.fixed<uint16_t>();
  all.geometry.expansion = in.fixed<uint16_t>();
  return in.is_done() ? filter_with(all) : nullptr;
}

std::optional<sketches::Extent> extent_of(const sketches::Shape& shape) {
  const auto geometry = std::bit_cast<Geometry>(shape);
  const uint64_t layers = geometry.layers_max();
  if (layers == 0) return std::nullopt;
  return sketches::Extent{.table_bytes = kSlotsAt + geometry.bytes_before(layers)};
}

uint16_t save(const Sketch& sketch, std::string* out) {
  const Filter filter(sketch);
  const Geometry& geometry = filter.geometry();
  ModuleWriter writer(kTypeName, kRdbVersion, out);
  for (const uint64_t number :
       {filter.layers(), geometry.buckets, filter.items(), filter.deletions(), geometry.bucket_size,
        geometry.iterations, geometry.expansion}) {
    writer.put_unsigned(number);
  }
  for (uint64_t layer = 0; layer < filter.layers(); ++layer) {
    writer.put_unsigned(geometry.buckets_of(layer));
    writer.put_string(filter.bytes(geometry.bytes_before(layer), geometry.bytes_of(layer)));
  }
  return writer.finish();
}

std::unique_ptr<Sketch> load(ModuleReader& reader) {
  Figures all{};
  Geometry& geometry = all.geometry;
  for (uint64_t* number : {&all.layers, &geometry.buckets, &all.items, &all.deletions,
                           &geometry.bucket_size, &geometry.iterations, &geometry.expansion}) {
    *number = reader.take_unsigned();
  }
  std::unique_ptr<Sketch> sketch = filter_with(all);
  if (sketch == nullptr || reader.version() != kRdbVersion) return nullptr;
  Editor editor(*sketch);
  for (uint64_t layer = 0; layer < all.layers; ++layer) {
    if (reader.take_unsigned() != geometry.buckets_of(layer)) return nullptr;
    const std::string slots = reader.take_string();
    if (slots.size() != geometry.bytes_of(layer)) return nullptr;
    FilterWriter(editor).write(geometry.bytes_before(layer), slots);
  }
  return sketch;
}

}  // namespace dyno::cuckoo
