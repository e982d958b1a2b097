// SPDX-License-Identifier: Apache-2.0
//
// A series as the module value TSDB-TYPE. Versions 2 to 9 are read, and 8 is written.
//
//   series := key retention chunk_size options last_time last_value count policy(3) has_source
//             source? ignore_time(8) ignore_value(8) n label{n} n rule{n} n chunk{n}
//   rule   := destination duration alignment(6) aggregator open_bucket context
//   chunk  := size count bits first_value first_time last_time step last_value leading trailing
//             bytes                                 compressed: gorilla.h
//           | first_time count size bytes           pairs of u64 and f64
//
// A number in brackets is the version that has brought an item. A context is what an aggregator has
// made of the open bucket so far. It is not read, since that follows from the samples.
//
// Unlike Redis, DUMP keeps the links too: imports, exports and backups are made of its payloads.
#pragma once

#include "engine/types/rdb_ops.h"

namespace dyno::timeseries {

extern const RdbOps kRdbOps;

}  // namespace dyno::timeseries
