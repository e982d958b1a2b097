// SPDX-License-Identifier: Apache-2.0
//
// How much of the ring's data a peer has to give, by its own account. A pull brings the least that
// the peer had from its beginning to its end: slots that were pulled early lack what came later.
#pragma once

#include <algorithm>

#include "engine/replica/delta/stamp.h"

namespace dyno {

struct Supply {
  bool serves = false;  // It is not kLoading.
  Stamp complete = 0;   // See completeness.h. 0: it may have only what it has written itself.
  Stamp born = 0;       // Likewise. Earlier data may be missing.

  void lower_to(Supply other) {
    serves &= other.serves;
    complete = std::min(complete, other.complete);
    born = std::max(born, other.born);
  }
  bool operator==(const Supply&) const = default;
};

}  // namespace dyno
