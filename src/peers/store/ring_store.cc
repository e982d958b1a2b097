// SPDX-License-Identifier: Apache-2.0
#include "src/peers/store/ring_store.h"

#include <algorithm>
#include <mutex>
#include <utility>

#include "engine/base/system_clock.h"
#include "engine/keyspace/cold_keys.h"
#include "engine/keyspace/read_sample.h"
#include "engine/replica/delta/delta.h"
#include "engine/replica/delta/frame_cut.h"
#include "engine/replica/key_export.h"
#include "engine/replica/key_state.h"
#include "engine/replica/missing_values.h"
#include "protocol/check.h"
#include "ring/core/planted_fault.h"

namespace dyno {
namespace {

// How much old data is dropped at a time: takes some milliseconds.
constexpr uint32_t kSlotsDropped = 4096;
constexpr size_t kKeysDropped = 16384;
// How many slots that are to be dropped have their values read ahead.
constexpr uint32_t kSlotsAskedAhead = 256;
// Memory for deltas, and for the facts of each, that is kept between frames.
constexpr size_t kDeltasKept = 64;
constexpr size_t kFactsKept = 64;

// Reading the clock costs some hundredths of merging a small frame.
constexpr uint32_t kFramesPerLook = 4;
// After a frame of this size the clock is read in any case.
constexpr size_t kLargeFrameBytes = size_t{64} << 10;

// Slots are waited for so long in each period. With less patience, a series of short scripts would
// never let a merge have one.
constexpr int64_t kPatienceUs = 10'000;
constexpr int64_t kPatiencePeriodUs = 50'000;

// New data and flushes have stamps of the rack that writes them. Other facts may have the stamps of
// what they remove, observe or delay.
bool may_have_written(RackNumber writer, const Fact& fact) {
  switch (fact.kind) {
    case FactKind::kTotal:
      return actor_rack(fact.total.actor) == writer && stamp_rack(fact.stamp) == writer;
    case FactKind::kValue:
    case FactKind::kPatch:
    case FactKind::kRegisters:
    case FactKind::kField:
    case FactKind::kMember:
    case FactKind::kScore:
    case FactKind::kItem:
    case FactKind::kStreamPart:
    case FactKind::kPart:
    case FactKind::kFlush:
      return stamp_rack(fact.stamp) == writer;
    default:
      return true;
  }
}

}  // namespace

void RingStore::begin_turn(int64_t budget_us) {
  budget_us_ = budget_us;
  merged_ = 0;
  is_out_of_time_ = awaits_slot_ = false;
}

void RingStore::note_reads(std::span<const KeyRead> keys) {
  const int64_t now_ms = replica_.clock().now_ms(unix_ms_());
  for (const auto& [name, counter] : keys) {
    ReadSample::apply(replica_.keyspace(), replica_.executor().limits(), name.db, name.key, counter,
                      now_ms);
  }
}

bool RingStore::is_taken(SlotIndex slot) {
  SlotLock& lock = replica_.keyspace().slot(slot).lock;
  if (!lock.is_locked()) [[likely]]
    return false;
  const int64_t now_us = monotonic_us();
  if (now_us >= patient_again_us_) {
    patient_again_us_ = now_us + kPatiencePeriodUs;
    patience_us_ = kPatienceUs;
  }
  if (patience_us_ <= 0) return !lock.guard_soon();
  const bool is_free = static_cast<bool>(lock.guard_within(patience_us_));
  patience_us_ -= monotonic_us() - now_us;
  return !is_free;
}

// Looks at all frames before any is merged: some of what a merge finds, it reports only once.
bool RingStore::needs_taken_slot(std::string_view frames) {
  awaits_slot_ = false;
  while (!frames.empty() && !awaits_slot_) {
    awaits_slot_ = is_taken(replica_.keyspace().hash(take_first_key(&frames)).slot());
  }
  return awaits_slot_;
}

bool RingStore::has_time() {
  const bool is_large = std::exchange(merged_large_, false);
  if (!budget_us_) return true;
  if (merged_ == 0) turn_ends_us_ = monotonic_us() + *budget_us_;
  const bool looks = ++merged_ % kFramesPerLook == 0 || is_large;
  if (looks && monotonic_us() >= turn_ends_us_) is_out_of_time_ = true;
  return !is_out_of_time_;
}

// Like commands, other nodes' writes wait when memory or the log of writes for the disk is full.
bool RingStore::has_room(std::string_view frames) {
  if (replica_.log() != nullptr && !replica_.log()->has_room()) return false;
  // The values that a frame has waited for may be what fills memory, and would have to go again.
  if (waiting_.contains(frames)) return true;
  ColdKeys* cold = replica_.keyspace().cold_keys();
  return cold == nullptr || cold->has_room();
}

void RingStore::expect_keys(std::span<const RequestKey> keys) {
  KeyPrefetch prefetch(replica_);
  for (size_t i = 0; i < keys.size() && prefetch.room() != 0; ++i)
    prefetch.add(keys[i].db, keys[i].name);
  prefetch.finish();
}

void RingStore::ask_ahead(std::string_view frames) {
  if (!replica_.keyspace().has_chilled()) return;
  for (size_t i = 0; i < kAskedAhead && !frames.empty(); ++i)
    ask_for_values(replica_, take_frame(&frames), unix_ms_());
}

// Reads the next frame, without its deltas for keys of other nodes.
Store::Refusal RingStore::read_next(std::string_view frame, RackNumber writer) {
  const bool is_good = read_frame(frame, &deltas_).empty() &&
                       std::none_of(deltas_.begin(), deltas_.end(), has_too_many_actors);
  if (!is_good) return Refusal::kBroken;
  if (!holds_all_) {
    std::erase_if(deltas_, [this](const Delta& delta) {
      Token token = replica_.keyspace().hash(delta.key).token;
      return !is_flush(delta) && !topology_->holds(self_, token);
    });
  }
  // Writes may have been on their way while their keys moved.
  if (writer == kNoWriter || (deltas_.empty() && topology_->epoch() != 0)) return Refusal::kNone;
  auto is_own = [writer](const Fact& fact) { return may_have_written(writer, fact); };
  auto has_own = [&](const Delta& delta) { return std::ranges::all_of(delta.facts, is_own); };
  return !deltas_.empty() && std::ranges::all_of(deltas_, has_own) ? Refusal::kNone
                                                                   : Refusal::kBroken;
}

Store::Applied RingStore::merge_all(std::string_view frames, RackNumber writer, int64_t unix_ms) {
  const FrameOrigin origin = writer == kNoWriter ? FrameOrigin::kState : FrameOrigin::kWrite;
  Applied applied;
  Refusal refused = Refusal::kNone;
  const size_t size_of_all = frames.size();
  keys_.clear();
  if (keys_.capacity() > kDeltasKept) keys_.shrink_to_fit();
  while (!frames.empty()) {
    const std::string_view frame = take_frame(&frames);
    Refusal refusal = read_next(frame, writer);
    MergeOutcome outcome;
    merged_large_ |= frame.size() >= kLargeFrameBytes;
    if (refusal == Refusal::kNone && (!deltas_.empty() || topology_->epoch() == 0))
      outcome = waiting_.merge(frame, deltas_, origin, unix_ms);
    // The frame is readable, so only its time can be refused.
    if (!outcome.refused.empty()) refusal = Refusal::kTooEarly;
    if (refusal != Refusal::kNone) {
      if (origin == FrameOrigin::kWrite) return {.refusal = refusal};
      refused = refusal;
      applied.passed_over = true;
      continue;
    }
    for (auto& [db, name] : outcome.to_pull) {
      applied.to_pull.emplace_back(static_cast<DatabaseIndex>(db), std::move(name));
    }
    if (outcome.lacks_values) {
      ask_ahead(frames);
      applied.refusal = Refusal::kNotYet;
      applied.taken = size_of_all - frames.size() - frame.size();
      return applied;
    }
    if (origin != FrameOrigin::kWrite) continue;
    for (const Delta& delta : deltas_) keys_.push_back(delta.key);
  }
  applied.keys = keys_;
  bool is_large = deltas_.capacity() > kDeltasKept ||
                  std::any_of(deltas_.begin(), deltas_.end(), [](const Delta& delta) {
                    return delta.facts.capacity() > kFactsKept;
                  });
  if (is_large) deltas_ = std::vector<Delta>();
  applied.refusal = refused;
  return applied;
}

Version RingStore::version(const RequestKey& key, bool tombstones) {
  std::lock_guard lock(replica_.keyspace().slot(slot_of(key.token)).lock);
  return version_of(compared_version(replica_, key.db, key.name, tombstones));
}

bool RingStore::export_key(const RequestKey& key, std::string* frames) {
  FrameWriter frame;
  std::lock_guard lock(replica_.keyspace().slot(slot_of(key.token)).lock);
  if (lacks_value(replica_, key.db, key.name)) return false;
  dyno::export_key(replica_, key.db, key.name, unix_ms_(), &frame);
  if (!frame.empty()) frames->append(frame.finish());
  return true;
}

Store::Exported RingStore::export_rest(const RequestKey& key, Stamp since, HistoryPlace* place,
                                       std::string* frames) {
  FrameWriter frame;
  std::lock_guard lock(replica_.keyspace().slot(slot_of(key.token)).lock);
  const int64_t unix_ms = unix_ms_();
  const Presence presence = ask_for_rest(replica_, key.db, key.name, unix_ms, *place);
  if (presence == Presence::kComing) return Exported::kNotYet;
  if (presence == Presence::kUnreadable) return Exported::kUnreadable;
  if (!dyno::export_rest(replica_, key.db, key.name, unix_ms, place, &frame, since)) {
    return Exported::kTooLarge;
  }
  if (!frame.empty()) cut_frame(frame.finish(), [&](std::string_view part) { *frames += part; });
  return Exported::kDone;
}

Stamp RingStore::flushed(const RequestKey& key) {
  std::lock_guard lock(replica_.keyspace().slot(slot_of(key.token)).lock);
  return replica_.flushed(key.db, key.name);
}

// The flush itself would leave other counters with increments whose removal has not arrived.
std::string RingStore::flush_frame(const RequestKey& key, Stamp stamp) {
  FrameWriter frame;
  frame.add(key.db, key.name, {.kind = FactKind::kClear, .stamp = stamp});
  return std::string(frame.finish());
}

bool RingStore::lacks_rest(const RequestKey& key, HistoryPlace place) {
  if (!replica_.keyspace().has_chilled()) return false;
  std::lock_guard lock(replica_.keyspace().slot(slot_of(key.token)).lock);
  return ask_for_rest(replica_, key.db, key.name, unix_ms_(), place) == Presence::kComing;
}

KeyHistory* RingStore::history_of(const RequestKey& key) {
  return replica_.slot(slot_of(key.token)).history(replica_.key_hash(key.db, key.name));
}

Store::Compared RingStore::compare(const RequestKey& key, Version known, bool tombstones) {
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

bool RingStore::has_had(const RequestKey& key, NodeIndex node, HistoryPlace place,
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

bool RingStore::may_await(const RequestKey& key) {
  std::lock_guard lock(replica_.keyspace().slot(slot_of(key.token)).lock);
  return is_worth_awaiting(replica_, key.db, key.name);
}

Stamp RingStore::latest(const RequestKey& key) {
  const SlotIndex slot = slot_of(key.token);
  std::lock_guard lock(replica_.keyspace().slot(slot).lock);
  return replica_.latest_of(slot, key.db, key.name);
}

bool RingStore::is_cold(const RequestKey& key) {
  Keyspace& keyspace = replica_.keyspace();
  std::lock_guard lock(keyspace.slot(slot_of(key.token)).lock);
  return keyspace.is_cold(keyspace.hash(key.name), key.db, key.name);
}

HistoryPlace RingStore::had_from(NodeIndex node, const RequestKey& key) {
  if (replica_.history_count() == 0) return {};
  std::lock_guard lock(replica_.keyspace().slot(slot_of(key.token)).lock);
  const KeyHistory* history = history_of(key);
  if (history == nullptr) return {};
  const HistoryPlace had = history->had(node);
  return had.is_somewhere() ? had : HistoryPlace::waiting();
}

// The key may have become large only now. The answer lacks anything that this node has lost since
// it asked.
Store::Applied RingStore::apply_rest(const RequestKey& key, NodeIndex from, HistoryPlace place,
                                     uint32_t losses, std::string_view frames) {
  Applied applied = apply_state(frames);
  if (!place.is_somewhere() || applied.refusal != Refusal::kNone || !applied.to_pull.empty()) {
    return applied;
  }
  std::lock_guard lock(replica_.keyspace().slot(slot_of(key.token)).lock);
  (void)compared_version(replica_, key.db, key.name, false);
  KeyHistory* history = history_of(key);
  if (history != nullptr && replica_.losses() == losses) history->set_had(from, place);
  return applied;
}

Stamp RingStore::keep_known(Stamp known, Stamp horizon) {
  FrameLog* log = replica_.log();
  return log == nullptr ? known : log->keep_known(known, horizon);
}

void RingStore::keep_lineage(const Lineage& lineage) {
  if (FrameLog* log = replica_.log()) log->keep_lineage(lineage);
}

void RingStore::follow(const SharedTopology& topology) {
  topology_ = topology;
  holds_all_ = topology_->node(self_).held == RangeSet{kAllTokens};
}

void RingStore::adapt(bool gains) {
  if (gains) replica_.take_over(unix_ms_());
  const RangeSet ranges = topology_->flushed_ranges(self_);
  if (ranges == replica_.ranges()) return;
  replica_.keyspace().lock_all();
  // A start spreads the flushes over all tokens (Replica::restore_flushes()).
  if (!without(ranges, replica_.ranges()).empty() && !is_planted(PlantedFault::kFlushesUnclipped)) {
    (void)replica_.clip_flushes(replica_.ranges());
  }
  replica_.set_ranges(ranges);
  replica_.keyspace().unlock_all();
  foreign_.look_again();
}

// Early enough that no tombstone has to go too soon: see Replica::collect().
bool RingStore::is_crowded() const {
  const int64_t limit = replica_.executor().limits().memory_bytes();
  return limit != 0 && replica_.counts().tombstone_bytes.load() > limit / 8;
}

// Restores the data of a dropped slot that is to stay. False if that must wait: a client may
// receive some of it, and move it to a list that is on disk.
bool RingStore::merge_later() {
  // The data may be ahead of this node's clock, if that has been set back since.
  const int64_t now_ms = replica_.clock().now_ms(unix_ms_());
  const Refusal refusal = merge_all(later_, kNoWriter, now_ms).refusal;
  if (refusal == Refusal::kNotYet) return false;
  DYNO_CHECK(refusal == Refusal::kNone);
  later_.clear();
  later_.shrink_to_fit();
  return true;
}

// Drops only some slots at a time, so that other work can continue.
bool RingStore::drop_until(Stamp limit, const SlotSet& spared) {
  dropped_until_ = std::max(dropped_until_, limit);
  if (dropping_until_ != limit) {
    next_dropped_ = 0;
    slot_drop_.reset();
    replica_.become_new_actor();
  }
  dropping_until_ = limit;
  size_t keys = 0;
  if (!merge_later()) return false;
  for (uint32_t end = next_dropped_ + kSlotsDropped;
       next_dropped_ < std::min<uint32_t>(end, kSlotCount) && keys < kKeysDropped;
       ++next_dropped_) {
    auto index = static_cast<SlotIndex>(next_dropped_);
    if (spared.contains(index)) continue;
    {
      std::lock_guard lock(replica_.keyspace().slot(index).lock);
      if (!slot_drop_) slot_drop_.emplace(index, limit);
      if (!slot_drop_->save(replica_, unix_ms_())) break;
      keys += slot_drop_->drop(replica_, &later_);
      slot_drop_.reset();
      if (replica_.log() != nullptr) replica_.log()->replace_slot(index, later_);
    }
    if (!merge_later()) {
      ++next_dropped_;
      return false;
    }
  }
  if (next_dropped_ < kSlotCount) {
    // A slot that has begun requests only what it has not saved.
    ask_for_slots(next_dropped_ + (slot_drop_ ? 1 : 0), limit);
    return false;
  }
  dropping_until_ = 0;
  return true;
}

void RingStore::ask_for_slots(uint32_t first, Stamp limit) {
  if (!replica_.keyspace().has_chilled()) return;
  for (uint32_t i = first; i < std::min<uint32_t>(first + kSlotsAskedAhead, kSlotCount); ++i) {
    auto index = static_cast<SlotIndex>(i);
    std::lock_guard lock(replica_.keyspace().slot(index).lock);
    ask_for_later(replica_, index, limit);
  }
}

Stamp RingStore::watermark() {
  clock_seen_ = replica_.clock().last();
  const Stamp least = holds_.empty() ? clock_seen_ : *holds_.begin();
  return watermark_limit_ == 0 ? least : std::min(least, watermark_limit_);
}

bool RingStore::observe(Stamp stamp) {
  return stamp == 0 || replica_.clock().observe(stamp, unix_ms_());
}

}  // namespace dyno
