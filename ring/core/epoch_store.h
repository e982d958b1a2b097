// SPDX-License-Identifier: Apache-2.0
//
// The part of the store (store.h) that follows the changes of the ring's members.
#pragma once

#include "protocol/change_messages.h"
#include "ring/core/topology.h"

namespace dyno {

class EpochStore {
 public:
  virtual ~EpochStore() = default;

  // The thread of this store has installed another epoch.
  virtual void follow(const SharedTopology& /*topology*/) {}
  // The steward's, as are the next four. Called after follow() and before any lane knows the epoch:
  // adapts what all threads share. `gains`: this node will run commands on further tokens.
  virtual void adapt(bool /*gains*/) {}
  // Stores the document so that the next process finds it. False if that has failed.
  [[nodiscard]] virtual bool keep_document(const RingDocument& /*document*/) { return true; }
  // Erases the keys and flushes of tokens that this node does not hold, without any trace. Called
  // repeatedly until it returns true.
  [[nodiscard]] virtual bool drop_foreign() { return true; }
  // Gives stamps to data that has none, since it had no replicas. Likewise.
  [[nodiscard]] virtual bool stamp_all() { return true; }
  [[nodiscard]] virtual MemoryUse memory_use() const { return {}; }
};

}  // namespace dyno
