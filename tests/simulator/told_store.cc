// SPDX-License-Identifier: Apache-2.0
#include "tests/simulator/told_store.h"

#include <utility>

#include "protocol/check.h"

namespace dyno::simulator {

struct ToldMerger final : FrameMerger {
  ToldMerger(const StoreContext& context, TakenSlots& taken, const StoreListener& told)
      : FrameMerger(context, taken), listener(told) {}

  Applied apply(std::string_view frames, RackNumber writer) override {
    if (listener.has_no_time && listener.has_no_time()) return {.refusal = Refusal::kNoTime};
    if (listener.refuses && listener.refuses(frames)) return {.refusal = Refusal::kBroken};
    if (listener.applied) listener.applied(frames, false);
    Applied applied = FrameMerger::apply(frames, writer);
    DYNO_CHECK(applied.refusal != Refusal::kBroken || listener.is_lied_to);
    return applied;
  }
  Applied apply_state(std::string_view frames) override {
    if (listener.applied) listener.applied(frames, true);
    return FrameMerger::apply_state(frames);
  }

  const StoreListener& listener;
};

struct ToldLineage final : DataLineage {
  ToldLineage(const StoreContext& context, FrameMerger& merger, const StoreListener& told)
      : DataLineage(context, merger), listener(told) {}

  bool drop_until(const DropLimits& limits, const SlotSet& spared) override {
    if (!DataLineage::drop_until(limits, spared)) return false;
    listener.dropped(limits, !spared.empty());
    return true;
  }

  const StoreListener& listener;
};

struct ToldEntries final : EntryMerger {
  ToldEntries(const StoreContext& context, TakenSlots& taken, FrameMerger& merger,
              const DataLineage& lineage, const StoreListener& told)
      : EntryMerger(context, taken, merger, lineage), listener(told) {}

  Committed apply_committed(std::string_view frames, Stamp stamp, size_t bytes_max) override {
    if (listener.has_no_time && listener.has_no_time()) return {.has_to_wait = true};
    listener.committed(frames);
    if (listener.applied) listener.applied(frames, false);
    return EntryMerger::apply_committed(frames, stamp, bytes_max);
  }

  const StoreListener& listener;
};

struct UsedSlots final : SlotStates {
  UsedSlots(const StoreContext& context, TakenSlots& taken, const SlotSet& slots)
      : SlotStates(context, taken), used(slots) {}

  SlotDigest digest(SlotIndex slot, TokenRange range, bool live_only) override {
    return used.contains(slot) ? SlotStates::digest(slot, range, live_only) : SlotDigest{};
  }
  size_t tombstone_keys(SlotIndex slot) override {
    return used.contains(slot) ? SlotStates::tombstone_keys(slot) : 0;
  }
  // Limits parts to a few bytes, so that even the simulator's small keys come in several.
  size_t export_hashes(SlotIndex slot, TokenRange range, std::span<const uint64_t> hashes,
                       size_t /*bytes_max*/, std::string* part, std::string* frames) override {
    constexpr size_t kBytesMax = 300;
    return SlotStates::export_hashes(slot, range, hashes, kBytesMax, part, frames);
  }

  const SlotSet& used;
};

struct ToldTraits final : DataTraits {
  ToldTraits(const StoreContext& context, bool crowded_always)
      : DataTraits(context), crowded(crowded_always) {}

  [[nodiscard]] bool is_crowded() const override { return crowded; }

  const bool crowded;
};

struct ToldStore::Parts {
  StoreContext context;
  const StoreListener listener;
  const SlotSet& used;
  TakenSlots taken{context.replica().keyspace()};
  LaneClock clock{context};
  ToldMerger merges{context, taken, listener};
  ToldLineage lineage{context, merges, listener};
  ToldEntries entries{context, taken, merges, lineage, listener};
  KeyStates keys{context, merges};
  UsedSlots slots{context, taken, used};
  KeyLosses losses{context, taken};
  HeldRanges epochs{context};
  ToldTraits traits{context, listener.is_crowded};
};

ToldStore::ToldStore(Replica& replica, const Topology& topology, NodeIndex self,
                     StoreContext::WallClock unix_ms, StoreListener listener, const SlotSet& used)
    : parts_(new Parts{{replica, topology, self, std::move(unix_ms)}, std::move(listener), used}) {}

ToldStore::~ToldStore() = default;

Store ToldStore::parts() {
  Parts& own = *parts_;
  return {own.clock,  own.merges,  own.entries, own.keys,  own.slots,
          own.losses, own.lineage, own.epochs,  own.traits};
}

}  // namespace dyno::simulator
