// SPDX-License-Identifier: Apache-2.0
//
// How the ring's machines access their node's data: one interface for each job. A class takes the
// interfaces that it uses, and only one that builds other machines takes them all. The process and
// the simulator implement them over the engine; tests have a small implementation of their own.
//
// No call blocks. A call that needs values from disk, or memory that is not free, requests them and
// reports "not yet"; the caller repeats it when the disk has made progress. apply() also stops,
// with kNoTime, when its share of the turn is used up.
//
// The threads of all lanes call it concurrently: the implementation locks slots as commands do.
// Commands are not run through it, since they may block: the coordinator requests them through its
// outbox (outbox.h).
#pragma once

#include "ring/core/entry_store.h"
#include "ring/core/epoch_store.h"
#include "ring/core/key_store.h"
#include "ring/core/lineage_store.h"
#include "ring/core/loss_store.h"
#include "ring/core/merge_store.h"
#include "ring/core/slot_store.h"
#include "ring/core/store_clock.h"
#include "ring/core/store_traits.h"

namespace dyno {

// Passed by value. The parts must outlive the machines.
struct Store {
  StoreClock& clock;
  MergeStore& merges;
  EntryStore& entries;
  KeyStore& keys;
  SlotStore& slots;
  LossStore& losses;
  LineageStore& lineage;
  EpochStore& epochs;
  StoreTraits& traits;
};

}  // namespace dyno
