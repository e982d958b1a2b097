// SPDX-License-Identifier: Apache-2.0
//
// A cuckoo filter (Fan et al. 2014) that grows by layers. Its hashes, and the slots that it
// chooses, are those of Redis: after the same commands, both have the same bytes.
//
// Buckets cannot be joined, so all racks write the same ones. Only the counts are in shares.
//
//   share        := items:i64 deletions:i64
//   shared table := 0:32 more_layers:u64 0:24 layer*        a byte for each slot; 0 is empty
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "engine/types/sketches/editor.h"
#include "engine/types/sketches/kind.h"

namespace dyno::cuckoo {

using sketches::Editor;
using sketches::Sketch;

inline constexpr Type kCuckoo{11};
inline constexpr std::string_view kTypeName = "MBbloomCF";
inline constexpr int64_t kBucketSizeMax = 255;
inline constexpr int64_t kIterationsMax = 65535;
inline constexpr int64_t kExpansionMax = 32768;
inline constexpr uint64_t kLayersMax = 1024;

struct Geometry {
  uint64_t buckets;  // Of the first layer; a power of two.
  uint64_t bucket_size;
  uint64_t iterations;  // The most fingerprints that an addition displaces.
  uint64_t expansion;   // A power of two; 0: there is only one layer.

  // 0 if it is invalid, or too large.
  [[nodiscard]] uint64_t layers_max() const;
  [[nodiscard]] uint64_t buckets_of(uint64_t layer) const;
  [[nodiscard]] uint64_t bytes_of(uint64_t layer) const { return buckets_of(layer) * bucket_size; }
  [[nodiscard]] uint64_t bytes_before(uint64_t layer) const;
};

struct Item {
  uint64_t hash;  // Its low bits are those of one of the item's two buckets.
  char fingerprint;

  [[nodiscard]] static Item of(std::string_view text);
  // The same item, by its other bucket.
  [[nodiscard]] Item other() const;
};

// Reads a sketch, which may change meanwhile. Offsets count the bytes of all layers.
class Filter {
 public:
  explicit Filter(const Sketch& sketch);

  [[nodiscard]] const Geometry& geometry() const { return geometry_; }
  [[nodiscard]] uint64_t layers() const;
  [[nodiscard]] uint64_t items() const;
  // Since the last compaction.
  [[nodiscard]] uint64_t deletions() const;

  [[nodiscard]] bool has(Item item) const;
  [[nodiscard]] uint64_t count(Item item) const;

  [[nodiscard]] std::string bytes(uint64_t offset, uint64_t size) const;
  // From there to the end of its layer; 0 beyond the last.
  [[nodiscard]] uint64_t rest_of_layer(uint64_t offset) const;
  // What CF.SCANDUMP begins with.
  [[nodiscard]] std::string header() const;

 protected:
  [[nodiscard]] std::string_view run(uint64_t offset, uint64_t size) const;
  [[nodiscard]] uint64_t bucket_of(Item item, uint64_t layer) const;
  // The offset of the first slot with that content, in one of the item's buckets or in both.
  [[nodiscard]] std::optional<uint64_t> find_in(uint64_t bucket, char content) const;
  [[nodiscard]] std::optional<uint64_t> find(Item item, uint64_t layer, char content) const;

  const Sketch& sketch_;
  const Geometry geometry_;
  const uint64_t layers_max_;
};

class FilterWriter : public Filter {
 public:
  enum class Outcome : uint8_t { kAdded, kFull, kTooLarge };

  explicit FilterWriter(Editor& editor) : Filter(editor.sketch()), editor_(editor) {}

  Outcome add(Item item);
  // False if the filter does not have it.
  bool remove(Item item);
  // Moves fingerprints into earlier layers, and drops the last layers if that empties them.
  void compact(bool all_layers);
  void write(uint64_t offset, std::string_view bytes);

 private:
  void set_slot(uint64_t offset, char content) { write(offset, {&content, 1}); }
  bool place(Item item, uint64_t layer);
  bool displace(Item item, uint64_t layer);
  bool vacate(uint64_t layer);

  Editor& editor_;
};

inline constexpr size_t kHeaderBytes = 38;
// An empty filter with the header's figures. Null if those are invalid.
[[nodiscard]] std::unique_ptr<Sketch> filter_of_header(std::string_view header);

// See sketches::Kind.
[[nodiscard]] std::optional<sketches::Extent> extent_of(const sketches::Shape& shape);
uint16_t save(const Sketch& sketch, std::string* out);
[[nodiscard]] std::unique_ptr<Sketch> load(ModuleReader& reader);

}  // namespace dyno::cuckoo
