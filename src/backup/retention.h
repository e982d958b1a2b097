// SPDX-License-Identifier: Apache-2.0
//
// Removes old chains. A chain goes when a later, verified RDB file is older than backup.keep, and
// no chain that stays builds on it. What has no index goes after two days.
#pragma once

#include <cstdint>
#include <filesystem>
#include <set>

#include "src/backup/bucket_chains.h"
#include "src/stats/log.h"

namespace dyno {

struct Retention {
  // Both log what they remove, and any failure.
  void apply(const std::filesystem::path& directory) const;
  // `scratch` is made for the outlines, and removed.
  void apply(BucketChains& chains, const std::filesystem::path& scratch) const;

  const Log& log;
  int64_t keep_s = 0;
  std::set<std::filesystem::path> in_use = {};  // The names of chains that stay in any case.
};

}  // namespace dyno
