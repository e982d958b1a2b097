// SPDX-License-Identifier: Apache-2.0
//
// Compiled once for the files of the server: see standard.h.

#include "scripts/precompiled/standard.h"
#include "src/acl/acl.h"
#include "src/clients/tracking.h"
#include "src/peers/ring_node.h"
#include "src/storage/disk_tier.h"
