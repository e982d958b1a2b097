// SPDX-License-Identifier: Apache-2.0
//
// How much of the ring's data a peer has to give, by its own account. A pull brings the least that
// the peer had from its beginning to its end.
#pragma once

#include <cstdint>

namespace dyno {

enum class Supply : uint8_t {
  kNone,      // It is kLoading.
  kPartial,   // It serves, but may have only what it has written itself.
  kComplete,  // It serves, and is complete up to some stamp (completeness.h).
};

[[nodiscard]] constexpr Supply supply_of(bool serves, bool is_complete) {
  return !serves ? Supply::kNone : is_complete ? Supply::kComplete : Supply::kPartial;
}

}  // namespace dyno
