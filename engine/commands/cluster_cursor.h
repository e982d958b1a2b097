// SPDX-License-Identifier: Apache-2.0
//
// The cursor of Valkey's CLUSTERSCAN. Its hash tag names a slot, so a client of Redis Cluster can
// send it where it sends a key of that name.
//
//   cursor := "0" | fingerprint "-{" tag "}-" position
//
// A position in a slot's table means something only to processes that have that fingerprint.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/keyspace/keyspace.h"

namespace dyno {

// All functions REQUIRE: keyspace.is_redis_cluster().
struct ClusterCursor {
  // Nothing if it is malformed, or "0". That of another process begins its slot anew.
  [[nodiscard]] static std::optional<ClusterCursor> read(std::string_view text,
                                                         const Keyspace& keyspace);
  [[nodiscard]] std::string text(const Keyspace& keyspace) const;

  SlotIndex slot = 0;
  uint32_t position = 0;
};

}  // namespace dyno
