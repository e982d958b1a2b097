// SPDX-License-Identifier: Apache-2.0
//
// How a node tells the client's node which compactions a request has left undone
// (engine/types/timeseries/series_writer.h): at the end of its answer. No other answer ends so,
// since replies end with a line.
//
//   answer := reply count:u32 (database key)* size:u32 mark:8       size: from count on
#pragma once

#include <string>
#include <vector>

#include "engine/execution/session.h"

namespace dyno {

// Appends nothing if there are none.
void append_due_compactions(const std::vector<DueCompaction>& due, std::string* answer);
// Leaves the reply.
[[nodiscard]] std::vector<DueCompaction> take_due_compactions(std::string* answer);

}  // namespace dyno
