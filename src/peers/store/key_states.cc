// SPDX-License-Identifier: Apache-2.0
#include "src/peers/store/key_states.h"

#include <algorithm>
#include <mutex>

#include "engine/keyspace/cold_keys.h"
#include "engine/keyspace/read_sample.h"
#include "engine/replica/delta/frame_cut.h"
#include "engine/replica/key_prefetch.h"
#include "engine/replica/missing_values.h"

namespace dyno {

void KeyStates::note_reads(std::span<const KeyRead> keys) {
  const int64_t now_ms = replica_.clock().now_ms(context_.unix_ms());
  for (const auto& [name, counter] : keys) {
    ReadSample::apply(replica_.keyspace(), replica_.executor().limits(), name.db, name.key, counter,
                      now_ms);
  }
}

void KeyStates::expect_keys(std::span<const RequestKey> keys) {
  KeyPrefetch prefetch(replica_);
  for (size_t i = 0; i < keys.size() && prefetch.room() != 0; ++i)
    prefetch.add(keys[i].db, keys[i].name);
  prefetch.finish();
}

Version KeyStates::version(const RequestKey& key, bool tombstones) {
  std::lock_guard lock(replica_.keyspace().slot(slot_of(key.token)).lock);
  return version_of(compared_version(replica_, key.db, key.name, tombstones));
}

bool KeyStates::export_key(const RequestKey& key, std::string* frames) {
  FrameWriter frame;
  std::lock_guard lock(replica_.keyspace().slot(slot_of(key.token)).lock);
  if (lacks_value(replica_, key.db, key.name)) return false;
  dyno::export_key(replica_, key.db, key.name, context_.unix_ms(), &frame);
  if (!frame.empty()) frames->append(frame.finish());
  return true;
}

KeyStore::Exported KeyStates::export_rest(const RequestKey& key, Stamp since, HistoryPlace* place,
                                          std::string* frames) {
  FrameWriter frame;
  std::lock_guard lock(replica_.keyspace().slot(slot_of(key.token)).lock);
  const int64_t unix_ms = context_.unix_ms();
  const Presence presence = ask_for_rest(replica_, key.db, key.name, unix_ms, *place);
  if (presence == Presence::kComing) return Exported::kNotYet;
  if (presence == Presence::kUnreadable) return Exported::kUnreadable;
  if (!dyno::export_rest(replica_, key.db, key.name, unix_ms, place, &frame, since)) {
    return Exported::kTooLarge;
  }
  if (!frame.empty()) cut_frame(frame.finish(), [&](std::string_view part) { *frames += part; });
  return Exported::kDone;
}

Stamp KeyStates::flushed(const RequestKey& key) {
  std::lock_guard lock(replica_.keyspace().slot(slot_of(key.token)).lock);
  return replica_.flushed(key.db, key.name);
}

// The flush itself would leave other counters with increments whose removal has not arrived.
std::string KeyStates::flush_frame(const RequestKey& key, Stamp stamp) {
  FrameWriter frame;
  frame.add(key.db, key.name, {.kind = FactKind::kClear, .stamp = stamp});
  return std::string(frame.finish());
}

bool KeyStates::lacks_rest(const RequestKey& key, HistoryPlace place) {
  if (!replica_.keyspace().has_chilled()) return false;
  std::lock_guard lock(replica_.keyspace().slot(slot_of(key.token)).lock);
  return ask_for_rest(replica_, key.db, key.name, context_.unix_ms(), place) == Presence::kComing;
}

KeyHistory* KeyStates::history_of(const RequestKey& key) {
  return replica_.slot(slot_of(key.token)).history(replica_.key_hash(key.db, key.name));
}

KeyStore::Compared KeyStates::compare(const RequestKey& key, Version known, bool tombstones) {
  std::lock_guard lock(replica_.keyspace().slot(slot_of(key.token)).lock);
  Compared here{version_of(compared_version(replica_, key.db, key.name, tombstones)), {}};
  const KeyHistory* history = replica_.history_count() == 0 ? nullptr : history_of(key);
  if (history == nullptr) return here;
  here.place = history->place_of(digest_of(known));
  // Tombstones that the other node lacks do not count.
  if (!here.place.is_somewhere() && tombstones && here.version == known)
    here.place = history->end();
  return here;
}

bool KeyStates::has_had(const RequestKey& key, NodeIndex node, HistoryPlace place,
                        Version version) {
  std::lock_guard lock(replica_.keyspace().slot(slot_of(key.token)).lock);
  KeyHistory* history = history_of(key);
  if (history == nullptr) return false;
  // Merges in the meantime may have gone beyond the answer.
  if (history->had(node).reaches(place.if_told())) return true;
  if (place.has_tombstones() || !history->place_of(digest_of(version)).is_somewhere()) {
    history->want_versions();
    return false;
  }
  history->set_had(node, place.if_told());
  return true;
}

bool KeyStates::may_await(const RequestKey& key) {
  std::lock_guard lock(replica_.keyspace().slot(slot_of(key.token)).lock);
  return is_worth_awaiting(replica_, key.db, key.name);
}

Stamp KeyStates::latest(const RequestKey& key) {
  const SlotIndex slot = slot_of(key.token);
  std::lock_guard lock(replica_.keyspace().slot(slot).lock);
  return replica_.latest_of(slot, key.db, key.name);
}

bool KeyStates::is_cold(const RequestKey& key) {
  Keyspace& keyspace = replica_.keyspace();
  std::lock_guard lock(keyspace.slot(slot_of(key.token)).lock);
  return keyspace.is_cold(keyspace.hash(key.name), key.db, key.name);
}

HistoryPlace KeyStates::had_from(NodeIndex node, const RequestKey& key) {
  if (replica_.history_count() == 0) return {};
  std::lock_guard lock(replica_.keyspace().slot(slot_of(key.token)).lock);
  const KeyHistory* history = history_of(key);
  if (history == nullptr) return {};
  const HistoryPlace had = history->had(node);
  return had.is_somewhere() ? had : HistoryPlace::waiting();
}

// The key may have become large only now. The answer lacks anything that this node has lost since
// it asked.
MergeStore::Applied KeyStates::apply_rest(const RequestKey& key, NodeIndex from, HistoryPlace place,
                                          uint32_t losses, std::string_view frames) {
  MergeStore::Applied applied = merger_.apply_state(frames);
  if (!place.is_somewhere() || applied.refusal != MergeStore::Refusal::kNone ||
      !applied.to_pull.empty()) {
    return applied;
  }
  std::lock_guard lock(replica_.keyspace().slot(slot_of(key.token)).lock);
  (void)compared_version(replica_, key.db, key.name, false);
  KeyHistory* history = history_of(key);
  if (history != nullptr && replica_.losses() == losses) history->set_had(from, place);
  return applied;
}

bool KeyStates::is_any_lost(std::span<const std::string_view> names) {
  ColdKeys* cold = replica_.keyspace().cold_keys();
  if (cold == nullptr || cold->lost().empty()) return false;
  return std::ranges::any_of(names, [&](std::string_view name) {
    return cold->lost().contains(replica_.keyspace().hash(name).slot(), name);
  });
}

}  // namespace dyno
