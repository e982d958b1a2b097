// SPDX-License-Identifier: Apache-2.0
#include "src/storage/log/record_writer.h"

#include <algorithm>
#include <mutex>
#include <utility>

#include "protocol/check.h"
#include "src/storage/log/foreign_flushes.h"
#include "src/storage/log/record_names.h"
#include "src/storage/log/slot_records.h"

namespace dyno {

RecordWriter::Failure RecordWriter::write(const FrameQueue& queue, const KnownData& known,
                                          bool sync) {
  RocksStore::Batch batch;
  add_horizon(known.horizon, &batch);
  if (SharedLogs* logs = ahead_.load()) {
    for (GroupEntry& entry : logs->take_entries()) batch.put_entry(std::move(entry));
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

DirtySlots RecordWriter::unsynced() const {
  DirtySlots slots = unsynced_;
  slots.add(syncing_);
  return slots;
}

std::string RecordWriter::add(const FrameQueue::Batch& queued, RocksStore::Batch* batch) {
  std::string why;
  std::string_view rest = queued.frames;
  if (queued.replaced == FrameQueue::kForeignSlots) {
    const auto [held, db] = take_held_ranges(&rest);
    why = erase_foreign_flushes(store_, replica_.keyspace().hash_rule(), held, db);
  } else if (queued.replaced) {
    unsynced_.add(*queued.replaced, true);
    why = store_.read_slot(*queued.replaced, [&](int db, std::string_view name, std::string_view) {
      batch->erase({*queued.replaced, db, name});
    });
  }
  for (const auto& [at, size, of_entry] : queued.notes) {
    add_items({rest.data(), queued.frames.data() + at}, queued.large, batch);
    rest = queued.frames.substr(at + size);
    if (const auto* place = std::get_if<EntryPlace>(&of_entry)) {
      add_frames({queued.frames.substr(at, size), queued.large, *place}, batch);
    } else if (const auto* entry = std::get_if<GroupEntry>(&of_entry)) {
      batch->put_entry(*entry);
    } else {
      batch->erase_entry(std::get<EntryId>(of_entry));
    }
  }
  add_items(rest, queued.large, batch);
  return why;
}

void RecordWriter::add_items(std::string_view items, const LargeFrames& owner,
                             RocksStore::Batch* batch) {
  const auto add_frame = [&](std::string_view frame) { add_frames({frame, owner}, batch); };
  for_each_queued(items, add_frame, [&](const RecordKey& key, const Change& change) {
    if (key.slot == RecordKey::kOther) return batch->put(key.name, change.bytes);
    unsynced_.add(key.slot, true);
    if (owner != nullptr) return batch->share(key, {owner, change.bytes}, change.replaces);
    change.replaces ? batch->put(key, change.bytes) : batch->merge(key, change.bytes);
  });
}

void RecordWriter::add_frames(const RocksStore::Batch::Frames& frames, RocksStore::Batch* batch) {
  const auto note = [this, batch](const Delta& delta, const RecordKey& key) {
    if (is_flush(delta)) {
      FlushMap one;
      one.raise(flush_of(delta));
      return add_flushes(one, batch);
    }
    replica_.keyspace().databases().note_use(delta.db);  // It may have only tombstones.
    unsynced_.add(key.slot, false);
  };
  const bool are_frames = batch->add_frames(frames, replica_.keyspace().hash_rule(), note);
  DYNO_CHECK(are_frames);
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
