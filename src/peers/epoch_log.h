// SPDX-License-Identifier: Apache-2.0
//
// Tells the log what an epoch has changed.
#pragma once

#include "ring/core/topology.h"
#include "src/stats/log.h"

namespace dyno {

// `before` need not be the previous epoch: a node that was away skips some.
void log_epoch(const Log& log, const Topology& before, const Topology& now, NodeIndex self);

}  // namespace dyno
