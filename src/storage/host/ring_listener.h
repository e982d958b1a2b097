// SPDX-License-Identifier: Apache-2.0
//
// What storage knows of the node's ring, and tells it. RingNode implements it. Thread-safe.
#pragma once

#include <cstdint>

#include "ring/core/topology.h"
#include "ring/core/view.h"

namespace dyno {

class Replica;

class RingListener {
 public:
  [[nodiscard]] virtual SharedTopology topology() const = 0;
  [[nodiscard]] virtual NodeIndex self() const = 0;
  [[nodiscard]] virtual uint32_t incarnation() const = 0;
  [[nodiscard]] virtual SharedView view() const = 0;
  [[nodiscard]] virtual Replica& replica() = 0;
  // Whether this node originates writes, or did so a moment ago.
  [[nodiscard]] virtual bool may_write() const = 0;
  // See Steward::refuse_writes(). Writes are refused while any reason holds.
  enum class Refusal : uint8_t { kDisk, kMemory, kStall };
  virtual void refuse_writes(Refusal reason, bool refuses) = 0;

 protected:
  ~RingListener() = default;
};

}  // namespace dyno
