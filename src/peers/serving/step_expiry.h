// SPDX-License-Identifier: Apache-2.0
//
// A script or a transaction must see nothing expire. Over several owners its steps run at different
// times, so it starts again if that happens.
#pragma once

#include <cstdint>

#include "engine/execution/executor.h"
#include "ring/consensus/proposals/participant.h"
#include "ring/core/outbox.h"

namespace dyno {

// Notes when the keys of a step that began at `began_ms` will expire, and the fields that it has
// used. Returns the soonest of the times that earlier steps have noted for these keys, or
// INT64_MAX. REQUIRES: no slot is locked.
[[nodiscard]] int64_t exchange_expiry(Executor& executor, Participant& participant,
                                      const Outbox::Run& step, int64_t began_ms);

}  // namespace dyno
