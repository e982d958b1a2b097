// SPDX-License-Identifier: Apache-2.0
//
// The moments at which more data was gone than a quorum survives: a majority of a key's replicas in
// one data center lacked it or had been given up, and at least one had really lost it. Only such a
// loss releases the ring from its promises, and only for those keys, that data center, and the
// requests that had begun. Cuts, pauses and restarts with an intact disk never add up to one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "ring/core/range_set.h"

namespace dyno::simulator {

// A replica on which a quorum cannot count.
struct Harm {
  uint16_t dc = 0;
  size_t quorum = 0;
  RangeSet ranges;
  bool is_lost = false;  // Otherwise it has its data, but the others do not wait for it.
};

class Losses {
 public:
  struct Loss {
    int64_t at_us = 0;
    int64_t order = 0;  // See Moment.
    std::vector<Harm> harms;
  };

  // `loss` has all replicas that are harmed now. False if the ring has to survive that.
  bool add(Loss loss);
  [[nodiscard]] bool empty() const { return losses_.empty(); }
  // The first from that time on that concerns the token, or null. Without `dc`: in any.
  [[nodiscard]] const Loss* first(Token token, std::optional<uint16_t> dc, int64_t from_us) const;

 private:
  std::vector<Loss> losses_;
};

}  // namespace dyno::simulator
