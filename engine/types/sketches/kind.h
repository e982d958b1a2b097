// SPDX-License-Identifier: Apache-2.0
//
// What a type that is built on Sketch says of itself, besides its commands.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "engine/keyspace/entry.h"
#include "engine/types/rdb_module.h"
#include "engine/types/sketches/sketch.h"

namespace dyno::sketches {

// The cells that a sketch may have.
struct Extent {
  uint64_t table_bytes = 0;
  uint64_t texts = 0;
};

struct Kind {
  Type type;
  std::string_view name;  // For TYPE and RDB files.
  // Nothing if the shape is invalid, or too large.
  std::optional<Extent> (*extent)(const Shape& shape);
  // The RDB object of Redis, in which all shares are joined. As in RdbOps, but load() leaves the
  // object's end to its caller.
  uint16_t (*save)(const Sketch& sketch, std::string* out);
  std::unique_ptr<Sketch> (*load)(ModuleReader& reader);
};

}  // namespace dyno::sketches
