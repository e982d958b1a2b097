// SPDX-License-Identifier: Apache-2.0
//
// What keeps a node's setup from being fit for production. --check-config and the console show it.
#pragma once

#include <span>
#include <string_view>

#include "ring/core/topology.h"
#include "src/config/config.h"

namespace dyno {

// What the settings do not tell.
struct SetupFacts {
  bool is_of_ring = false;
  const Topology* topology = nullptr;  // Null on a single node, and if the members are not known.
  bool has_password = false;
  bool has_memory_limit = false;
  int64_t backup_ms = 0;  // When the last backup was made, as far as the process knows.
};

struct SetupFinding {
  std::string_view name;  // Also that of a figure that nodes report to the console.
  std::string_view text;
  bool (*applies)(const Config&, const SetupFacts&);
};

[[nodiscard]] std::span<const SetupFinding> all_setup_findings();

// Backups are planned, or the one of that time is recent enough.
[[nodiscard]] bool has_backup(const Config& config, int64_t backup_ms);

// When a snapshot in storage.path was last made; 0 if there is none.
[[nodiscard]] int64_t last_snapshot_ms(const Config& config);

}  // namespace dyno
