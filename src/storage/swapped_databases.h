// SPDX-License-Identifier: Apache-2.0
//
// Keeps what SWAPDB has done over a restart. Records of keys name physical databases, and one more
// record has the numbers by which clients know them, where those differ: "client physical ...".
#pragma once

#include <string>

#include "engine/keyspace/keyspace.h"

namespace dyno {

class Storage;

// Swaps the databases as they were, and stores every later swap. A node of a ring has none. Returns
// why the directory cannot be used. REQUIRES: no command runs yet.
[[nodiscard]] std::string keep_swaps(Storage& storage, Keyspace& keyspace, bool is_of_ring);

}  // namespace dyno
