// SPDX-License-Identifier: Apache-2.0
#include "src/peers/store/frame_merger.h"

#include <algorithm>
#include <utility>

#include "engine/base/system_clock.h"
#include "engine/keyspace/cold_keys.h"
#include "engine/replica/delta/delta.h"
#include "engine/replica/missing_values.h"

namespace dyno {
namespace {

// When a value is on disk, how many of the following frames have theirs read ahead.
constexpr size_t kFramesAskedAhead = 64;
// Memory for deltas, and for the facts of each, that is kept between frames.
constexpr size_t kDeltasKept = 64;
constexpr size_t kFactsKept = 64;

// Reading the clock costs some hundredths of merging a small frame.
constexpr uint32_t kFramesPerLook = 4;
// After a frame of this size the clock is read in any case.
constexpr size_t kLargeFrameBytes = size_t{64} << 10;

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

void FrameMerger::begin_turn(int64_t budget_us) {
  budget_us_ = budget_us;
  merged_ = 0;
  is_out_of_time_ = false;
  taken_.begin_turn();
}

bool FrameMerger::has_time() {
  const bool is_large = std::exchange(merged_large_, false);
  if (!budget_us_) return true;
  if (merged_ == 0) turn_ends_us_ = monotonic_us() + *budget_us_;
  const bool looks = ++merged_ % kFramesPerLook == 0 || is_large;
  if (looks && monotonic_us() >= turn_ends_us_) is_out_of_time_ = true;
  return !is_out_of_time_;
}

// Like commands, other nodes' writes wait when memory or the log of writes for the disk is full.
bool FrameMerger::has_room(std::string_view frames) {
  if (replica_.log() != nullptr && !replica_.log()->has_room()) return false;
  // The values that a frame has waited for may be what fills memory, and would have to go again.
  if (waiting_.contains(frames)) return true;
  ColdKeys* cold = replica_.keyspace().cold_keys();
  return cold == nullptr || cold->has_room();
}

void FrameMerger::ask_ahead(std::string_view frames) {
  if (!replica_.keyspace().has_chilled()) return;
  for (size_t i = 0; i < kFramesAskedAhead && !frames.empty(); ++i)
    ask_for_values(replica_, take_frame(&frames), context_.unix_ms());
}

// Reads the next frame, without its deltas for keys of other nodes.
MergeStore::Refusal FrameMerger::read_next(std::string_view frame, RackNumber writer) {
  const bool is_good = read_frame(frame, &deltas_).empty() &&
                       std::none_of(deltas_.begin(), deltas_.end(), has_too_many_actors);
  if (!is_good) return Refusal::kBroken;
  if (!context_.holds_all()) {
    std::erase_if(deltas_, [this](const Delta& delta) {
      Token token = replica_.keyspace().hash(delta.key).token;
      return !is_flush(delta) && !context_.topology().holds(context_.self(), token);
    });
  }
  // Writes may have been on their way while their keys moved.
  if (writer == kNoWriter || (deltas_.empty() && context_.topology().epoch() != 0))
    return Refusal::kNone;
  auto is_own = [writer](const Fact& fact) { return may_have_written(writer, fact); };
  auto has_own = [&](const Delta& delta) { return std::ranges::all_of(delta.facts, is_own); };
  return !deltas_.empty() && std::ranges::all_of(deltas_, has_own) ? Refusal::kNone
                                                                   : Refusal::kBroken;
}

MergeStore::Applied FrameMerger::merge_all(std::string_view frames, RackNumber writer,
                                           int64_t unix_ms) {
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
    if (refusal == Refusal::kNone && (!deltas_.empty() || context_.topology().epoch() == 0))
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

bool FrameMerger::merge_committed(std::string_view frame, Stamp stamp, Stamp dropped_until,
                                  std::vector<Token>* unmerged) {
  if (taken_.awaits_any_of(frame) || !has_room(frame)) return false;
  if (read_next(frame, kNoWriter) != Refusal::kNone) {
    unmerged->push_back(replica_.keyspace().hash(take_first_key(&frame)).token);
    return true;
  }
  if (deltas_.empty()) return true;
  for (const Delta& delta : deltas_) {
    for (const Fact& fact : delta.facts) stamp = std::max(stamp, fact.stamp);
  }
  // An old log would bring back what was dropped. The donors have what is left of it.
  if (stamp <= dropped_until) return true;
  // It is merged whatever the clock here shows: a majority has found it in time.
  const int64_t written_ms = stamp_ms(stamp);
  const MergeOutcome outcome = waiting_.merge(frame, deltas_, FrameOrigin::kWrite,
                                              std::max(context_.unix_ms(), written_ms), written_ms);
  for (const auto& [db, name] : outcome.to_pull) {
    unmerged->push_back(replica_.keyspace().hash(name).token);
  }
  return !outcome.lacks_values && outcome.refused.empty();
}

}  // namespace dyno
