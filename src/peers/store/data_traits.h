// SPDX-License-Identifier: Apache-2.0
//
// Tells the ring when the replica's tombstones crowd its memory.
#pragma once

#include <cstdint>

#include "ring/core/store_traits.h"
#include "src/peers/store/store_context.h"

namespace dyno {

class DataTraits : public StoreTraits {
 public:
  explicit DataTraits(const StoreContext& context) : replica_(context.replica()) {}

  // Early enough that no tombstone has to go too soon: see Replica::collect().
  [[nodiscard]] bool is_crowded() const override {
    const int64_t limit = replica_.executor().limits().memory_bytes();
    return limit != 0 && replica_.counts().tombstone_bytes.load() > limit / 8;
  }

 private:
  Replica& replica_;
};

}  // namespace dyno
