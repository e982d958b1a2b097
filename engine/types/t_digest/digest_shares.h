// SPDX-License-Identifier: Apache-2.0
//
// A t-digest in a sketch. Each rack adds to a digest of its own, and queries join them all. Unlike
// in Redis a query compresses only a copy, so that reading changes no replica.
//
//   share := min:f64 max:f64 weight:u64 merged:u32 centroids:u32 compressions:u64 0:24
//            (mean:f64 weight:u64)*
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "engine/types/sketches/editor.h"
#include "engine/types/sketches/kind.h"
#include "engine/types/t_digest/centroids.h"

namespace dyno::t_digest {

using sketches::Editor;
using sketches::Sketch;

inline constexpr Type kTDigest{14};
inline constexpr std::string_view kTypeName = "TDIS-TYPE";

[[nodiscard]] inline sketches::Shape shape_of(uint64_t compression) {
  return {compression};
}
[[nodiscard]] inline uint64_t compression_of(const Sketch& sketch) {
  return sketch.shape()[0];
}

// Those of all shares. The first share's are merged or buffered as there, and the rest is buffered.
[[nodiscard]] Centroids centroids_of(const Sketch& sketch);
// Valid until the sketch changes.
[[nodiscard]] const Distribution& distribution_of(const Sketch& sketch);
// REQUIRES: extent_of() allows their compression.
[[nodiscard]] std::unique_ptr<Sketch> sketch_of(const Centroids& centroids);

// False, with no change, if the weight would exceed kWeightMax. REQUIRES: finite values.
[[nodiscard]] bool add_values(Editor& editor, std::span<const double> values);

// See sketches::Kind.
[[nodiscard]] std::optional<sketches::Extent> extent_of(const sketches::Shape& shape);
uint16_t save(const Sketch& sketch, std::string* out);
[[nodiscard]] std::unique_ptr<Sketch> load(ModuleReader& reader);

}  // namespace dyno::t_digest
