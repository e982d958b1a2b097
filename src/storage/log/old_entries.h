// SPDX-License-Identifier: Apache-2.0
//
// Up to disk format 5, the entries of the groups' logs were records beside those of the keys:
//
//   "log:" group:u64 term:u64 index:u64   stamp:u64 seal:u32 is_own:bool frames replies records
//   the same, is_records:bool number:u32  a piece of a large entry's frames or records
#pragma once

#include <string>

#include "engine/disk/store/rocks_store.h"
#include "ring/consensus/raft/log_records.h"

namespace dyno {

// Moves those among `records` into the store's log, in one write. Returns why that has failed.
[[nodiscard]] std::string move_old_entries(Records* records, RocksStore& store);

}  // namespace dyno
