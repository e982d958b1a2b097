// SPDX-License-Identifier: Apache-2.0
//
// The hash for standard containers whose keys clients choose. That of the library has a fixed seed:
// names that all collide in it are easy to make, and turn every insertion into a scan.
#pragma once

#include <cstddef>
#include <string_view>

#include "engine/keyspace/keyspace.h"

namespace dyno {

struct NameHash {
  using is_transparent = void;  // NOLINT: the library looks for this name.
  [[nodiscard]] size_t operator()(std::string_view name) const { return element_position(name); }
};

}  // namespace dyno
