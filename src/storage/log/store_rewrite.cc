// SPDX-License-Identifier: Apache-2.0
#include "src/storage/log/store_rewrite.h"

#include <utility>

#include "src/storage/log/slot_records.h"

namespace dyno {

void StoreRewrite::run(uint64_t position, const Look& look) {
  failure_ = store_.rewrite([&](RocksStore& successor) { return fill(successor, position, look); });
  if (failure_.empty()) writer_.note_synced();
}

std::string StoreRewrite::fill(RocksStore& successor, uint64_t position, const Look& look) {
  // No new command writes meanwhile, so the first one is the last as a rule.
  constexpr int kCatchUpsMax = 3;
  RocksStore::Batch batch;
  // This comes first as well, so that an unfinished copy shows nothing that was flushed.
  writer_.add_node_state(&batch);
  if (std::string why = copy_slots(successor, &batch); !why.empty()) return why;
  const Stamp horizon = look().horizon;
  writer_.add_horizon(horizon, &batch);
  writer_.add_node_state(&batch);
  std::string why = successor.write(batch, false);
  // A command that was running may have changed one slot after it was copied, and another before.
  // The recovery that follows mends that, too, but only after the old store has gone.
  for (int i = 0; i < kCatchUpsMax && why.empty() && order_.is_only_copy; ++i) {
    const Missed missed = look();
    if (std::exchange(position, missed.position) == missed.position) break;
    why = writer_.write_slots(successor, missed.slots, horizon);
  }
  return why;
}

std::string StoreRewrite::copy_slots(RocksStore& successor, RocksStore::Batch* batch) {
  std::string unread;
  const auto note_unreadable = [&](const RecordKey& key, const std::string& why) {
    if (unread.empty()) unread = order_.give_up(key, why);
  };
  for (SlotIndex slot = 0; slot < kSlotCount && unread.empty(); ++slot) {
    std::string why = SlotRecords(replica_, slot).copy(store_, successor, batch, note_unreadable);
    if (!why.empty()) return why;
  }
  return unread;
}

}  // namespace dyno
