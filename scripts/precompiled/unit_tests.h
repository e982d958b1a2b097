// SPDX-License-Identifier: Apache-2.0
//
// Compiled once for the files of the unit tests: see standard.h.

#include <doctest/doctest.h>

#include <random>
#include <thread>

#include "engine/command.h"
#include "engine/context.h"
#include "engine/executor.h"
#include "engine/replica/replica.h"
#include "scripts/precompiled/standard.h"
