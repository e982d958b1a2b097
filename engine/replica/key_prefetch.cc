// SPDX-License-Identifier: Apache-2.0
#include "engine/replica/key_prefetch.h"

#include <algorithm>
#include <utility>

#include "engine/replica/delta.h"

namespace dyno {
namespace {

// Takes a varint off the front; 0 if there is none.
uint64_t take_varint(std::string_view* bytes) {
  constexpr unsigned kBits = 7;
  uint64_t value = 0;
  for (unsigned shift = 0; !bytes->empty() && shift < 64; shift += kBits) {
    auto byte = static_cast<uint8_t>(bytes->front());
    bytes->remove_prefix(1);
    value |= uint64_t{byte & 0x7fU} << shift;
    if (byte < 0x80) return value;
  }
  return 0;
}

// Takes a frame off the front, and adds its first key. Follows the grammar of delta.h without
// validating the frame, which merge() does.
void take_frame(std::string_view* frames, KeyPrefetch& prefetch) {
  constexpr size_t kBeforeSize = 7;
  constexpr size_t kBeforeKey = 9;
  frames->remove_prefix(std::min(kBeforeSize, frames->size()));
  const size_t body_bytes = take_varint(frames);
  std::string_view body = frames->substr(0, body_bytes);
  frames->remove_prefix(body.size());
  if (body.size() < kBeforeKey) return;
  const auto db = static_cast<uint8_t>(body.front());
  body.remove_prefix(kBeforeKey);
  const size_t key_bytes = take_varint(&body);
  prefetch.add(db, body.substr(0, key_bytes));
}

}  // namespace

size_t prefetch_merges(Replica& replica, std::span<const std::string_view> texts) {
  KeyPrefetch prefetch(replica);
  size_t taken = 0;
  // Ends with a text, and adds the next one only while there are few keys.
  for (bool has_few = true; has_few && taken < texts.size(); ++taken) {
    std::string_view rest = texts[taken];
    for (size_t i = 0; i < KeyPrefetch::kKeysMax && !rest.empty(); ++i) {
      if (prefetch.room() == 0) prefetch.finish();
      take_frame(&rest, prefetch);
      has_few &= prefetch.room() > KeyPrefetch::kKeysMax / 2;
    }
  }
  prefetch.finish();
  return taken;
}

void KeyPrefetch::add(int db, std::string_view name, KeyHash hash) {
  if (room() == 0 || db >= kDatabaseCount) return;
  Keyspace& keyspace = replica_.keyspace();
  db = keyspace.physical_db(db);
  const Look& look =
      looks_[count_++] = {&keyspace.slot(hash.slot()), &replica_.slot(hash.slot()),
                          position_in_slot(hash.inner, db), db, replica_.hash().key(db, name)};
  __builtin_prefetch(look.slot);
  look.replica_slot->prefetch();
}

void KeyPrefetch::finish() {
  const std::span<const Look> looks(looks_.data(), std::exchange(count_, 0));
  if (looks.size() < 2) return;
  // Each step follows the pointers that the one before has fetched. Always inlined: see table.h.
  auto step = [&](auto prefetch) {
    for (const Look& look : looks) {
      if (!look.slot->lock.try_lock()) continue;
      prefetch(look);
      look.slot->lock.unlock();
    }
  };
  step([](const Look& look) __attribute__((always_inline)) {
    look.slot->table.prefetch_group(look.position);
    look.replica_slot->prefetch(look.db, look.key_hash);
  });
  step([](const Look& look) __attribute__((always_inline)) {
    look.slot->table.prefetch_node(look.position);
    look.replica_slot->keys().prefetch_block(look.key_hash);
  });
  // A few records are in the cache anyway.
  if (replica_.counts().records.load(std::memory_order_relaxed) < kSlotCount) return;
  step([](const Look& look) __attribute__((always_inline)) {
    const uint64_t word = look.replica_slot->find(look.key_hash);
    if (word == 0 || ReplicaSlot::is_stamp(word)) return;
    const auto* record = reinterpret_cast<const char*>(ReplicaSlot::record(word));
    __builtin_prefetch(record);
    __builtin_prefetch(record + 64);
  });
}

}  // namespace dyno
