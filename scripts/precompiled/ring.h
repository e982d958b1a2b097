// SPDX-License-Identifier: Apache-2.0
//
// Compiled once for the files of the ring: see standard.h.

#include "protocol/peer_message.h"
#include "ring/topology.h"
#include "scripts/precompiled/standard.h"
