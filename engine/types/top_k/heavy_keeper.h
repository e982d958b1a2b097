// SPDX-License-Identifier: Apache-2.0
//
// The most frequent items, by HeavyKeeper (Gong et al. 2018), with the hashes of Redis. Ties are
// broken as there.
//
// Each rack counts in buckets of its own, and an item's count is the sum. The heap of the k leading
// items is shared. Concurrent writes can make it lose an item or have one twice, but no count is
// lost, and the next addition of that item mends it.
//
//   share := (fingerprint:u32 count:u32)+                   row by row
//   text  := [fingerprint:u32 count:u32 item]               a place in the heap
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/types/sketches/editor.h"
#include "engine/types/sketches/kind.h"

namespace dyno::top_k {

using sketches::Editor;
using sketches::Sketch;

inline constexpr Type kTopK{13};
inline constexpr std::string_view kTypeName = "TopK-TYPE";

struct Parameters {
  uint64_t k;
  uint64_t width;
  uint64_t depth;
  double decay;
};

struct Bucket {
  uint32_t fingerprint;
  uint32_t count;
};

// A place in the heap. Its item is valid until the sketch changes.
struct Leader : Bucket {
  std::optional<std::string_view> item;
};

// Reads a sketch, which may change meanwhile.
class HeavyKeeper {
 public:
  explicit HeavyKeeper(const Sketch& sketch);

  [[nodiscard]] const Parameters& parameters() const { return parameters_; }
  [[nodiscard]] bool leads(std::string_view item) const;
  [[nodiscard]] uint32_t count(std::string_view item) const;
  // Each item once, the most frequent first.
  [[nodiscard]] std::vector<Leader> leaders() const;

  // What one sketch would have in place of all shares.
  [[nodiscard]] Bucket joined_bucket(uint64_t number) const;
  [[nodiscard]] std::vector<Leader> joined_heap() const;

 protected:
  [[nodiscard]] bool has_several_writers() const { return sketch_.tables().size() > 1; }
  [[nodiscard]] Leader leader(uint64_t place) const;
  [[nodiscard]] uint64_t bucket_of(std::string_view item, uint64_t row) const;
  [[nodiscard]] uint32_t count_in(uint64_t bucket, uint32_t fingerprint) const;
  [[nodiscard]] std::optional<uint64_t> find(std::string_view item, uint32_t fingerprint) const;

  const Sketch& sketch_;
  const Parameters parameters_;
};

class HeavyKeeperWriter : public HeavyKeeper {
 public:
  HeavyKeeperWriter(Editor& editor, uint64_t seed);

  // Returns the item that it has pushed out of the heap.
  std::optional<std::string> add(std::string_view item, uint32_t amount);

 private:
  [[nodiscard]] Bucket after_hits(Bucket bucket, uint32_t fingerprint, uint32_t hits);
  [[nodiscard]] bool is_damaged(std::string_view item, uint32_t fingerprint) const;
  void mend();
  void sift_down(uint64_t place, const Leader& sinking);

  Editor& editor_;
  uint64_t random_;
  const double log_decay_;
};

// See sketches::Kind.
[[nodiscard]] std::optional<sketches::Extent> extent_of(const sketches::Shape& shape);
uint16_t save(const Sketch& sketch, std::string* out);
[[nodiscard]] std::unique_ptr<Sketch> load(ModuleReader& reader);

}  // namespace dyno::top_k
