// SPDX-License-Identifier: Apache-2.0
#include "src/peers/store/entry_merger.h"

#include <algorithm>
#include <array>
#include <mutex>

#include "engine/replica/delta/delta.h"
#include "engine/replica/undo_log.h"
#include "ring/replication/joined_frames.h"

namespace dyno {
namespace {

struct UndoImages final : BeforeImages {
  explicit UndoImages(Replica& of) : replica(of), log(std::make_shared<UndoLog>(of)) {}

  void listen(bool listens) override { log->listen(listens); }
  void store(std::string_view frames) override {
    if (replica.log() == nullptr) return;
    std::vector<std::string_view> each;
    while (!frames.empty()) each.push_back(take_frame(&frames));
    replica.log()->append(each);
  }
  void release(std::span<const TokenRange> ranges) override { log->release(ranges); }
  void give_up() override { log->give_up(); }

  Replica& replica;
  const std::shared_ptr<UndoLog> log;
};

}  // namespace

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

// --- Undoing ------------------------------------------------------------------------------------

std::shared_ptr<BeforeImages> EntryMerger::keep_images() {
  return std::make_shared<UndoImages>(replica_);
}

EntryStore::Rollback EntryMerger::roll_back(BeforeImages& images, Tokens ranges) {
  const RangeSet apart = without(context_.topology().node(context_.self()).held, ranges);
  UndoLog& log = *static_cast<UndoImages&>(images).log;
  const UndoLog::Rollback rollback = log.roll_back(ranges, apart, context_.unix_ms());
  if (rollback == UndoLog::Rollback::kDone) return Rollback::kDone;
  return rollback == UndoLog::Rollback::kGoesOn ? Rollback::kGoesOn : Rollback::kGivenUp;
}

void EntryMerger::for_each_delta(std::string_view frames, Tokens ranges,
                                 const std::function<void(const Delta&)>& visit) const {
  std::vector<Delta> deltas;
  while (!frames.empty()) {
    if (!read_frame(take_frame(&frames), &deltas).empty()) continue;
    for (const Delta& delta : deltas) {
      const Token token = replica_.keyspace().hash(delta.key).token;
      const RangeSet own = is_flush(delta) ? flush_of(delta).ranges : RangeSet{{token, token}};
      if (intersect(ranges, own)) visit(delta);
    }
  }
}

EntryStore::Keys EntryMerger::keys_in(std::string_view frames, Tokens ranges) {
  Keys keys;
  for_each_delta(frames, ranges, [&](const Delta& delta) {
    keys.has_flush |= is_flush(delta);
    if (is_flush(delta)) return;
    keys.slots.insert(replica_.keyspace().hash(delta.key).slot());
    keys.hashes.push_back(replica_.hash().key(delta.db, delta.key));
  });
  return keys;
}

bool EntryMerger::undo_flushes(std::string_view frames, Tokens ranges) {
  std::vector<Flush> flushes;
  for_each_delta(frames, ranges, [&](const Delta& delta) {
    if (is_flush(delta)) flushes.push_back(flush_of(delta));
  });
  if (flushes.empty()) return true;
  if (taken_.is_taken(0)) return false;
  // The deltas of a FLUSHALL have one stamp.
  const auto database_of = [&flushes](const Flush& flush) {
    const auto is_beside = [&](const Flush& each) {
      return each.stamp == flush.stamp && each.db != flush.db;
    };
    return std::ranges::any_of(flushes, is_beside) ? Flush::kAllDatabases : flush.only_database();
  };
  std::map<int, RangeSet> kept;  // By database: where its flush is not the latest.
  {
    const std::lock_guard lock(replica_.keyspace().slot(0).lock);
    for (const Flush& flush : flushes) {
      for (const TokenRange& range : intersected(flush.ranges, ranges)) {
        for (const FlushMap::Piece& piece : replica_.flushes().pieces(flush.db, range)) {
          if (piece.stamp != flush.stamp) continue;
          RangeSet& rest = kept.try_emplace(database_of(flush), RangeSet{kAllTokens}).first->second;
          rest = without(rest, {&piece.range, 1});
        }
      }
    }
  }
  // Several groups may be at it.
  const Token first = ranges.front().first;
  if (!kept.empty()) {
    const auto& [db, rest] = *kept.begin();
    ForeignKeys& flushed = flushed_[first].try_emplace(db, replica_, db).first->second;
    if (!flushed.erase_some(context_.unix_ms(), rest) || kept.size() > 1) return false;
  }
  if (flushed_.erase(first) != 0) replica_.become_new_actor();
  return true;
}

bool EntryMerger::forget_keys(std::string_view frames, Tokens ranges) {
  if (taken_.awaits_any_of(frames)) return false;
  replica_.become_new_actor();
  for_each_delta(frames, ranges, [&](const Delta& delta) {
    if (is_flush(delta)) return;
    const SlotIndex slot = replica_.keyspace().hash(delta.key).slot();
    const std::lock_guard lock(replica_.keyspace().slot(slot).lock);
    replica_.forget_key(slot, delta.db, delta.key);
    if (replica_.log() != nullptr) replica_.log()->replace_key(slot, delta.db, delta.key, {});
  });
  return true;
}

size_t EntryMerger::apply_copy(std::string_view states, size_t bytes_max) {
  size_t merged = 0;
  while (!states.empty() && merged < bytes_max) {
    const std::string_view frame = take_frame(&states);
    const MergeStore::Refusal refusal = merger_.apply_state(frame).refusal;
    if (refusal != MergeStore::Refusal::kNone && refusal != MergeStore::Refusal::kBroken) break;
    merged += frame.size();
  }
  return merged;
}

}  // namespace dyno
