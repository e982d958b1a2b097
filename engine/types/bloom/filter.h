// SPDX-License-Identifier: Apache-2.0
//
// A scalable Bloom filter (Almeida, Baquero, Preguiça and Hutchison 2007): layers of bits, of which
// lookups test all, and additions fill the last.
//
// Layers merge by name. Bits are joined, and counts of items are totals per actor, so no merge
// makes a filter forget an item. Filters that were created at the same time keep all their layers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string_view>

#include "engine/memory/containers.h"
#include "engine/replica/delta/stamp.h"
#include "engine/types/bloom/layer_bits.h"
#include "engine/types/bloom/shape.h"

namespace dyno::bloom {

// Bounds for layers from elsewhere. Merges may leave a filter with more than kLayersMax.
inline constexpr uint32_t kLayerNumberMax = 16 * kLayersMax;
inline constexpr uint64_t kLayerItemsMax = uint64_t{1} << 48;

struct LayerName {
  Stamp born = 0;  // When its filter was created; 0 where no timestamps are kept.
  uint32_t number = 0;
  Shape shape;

  friend auto operator<=>(const LayerName&, const LayerName&) = default;
};

class Layer {
 public:
  struct Count {
    Actor actor;
    uint64_t items;
  };
  // Has the items that were added where no timestamps are kept, and those of a copied filter.
  static constexpr Actor kNobody = 0;

  explicit Layer(const LayerName& name) : name_(name), bits_(name.shape.bytes) {}

  [[nodiscard]] const LayerName& name() const { return name_; }
  [[nodiscard]] const Shape& shape() const { return name_.shape; }
  [[nodiscard]] const LayerBits& bits() const { return bits_; }
  [[nodiscard]] std::string_view bytes() const { return bits_.bytes(); }
  [[nodiscard]] std::span<const Count> counts() const { return counts_; }
  [[nodiscard]] uint64_t items() const;
  [[nodiscard]] uint64_t items_of(Actor actor) const;
  // Of its latest write.
  [[nodiscard]] Stamp stamp() const { return stamp_; }
  // Equal for layers with the same name, bits and number of items.
  [[nodiscard]] uint64_t fingerprint() const;

  [[nodiscard]] bool has(ItemHash item) const;
  void set(ItemHash item);
  // REQUIRES: they end within the layer.
  void join(uint64_t offset, std::string_view bits);
  // Takes back set() for these bits, and what was counted and stamped since.
  void take_back(std::span<const uint64_t> bits, std::span<const Count> counts, Stamp stamp);
  void set_items(Actor actor, uint64_t items);
  void note_write(Stamp stamp) { stamp_ = std::max(stamp_, stamp); }
  // Makes it a layer of a new filter, with the same bits and number of items.
  void rename(Stamp born, uint32_t number);

 private:
  void join_word(size_t index, uint64_t bits);

  LayerName name_;
  LayerBits bits_;
  memory::Vector<Count> counts_;
  uint64_t words_hash_ = 0;
  Stamp stamp_ = 0;
};

class Filter : public memory::Counted {
 public:
  enum class Outcome : uint8_t { kAdded, kKnown, kFull, kTooLarge };

  // By name. A filter of a key has at least one.
  [[nodiscard]] std::span<const Layer> layers() const { return layers_; }
  [[nodiscard]] std::span<Layer> layers() { return layers_; }
  [[nodiscard]] uint64_t items() const;
  [[nodiscard]] uint64_t capacity() const;
  // Of the bits.
  [[nodiscard]] uint64_t bytes() const;
  [[nodiscard]] size_t memory_bytes() const;
  [[nodiscard]] uint64_t fingerprint() const;

  [[nodiscard]] bool has(ItemHash item) const;
  // Sets the item's bits in the last layer, which may be a new one, and counts it for kNobody.
  [[nodiscard]] Outcome add(ItemHash item);

  // The layer of that name, which is empty if it is new.
  Layer& make_layer(const LayerName& name);
  // Whether a write here or a value from elsewhere may add such a layer. Merges always may.
  [[nodiscard]] bool has_room(const Shape& shape) const;
  void drop_older(Stamp floor);
  // The layers by which the filter of this one has grown since.
  void drop_after(const LayerName& name);

 private:
  memory::Vector<Layer> layers_;
};

}  // namespace dyno::bloom
