// SPDX-License-Identifier: Apache-2.0
//
// A vector set as Redis' module saves it (rdb_module.h). Items are unsigned numbers or strings.
//
//   set     := dimensions count (M:16 quantization:8) flags [input_dimensions matrix] element*
//   flags   := has_attributes:1 has_projection:1
//   element := name [attributes] vector numbers_that_follow id (version:8 0:16 top_level:8) level*
//              (range:f32 norm:f32)
//   level   := count capacity id{count} [farthest_link]         the last from version 1 on
//
// Redis does not build a graph when it loads a set, so the links are part of the form.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "engine/types/vector_set/vector_set.h"

namespace dyno::vector_set {

inline constexpr std::string_view kModuleName = "vectorset";

// For Redis. It first links the elements that wait. Equal small sets give equal bytes.
uint16_t save_set(VectorSet& set, std::string* out);
// Only for load_set(): without the matrix, and with the links that there are.
void save_set_briefly(const VectorSet& set, std::string* out);
// As RdbOps::load(). Also null for a projection by another matrix than projection_matrix().
[[nodiscard]] std::unique_ptr<VectorSet> load_set(std::string_view* bytes,
                                                  uint64_t string_bytes_max);

}  // namespace dyno::vector_set
