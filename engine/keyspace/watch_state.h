// SPDX-License-Identifier: Apache-2.0
//
// What a session that uses WATCH shares with the slots of its keys (slot_side.h).
#pragma once

#include <atomic>

namespace dyno {

// A key under WATCH. Writers of the key set `touched` under the slot's lock; the session reads it
// under the same lock when it executes.
struct WatchState {
  std::atomic<bool> touched{false};
};

}  // namespace dyno
