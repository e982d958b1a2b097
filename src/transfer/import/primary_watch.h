// SPDX-License-Identifier: Apache-2.0
//
// Notices when a primary of this node's datacenter fails, whose last acknowledged writes may be
// lost with it. Used by one thread.
#pragma once

#include <string>

#include "ring/core/view.h"

namespace dyno {

class RingNode;

class PrimaryWatch {
 public:
  // `ring` is null on a single node.
  explicit PrimaryWatch(const RingNode* ring) : ring_(ring) {}

  // Names a primary that has failed since the last call; empty if none has.
  [[nodiscard]] std::string look();

 private:
  const RingNode* const ring_;
  SharedView before_;
};

}  // namespace dyno
