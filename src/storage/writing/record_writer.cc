// SPDX-License-Identifier: Apache-2.0
#include "src/storage/writing/record_writer.h"

#include <algorithm>
#include <mutex>
#include <utility>

#include "src/storage/writing/foreign_flushes.h"
#include "src/storage/writing/record_names.h"
#include "src/storage/writing/slot_records.h"

namespace dyno {

RecordWriter::Failure RecordWriter::write(const FrameQueue& queue, const KnownData& known,
                                          bool sync) {
  RocksStore::Batch batch;
  add_horizon(known.horizon, &batch);
  if (SharedLogs* logs = ahead_.load()) {
    for (const auto& [name, bytes] : logs->take_records()) batch.put(name, bytes);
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
    why = erase_foreign_flushes(store_, replica_.keyspace().hash_rule(),
                                take_held_ranges(&queued.frames));
  } else if (queued.replaced) {
    unsynced_.add(*queued.replaced, true);
    why = store_.read_slot(*queued.replaced, [&](int db, std::string_view name, std::string_view) {
      batch->erase({*queued.replaced, db, name});
    });
  }
  add_frames(queued.frames, batch);
  return why;
}

void RecordWriter::add_frames(std::string_view frames, RocksStore::Batch* batch) {
  // Each frame comes with its key once more.
  batch->reserve(frames.size() + std::min(frames.size(), FrameQueue::kBatchBytes));
  FrameWriter alone;
  auto add_delta = [&](const Delta& delta, std::string_view frame, bool is_only) {
    if (is_flush(delta)) {
      FlushMap one;
      one.raise(flush_of(delta));
      return add_flushes(one, batch);
    }
    if (!is_only) {
      alone.clear();
      for (const Fact& fact : delta.facts) alone.add(delta.db, delta.key, fact);
      frame = alone.finish();
    }
    replica_.keyspace().databases().note_use(delta.db);  // It may have only tombstones.
    const SlotIndex slot = replica_.keyspace().hash(delta.key).slot();
    unsynced_.add(slot, false);
    batch->merge({slot, delta.db, delta.key}, frame);
  };
  for_each_queued(frames, add_delta, [&](const RecordKey& key, const Change& change) {
    if (key.slot == RecordKey::kOther) return batch->put(key.name, change.bytes);
    unsynced_.add(key.slot, true);
    change.replaces ? batch->put(key, change.bytes) : batch->merge(key, change.bytes);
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
