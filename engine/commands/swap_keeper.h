// SPDX-License-Identifier: Apache-2.0
//
// SWAPDB records no effects: it changes only which physical database a client's number leads to. A
// node whose writes are recorded can allow it if it has no replicas, and stores that mapping.
#pragma once

#include <functional>
#include <string>

namespace dyno {

// Called under all locks, before the two databases are swapped. Returns the error for the client.
using SwapKeeper = std::function<std::string(int a, int b)>;

// Empty: there is none. Changed only while no command runs.
[[nodiscard]] inline SwapKeeper& swap_keeper() {
  static SwapKeeper keeper;
  return keeper;
}

}  // namespace dyno
