// SPDX-License-Identifier: Apache-2.0
//
// The names of the records that a durable store has besides those of keys. A missing one reads as
// empty. Each must be in all(): damage may hide a name, so a salvage cannot ask the store for them.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "engine/replica/delta/flush_map.h"

namespace dyno::record_names {

// The settings that the directory is bound to.
inline constexpr std::string_view kIdentity = "identity";
// The libraries, as FUNCTION DUMP gives them.
inline constexpr std::string_view kFunctions = "functions";
// See src/peers/members/catalog_keeper.h: the entries of scripts, and all others.
inline constexpr std::string_view kScripts = "scripts";
inline constexpr std::string_view kCatalog = "catalog";
// See src/search/index_keeper.h.
inline constexpr std::string_view kIndexes = "indexes";
// See slot_heat.h.
inline constexpr std::string_view kHeat = "heat";
// When the last snapshot was made; it may have been deleted since.
inline constexpr std::string_view kSaved = "saved";
// The largest stamp drawn.
inline constexpr std::string_view kClock = "clock";
// Not empty: HybridClock::has_strayed().
inline constexpr std::string_view kStrayed = "strayed";
// What WriteLog::keep_known() was told.
inline constexpr std::string_view kKnown = "known";
// Lineage::born, in decimal. Without it the data counts as older than any other.
inline constexpr std::string_view kBorn = "born";
// Lineage::dropped.
inline constexpr std::string_view kDropped = "dropped";
// Lineage::was_stale, if not empty.
inline constexpr std::string_view kWasStale = "was_stale";
// Lineage::gaps, as an extension of a heartbeat.
inline constexpr std::string_view kGaps = "gaps";
// The incarnation that first had the directory in a ring: see Replica::set_directory().
inline constexpr std::string_view kFounder = "founder";
// See ring/repair/completeness/former_replicas.h.
inline constexpr std::string_view kReplicas = "replicas";
// From epoch 1 on: "ring_id node epoch", and the ranges of which it has all keys then.
inline constexpr std::string_view kMember = "member";
// See ring/membership/ring_identity.h.
inline constexpr std::string_view kRing = "ring";
// Not empty: the data was a ring's, and storage.salvage has let a single node write to it.
inline constexpr std::string_view kDetached = "detached";
// See swapped_databases.h.
inline constexpr std::string_view kSwaps = "swaps";
// Not empty from a salvage of data files, or a restore that lacks ranges, until a ring has repaired
// what that has lost.
inline constexpr std::string_view kHoles = "holes";

// When the databases of one of kFlushGroups were flushed.
[[nodiscard]] inline std::string flushes_of(int group) {
  return "flush:" + std::to_string(group);
}

[[nodiscard]] inline std::vector<std::string> all() {
  const auto fixed = {kIdentity, kFunctions, kHeat, kSaved,    kClock,    kKnown,   kBorn,
                      kDropped,  kWasStale,  kGaps, kFounder,  kReplicas, kHoles,   kScripts,
                      kCatalog,  kMember,    kRing, kDetached, kSwaps,    kIndexes, kStrayed};
  std::vector<std::string> names(fixed.begin(), fixed.end());
  for (const int group : kFlushGroups) names.push_back(flushes_of(group));
  return names;
}

}  // namespace dyno::record_names
