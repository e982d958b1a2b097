// SPDX-License-Identifier: Apache-2.0
//
// Records how complete the data is in the log of writes, if there is one, and drops stale data, a
// few slots at a time.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "engine/replica/slot_drop.h"
#include "ring/core/lineage_store.h"
#include "src/peers/store/frame_merger.h"
#include "src/peers/store/store_context.h"

namespace dyno {

class DataLineage : public LineageStore {
 public:
  DataLineage(const StoreContext& context, FrameMerger& merger)
      : replica_(context.replica()), context_(context), merger_(merger) {}

  Stamp keep_known(Stamp known, Stamp horizon) override;
  void keep_lineage(const Lineage& lineage) override;
  void lease_actor(Stamp born, Stamp until) override { replica_.lease_actor(born, until); }
  bool drop_until(const DropLimits& limits, const SlotSet& spared) override;
  // The peers had all that the logs had committed up to here, when this node dropped it.
  [[nodiscard]] Stamp dropped_until() const { return dropped_until_; }

 private:
  [[nodiscard]] bool merge_later();
  void ask_for_slots(uint32_t first, Stamp limit);

  Replica& replica_;
  const StoreContext& context_;
  FrameMerger& merger_;
  std::optional<DropLimits> dropping_;
  Stamp dropped_until_ = 0;
  uint32_t next_dropped_ = 0;
  std::optional<SlotDrop> slot_drop_;  // Of that slot, while it waits for values.
  std::string later_;  // Of a dropped slot: data that stays, but is not stored again yet.
};

}  // namespace dyno
