// SPDX-License-Identifier: Apache-2.0
#include "engine/types/bloom/dump_forms.h"

#include <algorithm>
#include <limits>

#include "engine/types/byte_reader.h"
#include "engine/types/rdb_module.h"

namespace dyno::bloom {
namespace {

constexpr uint16_t kRedisVersion = 4;
constexpr uint16_t kExactVersion = 1023;

// One that is too large becomes the largest, which no valid shape has.
template <class T>
T take_narrow(ModuleReader& reader) {
  return static_cast<T>(std::min<uint64_t>(reader.take_unsigned(), std::numeric_limits<T>::max()));
}

bool is_layer_allowed(const Shape& shape, uint64_t bits, uint64_t items) {
  return shape.is_valid() && bits == shape.bytes * 8 && items <= kLayerItemsMax;
}

void save_layer(const Layer& layer, bool is_exact, ModuleWriter& writer) {
  const Shape& shape = layer.shape();
  writer.put_unsigned(shape.capacity);
  writer.put_double(shape.error);
  writer.put_unsigned(shape.hashes);
  writer.put_double(shape.bits_per_item);
  writer.put_unsigned(shape.bytes * 8);
  writer.put_unsigned(shape.exponent);
  writer.put_string(layer.bytes());
  writer.put_unsigned(layer.items());
  if (!is_exact) return;
  for (uint64_t number :
       std::initializer_list<uint64_t>{shape.options, shape.expansion, layer.name().born,
                                       layer.name().number, layer.stamp(), layer.counts().size()}) {
    writer.put_unsigned(number);
  }
  for (const Layer::Count& count : layer.counts()) {
    writer.put_unsigned(count.actor);
    writer.put_unsigned(count.items);
  }
}

// `name` has all that the filter's head tells.
bool load_layer(ModuleReader& reader, LayerName name, Filter* filter) {
  const bool is_exact = reader.version() == kExactVersion;
  Shape& shape = name.shape;
  shape.capacity = reader.take_unsigned();
  shape.error = reader.take_double();
  shape.hashes = take_narrow<uint32_t>(reader);
  shape.bits_per_item = reader.take_double();
  const uint64_t bits = reader.take_unsigned();
  shape.exponent = take_narrow<uint8_t>(reader);
  const std::string bytes = reader.take_string();
  shape.bytes = bytes.size();
  const uint64_t items = reader.take_unsigned();
  if (is_exact) {
    shape.options = take_narrow<uint32_t>(reader);
    shape.expansion = take_narrow<uint32_t>(reader);
    name.born = reader.take_unsigned();
    name.number = take_narrow<uint16_t>(reader);
  }
  if (!is_layer_allowed(shape, bits, items)) return false;
  Layer& layer = filter->make_layer(name);
  layer.join(0, bytes);
  if (!is_exact) return layer.set_items(Layer::kNobody, items), true;
  layer.note_write(reader.take_unsigned());
  for (auto left = take_narrow<uint16_t>(reader); left > 0 && reader.is_good(); --left) {
    const auto actor = take_narrow<Actor>(reader);
    layer.set_items(actor, std::min(reader.take_unsigned(), kLayerItemsMax));
  }
  return layer.items() == items;
}

}  // namespace

uint16_t save_filter(const Filter& filter, bool is_exact, std::string* out) {
  ModuleWriter writer(kModuleName, is_exact ? kExactVersion : kRedisVersion, out);
  writer.put_unsigned(filter.items());
  writer.put_unsigned(filter.layers().size());
  writer.put_unsigned(filter.layers().back().shape().options);
  writer.put_unsigned(filter.layers().back().shape().expansion);
  for (const Layer& layer : filter.layers()) save_layer(layer, is_exact, writer);
  return writer.finish();
}

std::unique_ptr<Filter> load_filter(std::string_view* bytes, uint64_t string_bytes_max) {
  ModuleReader reader(bytes, string_bytes_max);
  if (reader.version() != kRedisVersion && reader.version() != kExactVersion) return nullptr;
  static_cast<void>(reader.take_unsigned());
  const uint64_t layers = reader.take_unsigned();
  LayerName name;
  name.shape.options = take_narrow<uint32_t>(reader);
  name.shape.expansion = take_narrow<uint32_t>(reader);
  if (layers == 0 || layers > kLayerNumberMax) return nullptr;
  auto filter = std::make_unique<Filter>();
  for (; name.number < layers; ++name.number) {
    if (!load_layer(reader, name, filter.get())) return nullptr;
  }
  return reader.finish() ? std::move(filter) : nullptr;
}

std::string header_of(const Filter& filter) {
  std::string header;
  append_fixed(&header, filter.items());
  append_fixed(&header, static_cast<uint32_t>(filter.layers().size()));
  append_fixed(&header, filter.layers().back().shape().options);
  append_fixed(&header, filter.layers().back().shape().expansion);
  for (const Layer& layer : filter.layers()) {
    const Shape& shape = layer.shape();
    append_fixed(&header, shape.bytes);
    append_fixed(&header, shape.bytes * 8);
    append_fixed(&header, layer.items());
    append_fixed(&header, shape.error);
    append_fixed(&header, shape.bits_per_item);
    append_fixed(&header, shape.hashes);
    append_fixed(&header, shape.capacity);
    append_fixed(&header, shape.exponent);
  }
  return header;
}

std::unique_ptr<Filter> filter_of_header(std::string_view header) {
  ByteReader in(header);
  const auto all_items = in.fixed<uint64_t>();
  const auto layers = in.fixed<uint32_t>();
  LayerName name;
  Shape& shape = name.shape;
  shape.options = in.fixed<uint32_t>();
  shape.expansion = in.fixed<uint32_t>();
  auto filter = std::make_unique<Filter>();
  for (; name.number < layers; ++name.number) {
    shape.bytes = in.fixed<uint64_t>();
    const auto bits = in.fixed<uint64_t>();
    const auto items = in.fixed<uint64_t>();
    shape.error = in.fixed<double>();
    shape.bits_per_item = in.fixed<double>();
    shape.hashes = in.fixed<uint32_t>();
    shape.capacity = in.fixed<uint64_t>();
    shape.exponent = in.fixed<uint8_t>();
    if (!is_layer_allowed(shape, bits, items) || !filter->has_room(shape)) return nullptr;
    filter->make_layer(name).set_items(Layer::kNobody, items);
  }
  return layers > 0 && in.is_done() && filter->items() == all_items ? std::move(filter) : nullptr;
}

}  // namespace dyno::bloom
