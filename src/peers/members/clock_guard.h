// SPDX-License-Identifier: Apache-2.0
//
// Keeps a node of a ring from following when the machine's clock is set wrong. One stamp drawn at a
// wrong time in the future would win over all writes until then, and keys would expire at once.
//
// So the process goes on with its own time (system_clock.h). It follows small steps of the
// machine's clock, and a large one only if most other nodes that are up have that time already.
// One thread only.
#pragma once

#include <cstdint>

#include "ring/core/view.h"
#include "src/stats/log.h"

namespace dyno {

class ClockGuard {
 public:
  // Detaches this process's time from the machine's, for good.
  ClockGuard(NodeIndex self, const Log& log);

  // Called several times a second.
  void look(const View& view);

 private:
  [[nodiscard]] bool do_peers_agree(const View& view, int64_t step_ms) const;

  const NodeIndex self_;
  const Log& log_;
  bool is_apart_ = false;  // The log has said so.
};

}  // namespace dyno
