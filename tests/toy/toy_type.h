// SPDX-License-Identifier: Apache-2.0
//
// A data type that only tests have, and the example for new ones: a board of named cells.
//
//   TOY.NEW key              makes an empty board, in place of any earlier one
//   TOY.SET key cell value   the board must exist
//   TOY.DEL key cell
//   TOY.ALL key              the cells and their values, by name
//
// Of concurrent writes to a cell the later wins. Writes to a board that is replaced or deleted
// meanwhile are lost with it.
#pragma once

#include "engine/types/data_type.h"

namespace dyno::toy {

inline constexpr Type kToy{19};

extern const DataType kToyType;

}  // namespace dyno::toy
