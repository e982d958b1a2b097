// SPDX-License-Identifier: Apache-2.0
//
// Keeps the replica to the tokens that this node holds in the installed epoch.
#pragma once

#include "ring/core/epoch_store.h"
#include "src/peers/store/foreign_keys.h"
#include "src/peers/store/store_context.h"

namespace dyno {

class HeldRanges : public EpochStore {
 public:
  explicit HeldRanges(StoreContext& context) : replica_(context.replica()), context_(context) {}

  void follow(const SharedTopology& topology) override { context_.follow(topology); }
  void adapt(bool gains) override;
  [[nodiscard]] bool drop_foreign() override {
    return foreign_.erase_some(context_.unix_ms(), replica_.ranges());
  }

 private:
  Replica& replica_;
  StoreContext& context_;
  ForeignKeys foreign_{replica_};
};

}  // namespace dyno
