// SPDX-License-Identifier: Apache-2.0
//
// What this node has to do in each epoch before the ring may go on, and how far it has got. Part of
// the steward.
//
//   drained   the document is stored, and no request of an earlier epoch runs on any lane
//   ready     it has its data, with stamps, and none of ranges that it does not hold
#pragma once

#include <cstdint>
#include <vector>

#include "protocol/change_messages.h"
#include "ring/core/epoch_store.h"
#include "ring/core/store_clock.h"
#include "ring/core/store_traits.h"
#include "ring/core/topology.h"

namespace dyno {

class OwnProgress {
 public:
  OwnProgress(const Topology& topology, NodeIndex self, uint16_t lanes, EpochStore& store,
              StoreClock& clock, StoreTraits& traits);

  // Another epoch is installed; stores its document. Called before anybody learns of that.
  void follow(const Topology& before);
  void lane_drained(uint16_t lane, uint32_t epoch);

  struct Facts {
    bool has_data = false;  // It is filled, and has pulled the ranges that it gains.
    Stamp published = 0;
    CopyCounts copied;
  };
  // Called with each heartbeat: does some of the work.
  void look(const Facts& facts);

  [[nodiscard]] const Progress& report() const { return report_; }
  [[nodiscard]] Standing standing() const;
  [[nodiscard]] bool is_cleaning() const { return has_foreign_; }

 private:
  void look_at_drain();

  const Topology& topology_;
  const NodeIndex self_;
  EpochStore& store_;
  StoreClock& clock_;
  StoreTraits& traits_;
  std::vector<uint32_t> lanes_;  // The epoch that each has drained for.
  bool is_kept_ = true;
  bool has_foreign_;
  bool has_looked_ = false;
  Stamp drained_ = 0;
  MemoryUse memory_;
  Progress report_;
};

}  // namespace dyno
