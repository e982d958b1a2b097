// SPDX-License-Identifier: Apache-2.0
#include "src/storage/writing/record_writer.h"

#include <algorithm>
#include <mutex>
#include <utility>

#include "src/storage/writing/foreign_flushes.h"
#include "src/storage/writing/record_names.h"
#include "src/storage/writing/slot_records.h"

namespace dyno {
namespace {

void add_records(const SharedRecords& records, RocksStore::Batch* batch) {
  for (const auto& [name, bytes] : records)
    batch->share(RecordKey::other(name), bytes, /*replaces=*/true);
}

}  // namespace

RecordWriter::Failure RecordWriter::write(const FrameQueue& queue, const KnownData& known,
                                          bool sync) {
  RocksStore::Batch batch;
  add_horizon(known.horizon, &batch);
  if (SharedLogs* logs = ahead_.load()) add_records(logs->take_records(), &batch);
  // Or else the frames of a large collection would be folded now, and not in the background.
  if (batch.has_shared()) {
    if (std::string why = store_.write(batch, false); !why.empty()) return {std::move(why), 0};
  }
  const size_t count = std::max<size_t>(queue.batch_count(), 1);
  for (size_t i = 0; i < count; ++i) {
    const bool is_last = i + 1 == count;
    const DirtySlots before = unsynced_;
    std::string why = queue.empty() ? std::string() : add(queue.batch(i), &batch);
    add_clock(&batch);
    identity_.add_once_to(&batch);
    if (is_last) known_.add_known(known, &batch);
    if (why.empty()) why = store_.write(batch, sync && is_last);
    if (why.empty()) continue;
    // This batch will be repeated, which costs less than writing its slots from memory.
    unsynced_ = before;
    return {std::move(why), i};
  }
  if (sync) note_synced();
  return {};
}

std::string RecordWriter::add(FrameQueue::Batch queued, RocksStore::Batch* batch) {
  std::string why;
  if (queued.replaced == FrameQueue::kForeignSlots) {
    const auto [held, db] = take_held_ranges(&queued.frames);
    why = erase_foreign_flushes(store_, replica_.keyspace().hash_rule(), held, db);
  } else if (queued.replaced) {
    unsynced_.add(*queued.replaced, true);
    why = store_.read_slot(*queued.replaced, [&](int db, std::string_view name, std::string_view) {
      batch->erase({*queued.replaced, db, name});
    });
  }
  if (queued.large) add_records(queued.large->records, batch);
  add_frames(queued, batch);
  return why;
}

void RecordWriter::add_frames(const FrameQueue::Batch& queued, RocksStore::Batch* batch) {
  constexpr size_t kShared = SharedBytes::kWorthBytes;
  // Each frame comes with its key once more.
  if (!queued.large)
    batch->reserve(queued.frames.size() + std::min(queued.frames.size(), FrameQueue::kBatchBytes));
  const auto add_change = [&](const RecordKey& key, std::string_view bytes, bool replaces) {
    if (bytes.size() >= kShared && queued.large)
      return batch->share(key, {queued.large, bytes}, replaces);
    replaces ? batch->put(key, bytes) : batch->merge(key, bytes);
  };
  FrameWriter alone;
  const auto add_delta = [&](const Delta& delta, std::string_view frame, bool is_only) {
    if (is_flush(delta)) {
      FlushMap one;
      one.raise(flush_of(delta));
      return add_flushes(one, batch);
    }
    replica_.keyspace().databases().note_use(delta.db);  // It may have only tombstones.
    const RecordKey key{replica_.keyspace().hash(delta.key).slot(), delta.db, delta.key};
    unsynced_.add(key.slot, false);
    if (is_only) return add_change(key, frame, /*replaces=*/false);
    alone.clear();
    for (const Fact& fact : delta.facts) alone.add(delta.db, delta.key, fact);
    if (alone.byte_count() < kShared) return batch->merge(key, alone.finish());
    const auto owner = std::make_shared<FrameWriter>(std::exchange(alone, {}));
    batch->share(key, {owner, owner->finish()}, /*replaces=*/false);
  };
  for_each_queued(queued.frames, add_delta, [&](const RecordKey& key, const Change& change) {
    if (key.slot == RecordKey::kOther) return batch->put(key.name, change.bytes);
    unsynced_.add(key.slot, true);
    add_change(key, change.bytes, change.replaces);
  });
}

std::string RecordWriter::write_slots(RocksStore& to, const DirtySlots& slots, Stamp horizon) {
  RocksStore::Batch batch;
  known_.add_horizon(horizon, &batch);
  for (SlotIndex slot = 0; slot < kSlotCount; ++slot) {
    if (!slots.changed[slot]) continue;
    std::string why = SlotRecords(replica_, slot).add_from_memory(to, slots.erased[slot], &batch);
    // A drop may begin at any time.
    known_.add_dropped(&batch);
    identity_.add_to(&batch);
    if (why.empty() && batch.is_large()) why = to.write(batch, false);
    if (!why.empty()) return why;
  }
  add_node_state(&batch);
  return to.write(batch, true);
}

void RecordWriter::add_node_state(RocksStore::Batch* batch) {
  const std::lock_guard lock(replica_.keyspace().slot(0).lock);
  add_flushes(replica_.flushes(), batch);
  add_clock(batch);
  identity_.add_to(batch);
}

void RecordWriter::add_horizon(Stamp horizon, RocksStore::Batch* batch) const {
  known_.add_horizon(horizon, batch);
  known_.add_dropped(batch);
}

void RecordWriter::add_flushes(const FlushMap& more, RocksStore::Batch* batch) {
  const FlushMap all = store_.raise_flushes(more);
  for (const int group : kFlushGroups) {
    if (!more.was_flushed(group)) continue;
    batch->put(record_names::flushes_of(group), all.bytes(group));
    has_flushed_.store(true);
  }
}

void RecordWriter::add_clock(RocksStore::Batch* batch) {
  batch->put(record_names::kClock, bytes_of_stamp(replica_.clock().last()));
}

}  // namespace dyno
