// SPDX-License-Identifier: Apache-2.0
#include "src/storage/log/slot_records.h"

#include <mutex>
#include <vector>

#include "engine/base/system_clock.h"
#include "engine/keyspace/cold_keys.h"
#include "engine/paging/pager.h"
#include "engine/replica/delta/delta.h"
#include "engine/replica/key_export.h"

namespace dyno {

void SlotRecords::note_lost() {
  ColdKeys* cold = replica_.keyspace().cold_keys();
  has_lost_ |= cold != nullptr && cold->lost().has_any(slot_);
}

// The slot is locked for one part at a time. Writes in between reach the disk later.
std::string SlotRecords::add_paged(int db, const std::string& name, RocksStore::Batch* batch) {
  constexpr size_t kPartBytes = size_t{256} << 10;
  Keyspace& keyspace = replica_.keyspace();
  const KeyHash hash = keyspace.hash(name);
  std::string place;
  do {
    const std::lock_guard lock(keyspace.slot(slot_).lock);
    if (keyspace.is_all_cold(hash, db, name)) return "a value has left memory meanwhile";
    note_lost();
    if (Entry* paged = keyspace.find_paged(hash, db, name)) {
      Reach reach(paged);
      add_part(replica_, place, &reach);
      if (std::string why = keyspace.pager()->read_now(reach); !why.empty()) return why;
    }
    replica_.undo_logs().give_up(replica_.key_hash(db, name));
    FrameWriter part;
    export_part(replica_, db, name, unix_time_ms(), kPartBytes, &place, &part);
    if (!part.empty()) batch->merge({slot_, db, name}, part.finish());
  } while (!place.empty());
  return {};
}

std::string SlotRecords::add_from_memory(RocksStore& store, bool erases, RocksStore::Batch* batch) {
  std::vector<NamedKey> stored;
  if (erases) {
    std::string why = store.read_slot(slot_, [&](int db, std::string_view name, std::string_view) {
      stored.push_back({db, std::string(name)});
    });
    if (!why.empty()) return why;
  }
  Keyspace& keyspace = replica_.keyspace();
  std::unique_lock lock(keyspace.slot(slot_).lock);
  note_lost();
  // The disk is about to get what open transactions have written.
  for (const auto& [db, name] : stored) {
    replica_.undo_logs().give_up(replica_.key_hash(db, name));
    if (!keyspace.is_cold(keyspace.hash(name), db, name)) batch->erase({slot_, db, name});
  }
  std::vector<NamedKey> paged;
  for (auto& [db, name] : replicated_keys(replica_, slot_, -1)) {
    // One hash tag may have all data.
    if (is_copy_ && batch->is_large()) {
      lock.unlock();
      if (std::string why = store.write(*batch, false); !why.empty()) return why;
      lock.lock();
      note_lost();
    }
    const KeyHash hash = keyspace.hash(name);
    if (!keyspace.is_cold(hash, db, name)) {
      replica_.undo_logs().give_up(replica_.key_hash(db, name));
      FrameWriter state;
      export_key(replica_, db, name, unix_time_ms(), &state);
      if (!state.empty()) batch->merge({slot_, db, name}, state.finish());
    } else if (keyspace.find_paged(hash, db, name) != nullptr) {
      paged.push_back({db, std::move(name)});
    } else if (is_copy_) {
      cold_.emplace(db, std::move(name));
    }
  }
  lock.unlock();
  for (const auto& [db, name] : paged) {
    // One at a time, since each may be as large as memory.
    std::string why = store.write(*batch, false);
    if (erases) batch->erase({slot_, db, name});
    if (why.empty()) why = add_paged(db, name, batch);
    if (!why.empty()) return why;
  }
  return {};
}

std::string SlotRecords::copy(RocksStore& from, RocksStore& to, RocksStore::Batch* batch,
                              const Unreadable& unreadable) {
  is_copy_ = true;
  std::string why = add_from_memory(to, /*erases=*/false, batch);
  if (has_lost_) return "a key is being restored";
  const auto add = [&](int db, std::string_view name, std::string_view frame) {
    if (why.empty() && batch->is_large()) why = to.write(*batch, false);
    if (why.empty()) batch->put({slot_, db, name}, frame);
  };
  if (why.empty()) read_cold(from, add, unreadable);
  return why.empty() && batch->is_large() ? to.write(*batch, false) : why;
}

void SlotRecords::try_cold(RocksStore& store, const Unreadable& unreadable) {
  Keyspace& keyspace = replica_.keyspace();
  std::unique_lock lock(keyspace.slot(slot_).lock);
  for_each_replicated_key(replica_, slot_, [&](int db, std::string_view name) {
    if (keyspace.is_all_cold(keyspace.hash(name), db, name)) cold_.emplace(db, name);
  });
  lock.unlock();
  read_cold(
      store, [](int, std::string_view, std::string_view) {}, unreadable);
}

// Reading the whole slot is faster, but ends at the first damage, even of obsolete records.
void SlotRecords::read_cold(RocksStore& store, const RocksStore::Visit& visit,
                            const Unreadable& unreadable) {
  if (cold_.empty()) return;
  (void)store.read_slot(slot_, [&](int db, std::string_view name, std::string_view frame) {
    if (cold_.erase({db, std::string(name)}) != 0) visit(db, name, frame);
  });
  for (const auto& [db, name] : std::exchange(cold_, {})) {
    const RocksStore::KeyRead read = store.read_key({slot_, db, name});
    read.failure.empty() ? visit(db, name, read.bytes)
                         : unreadable({slot_, db, name}, read.failure);
  }
}

}  // namespace dyno
