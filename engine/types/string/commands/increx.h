// SPDX-License-Identifier: Apache-2.0
//
// INCREX: an increment within bounds, with a change of the deadline. Its row is with the strings'.
#pragma once

#include "engine/execution/context.h"

namespace dyno {

void increx(Context& context);

}  // namespace dyno
