// SPDX-License-Identifier: Apache-2.0
//
// Compiled once for the files of the engine: see standard.h.

#include "engine/execution/command.h"
#include "engine/execution/context.h"
#include "engine/execution/executor.h"
#include "scripts/precompiled/standard.h"
