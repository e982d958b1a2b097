// SPDX-License-Identifier: Apache-2.0
//
// The replica's unreadable and lost keys, for the ring to restore. Without a disk there are none.
#pragma once

#include <cstddef>
#include <cstdint>

#include "ring/core/loss_store.h"
#include "src/peers/store/store_context.h"
#include "src/peers/store/taken_slots.h"

namespace dyno {

class KeyLosses : public LossStore {
 public:
  KeyLosses(const StoreContext& context, TakenSlots& taken)
      : replica_(context.replica()), context_(context), taken_(taken) {}

  [[nodiscard]] SlotSet begin_replacing() override;
  void end_replacing() override;
  [[nodiscard]] Lost lost() override;
  [[nodiscard]] bool end_losses(SlotIndex slot, uint64_t number, bool are_whole,
                                size_t* keys_left) override;

 private:
  Replica& replica_;
  const StoreContext& context_;
  TakenSlots& taken_;
};

}  // namespace dyno
