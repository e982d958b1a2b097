// SPDX-License-Identifier: Apache-2.0
//
// The replica as anti-entropy reads it: digests of slots, their keys in pages, and states.
//
// A slot may have millions of keys, all with one hash tag, and a key millions of tombstones. An
// answer that takes seconds would stop the node, and be discarded as late. So what has too much to
// visit is said to differ, and is then listed or pulled in parts.
//
// Keys are listed and pulled by a hash that clients can make collide (slot_digest.h). All keys with
// one hash count as one.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/replica/key_export.h"
#include "ring/core/slot_store.h"
#include "src/peers/store/key_indexes.h"
#include "src/peers/store/store_context.h"
#include "src/peers/store/taken_slots.h"

namespace dyno {

class SlotStates : public SlotStore {
 public:
  SlotStates(const StoreContext& context, TakenSlots& taken)
      : replica_(context.replica()), context_(context), taken_(taken) {}

  [[nodiscard]] SlotDigest digest(SlotIndex slot, TokenRange range, bool live_only) override;
  [[nodiscard]] size_t tombstone_keys(SlotIndex slot) override;
  uint64_t list(SlotIndex slot, TokenRange range, ListPage page,
                std::vector<KeyDigest>* keys) override;
  [[nodiscard]] bool must_await(SlotIndex slot) override { return taken_.awaits(slot); }
  bool prepare_list(SlotIndex slot, bool begins) override;
  void list_same(SlotIndex slot, TokenRange range, bool is_first_page,
                 std::span<const ListedKey> others, std::vector<KeyDigest>* keys) override;
  [[nodiscard]] size_t export_hashes(SlotIndex slot, TokenRange range,
                                     std::span<const uint64_t> hashes, size_t bytes_max,
                                     std::string* part, std::string* frames) override;
  void ask_ahead_for_export(SlotIndex slot, TokenRange range,
                            std::span<const uint64_t> hashes) override;
  [[nodiscard]] bool is_damaged(SlotIndex slot) override;
  [[nodiscard]] uint64_t omissions() const override { return omissions_; }

 private:
  [[nodiscard]] Version unique_version();
  // These three require that the slot is locked.
  [[nodiscard]] Version dead_version(SlotIndex slot, int db, std::string_view name);
  [[nodiscard]] Version listed_version(SlotIndex slot, std::span<const NamedKey> keys);
  [[nodiscard]] std::vector<KeyDigest> flushes_of(TokenRange range) const;

  Replica& replica_;
  const StoreContext& context_;
  TakenSlots& taken_;
  KeyIndexes indexes_{replica_};
  uint64_t omissions_ = 0;
  int64_t unique_versions_ = 0;
};

}  // namespace dyno
