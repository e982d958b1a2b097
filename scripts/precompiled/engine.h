// SPDX-License-Identifier: Apache-2.0
//
// Compiled once for the files of the engine: see standard.h.

#include "engine/command.h"
#include "engine/context.h"
#include "engine/executor.h"
#include "scripts/precompiled/standard.h"
