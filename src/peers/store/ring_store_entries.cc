// SPDX-License-Identifier: Apache-2.0
//
// The part of RingStore for the entries of the groups' logs.
#include <algorithm>
#include <array>
#include <mutex>

#include "engine/replica/delta/delta.h"
#include "ring/replication/joined_frames.h"
#include "src/peers/store/ring_store.h"

namespace dyno {

bool RingStore::merge_committed(std::string_view frame, Stamp stamp, Committed* done) {
  if (needs_taken_slot(frame) || !has_room(frame)) return false;
  if (read_next(frame, kNoWriter) != Refusal::kNone) {
    done->unmerged.push_back(replica_.keyspace().hash(take_first_key(&frame)).token);
    return true;
  }
  if (deltas_.empty()) return true;
  for (const Delta& delta : deltas_) {
    for (const Fact& fact : delta.facts) stamp = std::max(stamp, fact.stamp);
  }
  // An old log would bring back what was dropped. The donors have what is left of it.
  if (stamp <= dropped_until_) return true;
  // It is merged whatever the clock here shows: a majority has found it in time.
  const int64_t written_ms = stamp_ms(stamp);
  const MergeOutcome outcome = waiting_.merge(frame, deltas_, FrameOrigin::kWrite,
                                              std::max(unix_ms_(), written_ms), written_ms);
  for (const auto& [db, name] : outcome.to_pull) {
    done->unmerged.push_back(replica_.keyspace().hash(name).token);
  }
  return !outcome.lacks_values && outcome.refused.empty();
}

Store::Committed RingStore::apply_committed(std::string_view frames, Stamp stamp,
                                            size_t bytes_max) {
  constexpr size_t kPrefetched = 16;
  Committed done;
  note_written_at(stamp);
  std::array<std::string_view, kPrefetched> next;
  while (!frames.empty() && done.taken < bytes_max) {
    size_t count = 0;
    for (size_t bytes = done.taken; count < next.size() && !frames.empty() && bytes < bytes_max;) {
      bytes += (next[count++] = take_frame(&frames)).size();
    }
    for (size_t i = 0, expected = 0; i < count; ++i) {
      if (i == expected)
        expected += std::max<size_t>(expect(std::span(next).subspan(i, count - i)), 1);
      done.has_to_wait = !merge_committed(next[i], stamp, &done);
      if (!done.has_to_wait) {
        done.taken += next[i].size();
        continue;
      }
      while (++i < count) ask_ahead(next[i]);
      ask_ahead(frames);
      return done;
    }
  }
  return done;
}

std::vector<Frame> RingStore::split(std::string_view frames, Stamp stamp) {
  JoinedFrames joined;
  while (!frames.empty()) {
    std::string_view rest = take_frame(&frames);
    const std::string_view frame = rest;
    const std::string_view key = take_first_key(&rest);
    const bool may_be_flush = read_flush_key(key) && read_frame(frame, &deltas_).empty();
    if (may_be_flush && std::ranges::any_of(deltas_, is_flush)) {
      joined.add_everywhere(stamp, frame);
      continue;
    }
    const Token token = replica_.keyspace().hash(key).token;
    joined.add(topology_->owner_set(slot_of(token)), token, stamp, frame);
  }
  return joined.take();
}

bool RingStore::undo_flushes(std::string_view frames) {
  RangeSet kept = {kAllTokens};
  while (!frames.empty()) {
    if (!read_frame(take_frame(&frames), &deltas_).empty()) continue;
    for (const Delta& delta : deltas_) {
      if (is_flush(delta)) kept = without(kept, flush_of(delta).ranges);
    }
  }
  if (kept == RangeSet{kAllTokens}) return true;
  // Several groups may be at it.
  const auto first = without({&kAllTokens, 1}, kept).front().first;
  if (!flushed_.try_emplace(first, replica_).first->second.erase_some(unix_ms_(), kept))
    return false;
  flushed_.erase(first);
  return true;
}

bool RingStore::undo(std::string_view frames, bool keeps_actor) {
  Keyspace& keyspace = replica_.keyspace();
  if (!undo_flushes(frames) || needs_taken_slot(frames)) return false;
  if (!keeps_actor) replica_.become_new_actor();
  while (!frames.empty()) {
    if (!read_frame(take_frame(&frames), &deltas_).empty()) continue;
    for (const Delta& delta : deltas_) {
      if (is_flush(delta)) continue;
      const SlotIndex slot = keyspace.hash(delta.key).slot();
      const std::lock_guard lock(keyspace.slot(slot).lock);
      replica_.forget_key(slot, delta.db, delta.key);
      if (replica_.log() != nullptr) replica_.log()->replace_key(slot, delta.db, delta.key, {});
    }
  }
  return true;
}

}  // namespace dyno
