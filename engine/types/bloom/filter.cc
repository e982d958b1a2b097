// SPDX-License-Identifier: Apache-2.0
#include "engine/types/bloom/filter.h"

#include <xxhash.h>

#include <algorithm>
#include <cstring>
#include <functional>

namespace dyno::bloom {
namespace {

uint64_t word_term(size_t index, uint64_t word) {
  const uint64_t both[] = {index, word};
  return word == 0 ? 0 : XXH3_64bits(both, sizeof(both));
}

template <class Range, class Of>
uint64_t sum_of(const Range& range, Of of) {
  uint64_t sum = 0;
  for (const auto& one : range) sum += std::invoke(of, one);
  return sum;
}

}  // namespace

uint64_t Layer::items() const {
  return sum_of(counts_, &Count::items);
}

uint64_t Layer::items_of(Actor actor) const {
  const auto found = std::ranges::find(counts_, actor, &Count::actor);
  return found == counts_.end() ? 0 : found->items;
}

uint64_t Layer::fingerprint() const {
  const uint64_t all[] = {name_.born, name_.number, shape().bytes, words_hash_, items()};
  return XXH3_64bits(all, sizeof(all));
}

bool Layer::has(ItemHash item) const {
  return shape().for_each_bit(item,
                              [&](uint64_t bit) { return bits_.word(bit / 64) >> bit % 64 & 1; });
}

void Layer::set(ItemHash item) {
  shape().for_each_bit(item, [&](uint64_t bit) {
    join_word(bit / 64, uint64_t{1} << bit % 64);
    return true;
  });
}

void Layer::join(uint64_t offset, std::string_view bits) {
  while (!bits.empty()) {
    const size_t size = std::min<size_t>(8 - offset % 8, bits.size());
    uint64_t word = 0;
    std::memcpy(&word, bits.data(), size);
    join_word(offset / 8, word << offset % 8 * 8);
    offset += size;
    bits.remove_prefix(size);
  }
}

void Layer::join_word(size_t index, uint64_t bits) {
  const uint64_t word = bits_.word(index);
  if ((word & bits) == bits) return;
  words_hash_ += word_term(index, word | bits) - word_term(index, word);
  bits_.set_word(index, word | bits);
}

void Layer::take_back(std::span<const uint64_t> bits, std::span<const Count> counts, Stamp stamp) {
  for (const uint64_t bit : bits) {
    const uint64_t word = bits_.word(bit / 64);
    const uint64_t rest = word & ~(uint64_t{1} << bit % 64);
    words_hash_ += word_term(bit / 64, rest) - word_term(bit / 64, word);
    bits_.set_word(bit / 64, rest);
  }
  counts_.assign(counts.begin(), counts.end());
  stamp_ = stamp;
}

void Layer::set_items(Actor actor, uint64_t items) {
  std::erase_if(counts_, [actor](const Count& count) { return count.actor == actor; });
  if (items != 0) counts_.push_back({actor, items});
}

void Layer::rename(Stamp born, uint32_t number) {
  const uint64_t all = items();
  counts_.clear();
  set_items(kNobody, all);
  stamp_ = name_.born = born;
  name_.number = number;
}

uint64_t Filter::items() const {
  return sum_of(layers_, &Layer::items);
}

uint64_t Filter::capacity() const {
  return sum_of(layers_, [](const Layer& layer) { return layer.shape().capacity; });
}

uint64_t Filter::bytes() const {
  return sum_of(layers_, [](const Layer& layer) { return layer.shape().bytes; });
}

size_t Filter::memory_bytes() const {
  return sizeof(Filter) + layers_.capacity() * sizeof(Layer) + bytes() +
         sum_of(layers_, [](const Layer& layer) { return layer.counts().size_bytes(); });
}

uint64_t Filter::fingerprint() const {
  return sum_of(layers_, &Layer::fingerprint);
}

bool Filter::has(ItemHash item) const {
  return std::any_of(layers_.rbegin(), layers_.rend(),
                     [item](const Layer& layer) { return layer.has(item); });
}

Filter::Outcome Filter::add(ItemHash item) {
  if (has(item)) return Outcome::kKnown;
  if (const Layer& last = layers_.back(); last.items() >= last.shape().capacity) {
    if (!last.shape().scales()) return Outcome::kFull;
    const std::optional<Shape> shape = last.shape().next();
    if (!shape || !has_room(*shape)) return Outcome::kTooLarge;
    make_layer({last.name().born, last.name().number + 1, *shape});
  }
  Layer& layer = layers_.back();
  layer.set(item);
  layer.set_items(Layer::kNobody, layer.items_of(Layer::kNobody) + 1);
  return Outcome::kAdded;
}

Layer& Filter::make_layer(const LayerName& name) {
  const auto place = std::partition_point(layers_.begin(), layers_.end(),
                                          [&](const Layer& layer) { return layer.name() < name; });
  return place != layers_.end() && place->name() == name ? *place : *layers_.emplace(place, name);
}

bool Filter::has_room(const Shape& shape) const {
  return layers_.size() < kLayersMax && bytes() + shape.bytes <= kFilterBytesMax;
}

void Filter::drop_after(const LayerName& name) {
  std::erase_if(layers_, [&](const Layer& layer) {
    return layer.name().born == name.born && layer.name().number > name.number;
  });
}

void Filter::drop_older(Stamp floor) {
  std::erase_if(layers_, [floor](const Layer& layer) { return layer.name().born < floor; });
}

}  // namespace dyno::bloom
