// SPDX-License-Identifier: Apache-2.0
//
// How old samples leave memory. A page is some neighbouring chunks, and its record their bytes,
// each after its size. The sections and the last chunk always stay, so adding a sample at the end,
// TS.GET and matching labels need no disk.
#pragma once

#include "engine/types/paging_ops.h"

namespace dyno::timeseries {

extern const PagingOps kPagingOps;

}  // namespace dyno::timeseries
