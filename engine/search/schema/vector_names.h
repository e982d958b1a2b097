// SPDX-License-Identifier: Apache-2.0
//
// The names of engine/vectors/ that search uses throughout.
#pragma once

#include "engine/vectors/space.h"
#include "engine/vectors/vector_math.h"

namespace dyno::search {

// NOLINTBEGIN(misc-unused-using-decls): not each file uses all.
using vectors::Component;
using vectors::DocId;
using vectors::kComponentNames;
using vectors::kMetricNames;
using vectors::Metric;
using vectors::Neighbour;
using vectors::VectorBytes;
using vectors::VectorShape;
// NOLINTEND(misc-unused-using-decls)

}  // namespace dyno::search
