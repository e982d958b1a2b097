// SPDX-License-Identifier: Apache-2.0
#include "engine/types/t_digest/digest_shares.h"

#include <algorithm>
#include <cmath>

namespace dyno::t_digest {
namespace {

using sketches::Table;

struct Head {
  double min;
  double max;
  uint64_t weight;
  uint32_t merged;
  uint32_t centroids;
};

constexpr uint64_t kHeadAt = 0;
constexpr uint64_t kWeightAt = offsetof(Head, weight);
constexpr uint64_t kCompressionsAt = 32;

uint64_t offset_of(uint64_t centroid) {
  return 64 + centroid * sizeof(Centroid);
}

// Leaves out what no writer could have made. A replica that lacks some writes may also have old and
// new centroids side by side: those that are out of order count as buffered.
void read_share(const Table& share, Centroids* out) {
  const auto head = share.get<Head>(kHeadAt);
  const uint64_t count = std::min<uint64_t>(head.centroids, capacity_of(out->compression) - 1);
  const size_t before = out->all.size();
  for (uint64_t i = 0; i < count; ++i) {
    const auto each = share.get<Centroid>(offset_of(i));
    if (!std::isfinite(each.mean) || each.weight == 0 || each.weight > kWeightMax - out->weight) {
      continue;
    }
    const bool is_merged = before == 0 && i < head.merged && out->merged == out->all.size();
    out->merged += is_merged && (out->all.empty() || each.mean >= out->max);
    out->all.push_back(each);
    out->weight += each.weight;
    out->min = std::min(out->min, each.mean);
    out->max = std::max(out->max, each.mean);
  }
  out->compressions += share.get<uint64_t>(kCompressionsAt) % kWeightMax;
  if (out->all.size() == before) return;
  if (std::isfinite(head.min)) out->min = std::min(out->min, head.min);
  if (std::isfinite(head.max)) out->max = std::max(out->max, head.max);
}

void write_share(Editor& editor, const Centroids& centroids) {
  if (centroids.all.empty()) return;
  editor.put(
      editor.own(), kHeadAt,
      Head{centroids.min, centroids.max, centroids.weight, static_cast<uint32_t>(centroids.merged),
           static_cast<uint32_t>(centroids.all.size())});
  editor.put(editor.own(), kCompressionsAt, centroids.compressions);
  editor.write(editor.own(), offset_of(0),
               {reinterpret_cast<const char*>(centroids.all.data()),
                centroids.all.size() * sizeof(Centroid)});
}

struct KeptDistribution final : sketches::Summary {
  explicit KeptDistribution(const Sketch& sketch) : distribution(centroids_of(sketch)) {}
  [[nodiscard]] size_t memory_bytes() const override {
    return sizeof(*this) + distribution.memory_bytes();
  }

  Distribution distribution;
};

// A weight of a file, or the largest integer if it is none.
uint64_t take_weight(ModuleReader& reader) {
  const double weight = reader.take_double();
  const bool is_valid = weight >= 0 && weight <= kWeightMax && weight == std::floor(weight);
  return is_valid ? static_cast<uint64_t>(weight) : UINT64_MAX;
}

}  // namespace

Centroids centroids_of(const Sketch& sketch) {
  Centroids centroids{compression_of(sketch)};
  for (const Table& share : sketch.tables()) read_share(share, &centroids);
  return centroids;
}

const Distribution& distribution_of(const Sketch& sketch) {
  if (sketch.summary() == nullptr) sketch.keep(std::make_unique<KeptDistribution>(sketch));
  return static_cast<const KeptDistribution*>(sketch.summary())->distribution;
}

std::unique_ptr<Sketch> sketch_of(const Centroids& centroids) {
  auto sketch = std::make_unique<Sketch>(shape_of(centroids.compression));
  Editor editor(*sketch);
  write_share(editor, centroids);
  return sketch;
}

bool add_values(Editor& editor, std::span<const double> values) {
  const Sketch& sketch = editor.sketch();
  if (static_cast<uint64_t>(sketch.sum(kWeightAt)) > kWeightMax - values.size()) return false;
  auto head = sketch.table(editor.own()).get<Head>(kHeadAt);
  if (head.centroids + values.size() >= capacity_of(compression_of(sketch))) {
    Centroids own{compression_of(sketch)};
    read_share(sketch.table(editor.own()), &own);
    if (own.weight > kWeightMax - values.size()) return false;
    for (const double value : values) own.add({value, 1});
    return write_share(editor, own), true;
  }
  for (const double value : values) {
    head.min = head.centroids == 0 ? value : std::min(head.min, value);
    head.max = head.centroids == 0 ? value : std::max(head.max, value);
    ++head.weight;
    editor.put(editor.own(), offset_of(head.centroids++), Centroid{value, 1});
  }
  editor.put(editor.own(), kHeadAt, head);
  return true;
}

std::optional<sketches::Extent> extent_of(const sketches::Shape& shape) {
  constexpr uint64_t kCompressionMax = 5'000'000;
  static_assert(capacity_of(kCompressionMax) * sizeof(Centroid) <= sketches::kSketchBytesMax);
  const uint64_t compression = shape[0];
  if (compression == 0 || compression > kCompressionMax || shape != shape_of(compression)) {
    return std::nullopt;
  }
  return sketches::Extent{offset_of(capacity_of(compression))};
}

// object := compression:f64 min:f64 max:f64 capacity merged buffered compressions
//           merged_weight:f64 buffered_weight:f64 mean:f64* weight:f64*
//
// Only merged centroids are listed.
uint16_t save(const Sketch& sketch, std::string* out) {
  Centroids centroids = centroids_of(sketch);
  centroids.compress();
  ModuleWriter writer(kTypeName, 0, out);
  writer.put_double(static_cast<double>(centroids.compression));
  writer.put_double(centroids.min);
  writer.put_double(centroids.max);
  writer.put_unsigned(capacity_of(centroids.compression));
  writer.put_unsigned(centroids.merged);
  writer.put_unsigned(0);
  writer.put_unsigned(centroids.compressions);
  writer.put_double(static_cast<double>(centroids.weight));
  writer.put_double(0);
  for (const Centroid& each : centroids.all) writer.put_double(each.mean);
  for (const Centroid& each : centroids.all) writer.put_double(static_cast<double>(each.weight));
  return writer.finish();
}

// Older releases of Redis leave a sole value in the buffer, where only the minimum tells it.
std::unique_ptr<Sketch> load(ModuleReader& reader) {
  Centroids centroids{take_weight(reader), reader.take_double(), reader.take_double()};
  if (reader.version() != 0 || !extent_of(shape_of(centroids.compression))) return nullptr;
  const uint64_t capacity = reader.take_unsigned();
  centroids.merged = reader.take_unsigned();
  const uint64_t buffered = reader.take_unsigned();
  centroids.compressions = reader.take_unsigned();
  if (capacity != capacity_of(centroids.compression) || centroids.merged >= capacity)
    return nullptr;
  if (take_weight(reader) > kWeightMax || take_weight(reader) > kWeightMax) return nullptr;
  while (centroids.all.size() < centroids.merged) {
    centroids.all.push_back({reader.take_double(), 0});
    if (!reader.is_good() || !std::isfinite(centroids.all.back().mean)) return nullptr;
  }
  for (Centroid& each : centroids.all) {
    each.weight = take_weight(reader);
    if (each.weight == 0 || each.weight > kWeightMax - centroids.weight) return nullptr;
    centroids.weight += each.weight;
  }
  if (buffered == 0) return sketch_of(centroids);
  if (buffered != 1 || centroids.merged != 0 || !std::isfinite(centroids.min)) return nullptr;
  centroids.add({centroids.min, 1});
  return sketch_of(centroids);
}

}  // namespace dyno::t_digest
