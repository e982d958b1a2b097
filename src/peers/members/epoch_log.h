// SPDX-License-Identifier: Apache-2.0
//
// Tells the log what an epoch has changed.
#pragma once

#include "ring/core/view.h"
#include "src/stats/log.h"

namespace dyno {

// `before` need not be the previous epoch: a node that was away skips some.
void log_epoch(const Log& log, const Topology& before, const Topology& now, NodeIndex self);

// Tells of the groups of this node that have another leader, or none. Returns whether any group
// has.
bool log_leaders(const Log& log, const View& before, const View& now, NodeIndex self);

}  // namespace dyno
