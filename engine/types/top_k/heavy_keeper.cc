// SPDX-License-Identifier: Apache-2.0
#include "engine/types/top_k/heavy_keeper.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <unordered_set>

#include "engine/base/bit_mix.h"
#include "engine/types/byte_reader.h"
#include "engine/types/murmur.h"

namespace dyno::top_k {
namespace {

// A place in the heap, as it lies in Redis' memory and in its files.
struct StoredLeader {
  uint32_t fingerprint;
  uint32_t item_bytes;
  uint64_t pointer;
  uint32_t count;
  uint32_t padding;
};

uint32_t fingerprint_of(std::string_view item) {
  return murmur32(item, 1919);
}

uint32_t saturated(uint64_t count) {
  return static_cast<uint32_t>(std::min<uint64_t>(count, UINT32_MAX));
}

std::string text_of(const Leader& leader) {
  std::string text;
  if (!leader.item) return text;
  append_fixed<Bucket>(&text, leader);
  text += *leader.item;
  return text;
}

}  // namespace

// --- Reading ------------------------------------------------------------------------------------

HeavyKeeper::HeavyKeeper(const Sketch& sketch)
    : sketch_(sketch), parameters_(std::bit_cast<Parameters>(sketch.shape())) {}

Leader HeavyKeeper::leader(uint64_t place) const {
  ByteReader text(sketch_.text(place));
  const auto fingerprint = text.fixed<uint32_t>();
  const auto count = text.fixed<uint32_t>();
  return text.failed() ? Leader{} : Leader{{fingerprint, count}, text.rest()};
}

uint64_t HeavyKeeper::bucket_of(std::string_view item, uint64_t row) const {
  const uint32_t hash = murmur32(item, static_cast<uint32_t>(row));
  return row * parameters_.width + hash % static_cast<uint32_t>(parameters_.width);
}

uint32_t HeavyKeeper::count_in(uint64_t bucket, uint32_t fingerprint) const {
  uint64_t sum = 0;
  for (const sketches::Table& share : sketch_.tables()) {
    const auto own = share.get<Bucket>(bucket * sizeof(Bucket));
    if (own.fingerprint == fingerprint) sum += own.count;
  }
  return saturated(sum);
}

std::optional<uint64_t> HeavyKeeper::find(std::string_view item, uint32_t fingerprint) const {
  for (uint64_t place = 0; place < parameters_.k; ++place) {
    const Leader each = leader(place);
    if (each.fingerprint == fingerprint && each.item == item) return place;
  }
  return std::nullopt;
}

bool HeavyKeeper::leads(std::string_view item) const {
  return find(item, fingerprint_of(item)).has_value();
}

// As in Redis, a leader's buckets count only if they have enough for a place in the heap.
uint32_t HeavyKeeper::count(std::string_view item) const {
  const uint32_t fingerprint = fingerprint_of(item);
  uint32_t most = 0;
  for (uint64_t row = 0; row < parameters_.depth; ++row) {
    most = std::max(most, count_in(bucket_of(item, row), fingerprint));
  }
  return most < leader(0).count && leads(item) ? 0 : most;
}

std::vector<Leader> HeavyKeeper::leaders() const {
  std::vector<Leader> all;
  for (uint64_t place = 0; place < parameters_.k; ++place) {
    if (const Leader each = leader(place); each.count != 0) all.push_back(each);
  }
  std::ranges::stable_sort(all, std::greater<>(), &Leader::count);
  if (!has_several_writers()) return all;
  std::unordered_set<std::string_view> seen;
  std::erase_if(all, [&seen](const Leader& each) { return !seen.insert(*each.item).second; });
  return all;
}

Bucket HeavyKeeper::joined_bucket(uint64_t number) const {
  Bucket best{};
  for (const sketches::Table& share : sketch_.tables()) {
    const uint32_t fingerprint = share.get<Bucket>(number * sizeof(Bucket)).fingerprint;
    const uint32_t sum = count_in(number, fingerprint);
    if (sum >= best.count) best = {fingerprint, sum};
  }
  return best;
}

std::vector<Leader> HeavyKeeper::joined_heap() const {
  std::vector<Leader> heap(parameters_.k);
  if (has_several_writers()) {
    // In ascending order they are a heap.
    std::ranges::copy(leaders(), heap.rbegin());
  } else {
    for (uint64_t place = 0; place < heap.size(); ++place) heap[place] = leader(place);
  }
  return heap;
}

// --- Writing ------------------------------------------------------------------------------------

HeavyKeeperWriter::HeavyKeeperWriter(Editor& editor, uint64_t seed)
    : HeavyKeeper(editor.sketch()),
      editor_(editor),
      random_(seed),
      log_decay_(std::log(parameters_.decay)) {}

// Each hit on another item's bucket lowers its count with the probability decay^count. One draw
// tells how many hits fail before that happens.
Bucket HeavyKeeperWriter::after_hits(Bucket bucket, uint32_t fingerprint, uint32_t hits) {
  if (bucket.count == 0 || bucket.fingerprint == fingerprint) {
    return {fingerprint, saturated(uint64_t{bucket.count} + hits)};
  }
  for (; hits > 0; --hits) {
    const double chance = std::exp(log_decay_ * bucket.count);
    const double draw = static_cast<double>(split_mix(&random_) >> 11) * 0x1p-53;
    if (draw >= chance) {
      if (hits == 1 || chance == 0) break;
      const double failures = std::max(1.0, std::log1p(-draw) / std::log1p(-chance));
      if (failures >= hits) break;
      hits -= static_cast<uint32_t>(failures);
    }
    if (--bucket.count == 0) return {fingerprint, hits};
  }
  return bucket;
}

bool HeavyKeeperWriter::is_damaged(std::string_view item, uint32_t fingerprint) const {
  const uint32_t at_root = leader(0).count;
  int places = 0;
  for (uint64_t place = 0; place < parameters_.k; ++place) {
    const Leader each = leader(place);
    places += each.fingerprint == fingerprint && each.item == item;
    if (each.count < at_root || places > 1) return true;
  }
  return false;
}

void HeavyKeeperWriter::mend() {
  std::vector<std::string> texts;
  for (const Leader& each : joined_heap()) texts.push_back(text_of(each));
  for (uint64_t place = 0; place < texts.size(); ++place) editor_.put_text(place, texts[place]);
}

// It passes an equal count only in its first step.
void HeavyKeeperWriter::sift_down(uint64_t place, const Leader& sinking) {
  for (const uint64_t first = place; 2 * place + 1 < parameters_.k;) {
    uint64_t child = 2 * place + 1;
    if (child + 1 < parameters_.k && leader(child + 1).count < leader(child).count) ++child;
    const uint32_t count = leader(child).count;
    if (count > sinking.count || (count == sinking.count && place != first)) break;
    editor_.put_text(place, sketch_.text(child));
    place = child;
  }
  editor_.put_text(place, text_of(sinking));
}

std::optional<std::string> HeavyKeeperWriter::add(std::string_view item, uint32_t amount) {
  const uint32_t fingerprint = fingerprint_of(item);
  uint32_t most = 0;
  for (uint64_t row = 0; row < parameters_.depth; ++row) {
    const uint64_t bucket = bucket_of(item, row);
    const uint64_t offset = bucket * sizeof(Bucket);
    const auto before = sketch_.table(editor_.own()).get<Bucket>(offset);
    editor_.put(editor_.own(), offset, after_hits(before, fingerprint, amount));
    most = std::max(most, count_in(bucket, fingerprint));
  }
  if (most < leader(0).count) return std::nullopt;
  if (has_several_writers() && is_damaged(item, fingerprint)) mend();
  const std::optional<uint64_t> place = find(item, fingerprint);
  std::optional<std::string> expelled;
  if (const Leader last = leader(0); !place && last.item) expelled.emplace(*last.item);
  sift_down(place.value_or(0), {{fingerprint, most}, item});
  return expelled;
}

// --- Redis' format ------------------------------------------------------------------------------
//
//   object := k width depth decay:f64 buckets:string heap:string item:string*
//
// There is an item for each place, and each ends with a zero byte.

std::optional<sketches::Extent> extent_of(const sketches::Shape& shape) {
  const auto [k, width, depth, decay] = std::bit_cast<Parameters>(shape);
  constexpr uint64_t kMost = sketches::kSketchBytesMax;
  if (k == 0 || k > kMost / sizeof(StoredLeader) || width == 0 || depth == 0 ||
      depth > sketches::kDepthMax ||
      width > (kMost - k * sizeof(StoredLeader)) / sizeof(Bucket) / depth ||
      !(decay > 0 && decay <= 1)) {
    return std::nullopt;
  }
  return sketches::Extent{width * depth * sizeof(Bucket), k};
}

uint16_t save(const Sketch& sketch, std::string* out) {
  const HeavyKeeper keeper(sketch);
  const auto [k, width, depth, decay] = keeper.parameters();
  ModuleWriter writer(kTypeName, 0, out);
  for (const uint64_t number : {k, width, depth}) writer.put_unsigned(number);
  writer.put_double(decay);
  std::string bytes;
  for (uint64_t i = 0; i < width * depth; ++i) append_fixed(&bytes, keeper.joined_bucket(i));
  writer.put_string(bytes);
  bytes.clear();
  const std::vector<Leader> heap = keeper.joined_heap();
  for (const Leader& each : heap) {
    const auto size = static_cast<uint32_t>(each.item.value_or("").size());
    append_fixed(&bytes, StoredLeader{each.fingerprint, size, 0, each.count, 0});
  }
  writer.put_string(bytes);
  for (const Leader& each : heap) writer.put_string(std::string(each.item.value_or("")) + '\0');
  return writer.finish();
}

std::unique_ptr<Sketch> load(ModuleReader& reader) {
  const Parameters parameters{reader.take_unsigned(), reader.take_unsigned(),
                              reader.take_unsigned(), reader.take_double()};
  const auto shape = std::bit_cast<sketches::Shape>(parameters);
  const std::optional<sketches::Extent> extent = extent_of(shape);
  if (reader.version() != 0 || !extent) return nullptr;
  const std::string buckets = reader.take_string();
  const std::string heap = reader.take_string();
  if (buckets.size() != extent->table_bytes || heap.size() != parameters.k * sizeof(StoredLeader)) {
    return nullptr;
  }
  auto sketch = std::make_unique<Sketch>(shape);
  Editor editor(*sketch);
  editor.write(editor.own(), 0, buckets);
  ByteReader places(heap);
  for (uint64_t place = 0; place < parameters.k; ++place) {
    const auto stored = places.fixed<StoredLeader>();
    std::string item = reader.take_string();
    if (!item.ends_with('\0')) return nullptr;
    item.pop_back();
    if (item.empty() && stored.count == 0) continue;
    editor.put_text(place, text_of({{stored.fingerprint, stored.count}, item}));
  }
  return sketch;
}

}  // namespace dyno::top_k
