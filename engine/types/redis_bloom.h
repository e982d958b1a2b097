// SPDX-License-Identifier: Apache-2.0
//
// The module of Redis that has Bloom filters, cuckoo filters and the sketches.
#pragma once

#include "engine/types/data_type.h"

namespace dyno {

inline constexpr Module kRedisBloom{"bf", 20816, "redisbloom.so"};

[[nodiscard]] inline bool is_of_redis_bloom(Type type) {
  const DataType* found = find_type(type);
  return found != nullptr && found->module.name == kRedisBloom.name;
}

}  // namespace dyno
