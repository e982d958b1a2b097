// SPDX-License-Identifier: Apache-2.0
//
// The part of UndoLog that restores images.
#include <algorithm>
#include <utility>

#include "engine/replica/delta/frame_cut.h"
#include "engine/replica/key_export.h"
#include "engine/replica/key_merge.h"
#include "engine/replica/missing_values.h"
#include "engine/replica/undo_log.h"
#include "protocol/check.h"

namespace dyno {
namespace {

constexpr size_t kRollbackTurnBytes = size_t{256} << 10;
constexpr size_t kImageBytes = 64;
// A long command may have a slot, and the caller must go on answering heartbeats.
constexpr int64_t kRollbackPatienceUs = 5000;

std::vector<TokenRange> all_but(std::span<const TokenRange> ranges) {
  std::vector<TokenRange> rest;
  uint64_t next = 0;
  for (const TokenRange& range : ranges) {
    if (range.first > next) rest.push_back({static_cast<Token>(next), range.first - 1});
    next = uint64_t{range.last} + 1;
  }
  if (next <= kAllTokens.last) rest.push_back({static_cast<Token>(next), kAllTokens.last});
  return rest;
}

}  // namespace

bool UndoLog::retract(Image& image) {
  MergeOutcome outcome;
  const KeyHash hash = replica_.keyspace().hash(image.name);
  if (replica_.keyspace().has_chilled() &&
      lacks_values(replica_, {image.edits->reach(image.db, image.name)}, FrameOrigin::kState, {},
                   /*locks_all=*/false, image.as_of_ms, &outcome)) {
    return false;
  }
  {
    KeyMerge key(replica_, image.db, image.name, hash, FrameOrigin::kState, image.as_of_ms,
                 &outcome);
    key.retract(*image.edits);
    key.finish();
  }
  if (!outcome.to_pull.empty()) give_up();
  replica_.end_history_by_loss(hash.slot(), replica_.key_hash(image.db, image.name));
  if (FrameWriter& facts = image.edits->facts; !facts.empty()) {
    cut_frame(facts.finish(), [&](std::string_view part) { image.frames += part; });
  }
  return true;
}

bool UndoLog::lower_floors(const Image& flush, Ranges apart) {
  Keyspace& keyspace = replica_.keyspace();
  if (keyspace.lock_all_unless_busy().busy_with != BusyWith::kNothing) return false;
  // Their digests depend on the floor. Each has an image, or is merged again.
  for (uint32_t i = 0; i < kSlotCount; ++i) {
    const auto slot = static_cast<SlotIndex>(i);
    for (const NamedKey& key : counting_keys(replica_, slot, flush.db)) {
      const Token token = keyspace.hash(key.name).token;
      if (has_token(flush.flushed_ranges, token) && !has_token(apart, token))
        replica_.forget_key(slot, key.db, key.name);
    }
  }
  FlushMap flushes = replica_.flushes();
  FlushMap before = *flush.flushes;
  (void)flushes.keep_only(apart);
  (void)before.keep_only(all_but(apart));
  flushes.raise(before);
  replica_.set_flushes(std::move(flushes));
  keyspace.unlock_all();
  return true;
}

bool UndoLog::clear(Image& image, Ranges apart) {
  if (image.flushes != nullptr) return lower_floors(image, apart);
  const SlotIndex slot = slot_of(image.token);
  const auto guard = replica_.keyspace().slot(slot).lock.guard_within(kRollbackPatienceUs);
  if (!guard) return false;
  if (image.edits != nullptr) return retract(image);
  replica_.forget_key(slot, image.db, image.name);
  return true;
}

bool UndoLog::merge_frames(const Image& image, int64_t unix_ms, size_t* merged_bytes,
                           size_t* bytes_left) {
  // They have been merged here before, whatever the clock shows now.
  unix_ms = std::max(unix_ms, stamp_ms(replica_.clock().last()));
  std::vector<Delta> deltas;
  for (std::string_view rest = std::string_view(image.frames).substr(*merged_bytes);
       !rest.empty();) {
    SlotLock& lock = replica_.keyspace().slot(slot_of(image.token)).lock;
    if (*bytes_left == 0 || !lock.guard_within(kRollbackPatienceUs)) return false;
    const std::string_view frame = take_frame(&rest);
    DYNO_CHECK(read_frame(frame, &deltas).empty());
    const MergeOutcome outcome =
        merge(replica_, deltas, FrameOrigin::kState, unix_ms, {}, image.as_of_ms);
    if (outcome.lacks_values) return false;
    if (!outcome.refused.empty() || !outcome.to_pull.empty()) give_up();
    *merged_bytes += frame.size();
    *bytes_left -= std::min(*bytes_left, frame.size());
  }
  *merged_bytes = 0;
  return true;
}

// Slots are locked before mutex_, so that is held only between the steps. Images stay where they
// are, and no other thread adds to one.
UndoLog::Rollback UndoLog::roll_back(Ranges ranges, Ranges apart, int64_t unix_ms) {
  DYNO_CHECK(!ranges.empty() && listener == nullptr);
  std::unique_lock lock(mutex_);
  Progress& at =
      rollbacks_.try_emplace(ranges.front().first, Progress{images_.size()}).first->second;
  size_t bytes_left = kRollbackTurnBytes;
  while (!has_given_up_ && (at.images_left != 0 || at.merged_again < merged_.size())) {
    if (bytes_left < kImageBytes) return Rollback::kGoesOn;
    bytes_left -= kImageBytes;
    const bool is_own = at.images_left != 0;
    Image& image = is_own ? images_[at.images_left - 1] : merged_[at.merged_again];
    const bool concerns = image.flushes != nullptr || has_token(ranges, image.token);
    if (concerns && (image.is_changed || !is_own)) {
      lock.unlock();
      rolling_back = this;
      at.is_cleared = at.is_cleared || !is_own || clear(image, apart);
      const bool is_done =
          at.is_cleared && merge_frames(image, unix_ms, &at.merged_bytes, &bytes_left);
      rolling_back = nullptr;
      if (!is_done) return Rollback::kGoesOn;
      lock.lock();
      at.is_cleared = false;
      std::string().swap(image.frames);
    }
    is_own ? --at.images_left : ++at.merged_again;
  }
  if (has_given_up_) return Rollback::kGivenUp;
  forget_keys(ranges);
  return Rollback::kDone;
}

}  // namespace dyno
