// SPDX-License-Identifier: Apache-2.0
#include "src/peers/store/entry_merger.h"

#include <algorithm>
#include <array>
#include <mutex>

#include "engine/replica/delta/delta.h"
#include "ring/replication/joined_frames.h"

namespace dyno {

EntryStore::Committed EntryMerger::apply_committed(std::string_view frames, Stamp stamp,
                                                   size_t bytes_max) {
  constexpr size_t kPrefetched = 16;
  Committed done;
  merger_.note_written_at(stamp);
  std::array<std::string_view, kPrefetched> next;
  while (!frames.empty() && done.taken < bytes_max) {
    size_t count = 0;
    for (size_t bytes = done.taken; count < next.size() && !frames.empty() && bytes < bytes_max;) {
      bytes += (next[count++] = take_frame(&frames)).size();
    }
    for (size_t i = 0, expected = 0; i < count; ++i) {
      if (i == expected)
        expected += std::max<size_t>(merger_.expect(std::span(next).subspan(i, count - i)), 1);
      done.has_to_wait =
          !merger_.merge_committed(next[i], stamp, lineage_.dropped_until(), &done.unmerged);
      if (!done.has_to_wait) {
        done.taken += next[i].size();
        continue;
      }
      while (++i < count) merger_.ask_ahead(next[i]);
      merger_.ask_ahead(frames);
      return done;
    }
  }
  return done;
}

std::optional<Token> EntryMerger::token_of_frame(std::string_view frame) const {
  std::string_view rest = frame;
  const std::string_view key = take_first_key(&rest);
  std::vector<Delta> deltas;
  const bool may_be_flush = read_flush_key(key) && read_frame(frame, &deltas).empty();
  if (may_be_flush && std::ranges::any_of(deltas, is_flush)) return std::nullopt;
  return replica_.keyspace().hash(key).token;
}

std::vector<Frame> EntryMerger::split(std::string_view frames, Stamp stamp) {
  JoinedFrames joined;
  while (!frames.empty()) {
    const std::string_view frame = take_frame(&frames);
    if (const std::optional<Token> token = token_of_frame(frame)) {
      joined.add(context_.topology().owner_set(slot_of(*token)), *token, stamp, frame);
    } else {
      joined.add_everywhere(stamp, frame);
    }
  }
  return joined.take();
}

bool EntryMerger::list_tokens(std::string_view frames, std::vector<Token>* tokens) {
  bool has_no_flush = true;
  while (!frames.empty()) {
    const std::optional<Token> token = token_of_frame(take_frame(&frames));
    if (token) tokens->push_back(*token);
    has_no_flush &= token.has_value();
  }
  return has_no_flush;
}

bool EntryMerger::undo_flushes(std::string_view frames) {
  RangeSet kept = {kAllTokens};
  std::vector<Delta> deltas;
  while (!frames.empty()) {
    if (!read_frame(take_frame(&frames), &deltas).empty()) continue;
    for (const Delta& delta : deltas) {
      if (is_flush(delta)) kept = without(kept, flush_of(delta).ranges);
    }
  }
  if (kept == RangeSet{kAllTokens}) return true;
  // Several groups may be at it.
  const auto first = without({&kAllTokens, 1}, kept).front().first;
  if (!flushed_.try_emplace(first, replica_).first->second.erase_some(context_.unix_ms(), kept))
    return false;
  flushed_.erase(first);
  return true;
}

bool EntryMerger::undo(std::string_view frames, bool keeps_actor) {
  Keyspace& keyspace = replica_.keyspace();
  if (!undo_flushes(frames) || taken_.awaits_any_of(frames)) return false;
  if (!keeps_actor) replica_.become_new_actor();
  std::vector<Delta> deltas;
  while (!frames.empty()) {
    if (!read_frame(take_frame(&frames), &deltas).empty()) continue;
    for (const Delta& delta : deltas) {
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
